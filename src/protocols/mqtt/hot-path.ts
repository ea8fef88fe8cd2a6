import { COUNT } from '../../telemetry/metrics/slots.js';
import {
  EVENT,
  ROW_CONNECTION,
  ROW_COUNT,
  ROW_EXTRA,
  ROW_INTS,
  ROW_KIND,
  ROW_LENGTH,
  ROW_NUMBER,
  ROW_OFFSET,
  SPACE_ARENA,
} from '../../transport/ports.js';
import { PACKET } from '../../wire/frame/constants.js';
import { payloadBytesOf } from '../../wire/frame/frame.js';
import type { MqttConnection } from './connection.js';
import type { MqttContext } from './context.js';
import { refusesFlags } from './offer.js';
import { onAcks } from './on-ack.js';
import { onPublishWithProperties, publishRun } from './on-publish.js';
import { onClosed, onCongested, onEarly, onFault, onFrame, onPing, onRelieved } from './on-row.js';
import { breachReceiveMaximum } from './receive-maximum.js';

/*
  The way of a turn's rows. Common packets are handled here with integers alone; everything else goes to the verb that owns it. Consecutive
  publishes of any connections and topics are staged with one copy, and those that need no commit are delivered as one block.
*/

/** Staging runs together saves nothing if they are longer. */
const SHORT_RUN_BYTES = 2048;
const QOS_BITS = 0b110;

/** Rows `from` to `to - 1` of the transport, all of MQTT connections. `connected` is not among them: the broker opens no connections. */
export function onRows(context: MqttContext, from: number, to: number): void {
  const { rows, arena } = context.transport;
  const { deliveries, arrivals } = context.shard;
  const { staging } = context.shard.publishes;
  for (let row = from; row < to;) {
    const end = endOfPublishes(rows, row, to);
    if (end === row + 1) dispatch(context, row, end);
    else {
      const last = (end - 1) * ROW_INTS;
      staging.expect(arena, rows[last + ROW_OFFSET] + rows[last + ROW_LENGTH]);
      deliveries.open();
      arrivals.hold();
      dispatch(context, row, end);
      arrivals.release();
      deliveries.close();
      staging.endExpected();
    }
    row = end;
  }
}

/** Returns the end of the short publishes from `first` on that are adjacent in the arena and have one QoS. It is at least `first + 1`. */
function endOfPublishes(rows: Int32Array, first: number, to: number): number {
  const qos = rows[first * ROW_INTS + ROW_EXTRA] & QOS_BITS;
  let offset = rows[first * ROW_INTS + ROW_OFFSET];
  let row = first;
  for (; row < to; row += 1) {
    const at = row * ROW_INTS;
    if (rows[at + ROW_KIND] !== EVENT.publish && rows[at + ROW_KIND] !== EVENT.publishProperties) break;
    if (rows[at + ROW_OFFSET] !== offset || rows[at + ROW_LENGTH] > SHORT_RUN_BYTES || (rows[at + ROW_EXTRA] & QOS_BITS) !== qos) break;
    offset += rows[at + ROW_LENGTH];
  }
  return Math.max(row, first + 1);
}

function dispatch(context: MqttContext, from: number, to: number): void {
  const rows = context.transport.rows;
  const connections = context.connections;
  for (let row = from; row < to; row += 1) {
    const at = row * ROW_INTS;
    const connection = connections[rows[at + ROW_CONNECTION]];
    if (connection === null || connection === undefined) continue;
    if (context.tracing !== null) context.tracing.onRow(at);
    switch (rows[at + ROW_KIND]) {
      case EVENT.publish:
        if (connection.phase === 'connected') onPublishRun(context, connection, at);
        else onEarly(context, connection);
        break;
      case EVENT.acks:
        context.counts[COUNT.packetsReceived + (rows[at + ROW_EXTRA] >> 4)] += rows[at + ROW_COUNT];
        if (connection.phase === 'connected')
          onAcks(context, connection, rows[at + ROW_EXTRA], rows[at + ROW_NUMBER], rows[at + ROW_COUNT]);
        else onEarly(context, connection);
        break;
      case EVENT.publishProperties:
        if (connection.phase === 'connected')
          onPublishWithProperties(context, connection, rows[at + ROW_OFFSET], rows[at + ROW_LENGTH], rows[at + ROW_NUMBER]);
        else onEarly(context, connection);
        break;
      case EVENT.ping:
        context.counts[COUNT.packetsReceived + PACKET.pingreq] += 1;
        onPing(context, connection);
        break;
      case EVENT.frame:
        context.counts[COUNT.packetsReceived + ((rows[at + ROW_EXTRA] >> 4) & 15)] += 1;
        onFrame(context, connection, rows[at + ROW_OFFSET], rows[at + ROW_LENGTH]);
        break;
      case EVENT.congested:
        onCongested(connection);
        break;
      case EVENT.relieved:
        onRelieved(connection);
        break;
      case EVENT.fault:
        onFault(context, connection, rows[at + ROW_NUMBER], rows[at + ROW_LENGTH]);
        break;
      case EVENT.closed:
        onClosed(context, connection, rows[at + ROW_NUMBER]);
        break;
    }
  }
}

function onPublishRun(context: MqttContext, connection: MqttConnection, at: number): void {
  const rows = context.transport.rows;
  const offset = rows[at + ROW_OFFSET];
  const length = rows[at + ROW_LENGTH];
  const count = rows[at + ROW_COUNT];
  const topic = rows[at + ROW_NUMBER];
  const flags = rows[at + ROW_EXTRA] & 0x0f;
  const version = connection.version === 5 ? 5 : 4;
  const counts = context.counts;
  counts[COUNT.messagesReceived + ((flags >> 1) & 3)] += count;
  counts[COUNT.packetsReceived + PACKET.publish] += count;
  counts[COUNT.payloadBytesReceived] += payloadBytesOf(context.transport.arena, offset, length, count, version);
  if (connection.terms.publishRefusals[flags] !== 0 && refusesFlags(context, connection, flags)) return;
  if (flags >= 2 && version === 5 && breachReceiveMaximum(context, connection, count)) return;
  const run = context.run;
  run.set(SPACE_ARENA, context.transport.arena, offset, length, count, version);
  run.connection = connection.id;
  run.session = connection.session;
  publishRun(context, connection, topic);
}
