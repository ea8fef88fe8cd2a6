import { endConnection } from './close.js';
import type { MqttConnection } from './connection.js';
import { REASON } from './constants.js';
import type { MqttContext } from './context.js';

/** Many clients do not count. Up to so many times our Receive Maximum they are read later, and not ended. */
export const PATIENCE = 16;

/**
 * Looks at `count` publishes of QoS 1 or 2 of an MQTT 5 client before they are taken (§3.3.4, §4.9). Against our Receive Maximum count those that are
 * not answered by PUBACK, PUBCOMP or a refusal, on this connection. Who has more is not read until it was answered; but PUBRELs stand behind
 * publishes in its stream, so QoS 2 goes on until far more are open: then the connection ends with 0x93.
 * @returns true if it did.
 */
export function breachReceiveMaximum(context: MqttContext, connection: MqttConnection, count: number): boolean {
  const { unacknowledged, session } = connection;
  const { receiveMax } = connection.terms;
  const received = session === null || session.received === null ? 0 : session.received.count;
  if (received < connection.receivedBefore) connection.receivedBefore = received;
  const open = unacknowledged.ofQos1 + received - connection.receivedBefore + count;
  if (open <= receiveMax) return false;
  if (open > receiveMax * PATIENCE) {
    endConnection(context, connection, REASON.receiveMaximumExceeded, 'far more unacknowledged publishes than the Receive Maximum allows');
    return true;
  }
  if (unacknowledged.length > receiveMax) context.shard.flow.throttle.holdForAnswers(connection);
  return false;
}
