import { TRAFFIC, TRAFFIC_CELLS } from '../../transport/ports.js';
import type { Connection } from '../topics/clients/connection.js';
import { MS_PER_TICK } from '../topics/clients/keep-alive.js';
import type { ShardContext } from '../topics/context.js';
import type { ClientTraffic } from './ports.js';

/** The traffic of a connection of any protocol. The transport counts all bytes, but only MQTT's messages. */
export function trafficOf({ transport, observers: { rates }, nowMs }: ShardContext, { id, activity }: Connection): ClientTraffic {
  const from = id * TRAFFIC_CELLS;
  const { traffic } = transport;
  return {
    messagesIn: activity?.inbound.messages ?? traffic[from + TRAFFIC.messagesIn],
    messagesOut: activity?.outbound.messages ?? traffic[from + TRAFFIC.messagesOut],
    bytesIn: traffic[from + TRAFFIC.bytesIn],
    bytesOut: traffic[from + TRAFFIC.bytesOut],
    messagesInRate: activity?.inbound.messagesRate(nowMs) ?? rates.of(id, TRAFFIC.messagesIn),
    messagesOutRate: activity?.outbound.messagesRate(nowMs) ?? rates.of(id, TRAFFIC.messagesOut),
    bytesInRate: rates.of(id, TRAFFIC.bytesIn),
    bytesOutRate: rates.of(id, TRAFFIC.bytesOut),
    lastActivityAtMs: nowMs - (transport.now() - transport.activity[id]) * MS_PER_TICK,
  };
}
