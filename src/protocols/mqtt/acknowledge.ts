import { assert } from '../../base/assert.js';
import type { Cause } from '../../broker/topics/cause.js';
import type { Receipt } from '../../broker/topics/clients/receipts.js';
import { answerInLine } from '../../broker/topics/publish/answer-run.js';
import { endConnection } from './close.js';
import type { MqttConnection } from './connection.js';
import { FIRST_BYTE, REASON } from './constants.js';
import type { MqttContext } from './context.js';
import { reasonForCause } from './errors.js';

/* PUBACK and PUBREC of publishes. They leave in the order in which those came (MQTT-4.6.0-2, MQTT-4.6.0-3): the broker keeps it. */

/** Answers the run in `context.run`, which waits for nothing, but not before what the client published earlier is answered. */
export function answerRun(context: MqttContext, connection: MqttConnection, reasonCode: number): void {
  const { space, offset, count, qos } = context.run;
  if (connection.unacknowledged.length > 0) answerInLine(context.shard, connection, reasonCode);
  else context.commands.ackRun(connection.id, firstByteFor(qos), reasonCode, space, offset, count);
}

/** The broker has the run. */
export function acknowledgeRun(context: MqttContext, connection: MqttConnection, receipt: Receipt): void {
  const { slab, offset, count, ackQos, ackReason, isUnheard, version } = receipt;
  assert(slab !== null, 'the frames are there until they are acknowledged');
  const reason = isUnheard && version === 5 ? REASON.noMatchingSubscribers : ackReason;
  context.commands.ackRun(connection.id, firstByteFor(ackQos), reason, slab.space, offset, count);
}

/**
 * MQTT 5 hears why and may try again: 0x97 for a full disk, 0x83 for one that failed. Not 0x80, which may mean a right that is missing
 * (`mqtt.reveal_denials`), and is final. MQTT 3 has no word for it but the end of the connection.
 */
export function refusePending(context: MqttContext, connection: MqttConnection, receipt: Receipt, cause: Cause): void {
  const { slab, offset, count, ackQos, version } = receipt;
  assert(slab !== null, 'the frames are there until they are refused');
  const reason = reasonForCause(cause);
  if (version === 5) context.commands.ackRun(connection.id, firstByteFor(ackQos), reason, slab.space, offset, count);
  else endConnection(context, connection, reason, 'the message could not be stored');
}

function firstByteFor(qos: 0 | 1 | 2): number {
  return qos === 2 ? FIRST_BYTE.pubrec : FIRST_BYTE.puback;
}
