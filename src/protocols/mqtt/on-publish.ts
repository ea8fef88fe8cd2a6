import { assert } from '../../base/assert.js';
import type { Cause } from '../../broker/topics/cause.js';
import { CAUSE } from '../../broker/topics/cause.js';
import { releaseReceived } from '../../broker/topics/cursors/received-ids.js';
import { notePublishRefused } from '../../broker/topics/observe/note-refusals.js';
import { acknowledgeRepeated } from '../../broker/topics/publish/answer-run.js';
import { publishRun as publishToBroker } from '../../broker/topics/publish/publish.js';
import { takeFrame } from '../../broker/topics/publish/spread.js';
import { NO_TOPIC, rewriteRun } from '../../broker/topics/rewrite/rewrite-names.js';
import { DROP } from '../../telemetry/metrics/drops.js';
import { COUNT } from '../../telemetry/metrics/slots.js';
import { SPACE_ARENA, type TopicId } from '../../transport/ports.js';
import { rewritePublish, rewrittenLength } from '../../wire/frame/build-frame.js';
import { PACKET } from '../../wire/frame/constants.js';
import { frameLength, packetIdOf } from '../../wire/frame/frame.js';
import { decodePublishProperties, PublishView } from '../../wire/frame/frame-view.js';
import { ProtocolViolation } from '../../wire/frame/violation.js';
import { WireWriter } from '../../wire/writer.js';
import { answerRun } from './acknowledge.js';
import { endConnection, refuseViolation } from './close.js';
import type { MqttConnection } from './connection.js';
import { REASON } from './constants.js';
import type { MqttContext } from './context.js';
import { reasonForCause } from './errors.js';
import { refusesFlags } from './offer.js';
import { breachReceiveMaximum } from './receive-maximum.js';
import type { MqttSession } from './session.js';

const view = new PublishView();

/*
  PUBLISH, MQTT 5.0 §3.3 and §4.3, where it is not the plain QoS 0 or 1 of the hot path. The run is in `context.run`. PUBACK and
  PUBREC say that we own the message, so they come last.
*/

/** The run in `context.run`, of a client of this shard, to wherever its topic goes. Its bytes are in a space of the transport. */
export function publishRun(context: MqttContext, connection: MqttConnection, topic: TopicId): void {
  const rewrites = connection.tenant?.rewrites ?? null;
  const named = rewrites === null ? topic : rewriteRun(context.shard, connection, rewrites, topic);
  if (named !== NO_TOPIC) {
    publishToBroker(context.shard, connection, named);
    return;
  }
  context.counts[DROP.rewriteRefused] += context.run.count;
  onPublishRefused(context, connection, REASON.topicNameInvalid);
}

/**
 * The broker took nothing of the run in `context.run`. MQTT 3 has no word for it: who may not, or not so fast, hears nothing (MQTT-3.3.5-2 of 3.1.1);
 * else its connection ends rather than that a message is lost in silence.
 */
export function refusePublish(context: MqttContext, connection: MqttConnection, cause: Cause): void {
  const isLost = cause === CAUSE.topicInvalid || (cause === CAUSE.storageFull && context.run.qos > 0);
  if (isLost && connection.version !== 5)
    endConnection(
      context,
      connection,
      reasonForCause(cause),
      cause === CAUSE.storageFull
        ? 'the storage quota of the tenant is used up'
        : 'the topic has a non-character or too many levels, or is not a valid $delayed topic',
    );
  else onPublishRefused(context, connection, cause === CAUSE.notAuthorized ? context.limits.offer.denialCode : reasonForCause(cause));
}

/** A topic that only the server writes, or that the client may not write, or not so fast: refused by its acknowledgement where MQTT 5 can, else taken and forgotten. */
function onPublishRefused(context: MqttContext, connection: MqttConnection, reasonCode: number): void {
  const { qos, version } = context.run;
  const said = version === 5 ? reasonCode : 0;
  if (qos === 1) answerRun(context, connection, said);
  else if (qos === 2) refuseQos2(context, connection, sessionOf(connection), said);
}

/**
 * After a refusal the client uses the packet id for another message (MQTT-4.3.3-9): it must not be taken for a repetition. What comes again and was taken
 * before is no longer refused.
 */
function refuseQos2(context: MqttContext, connection: MqttConnection, session: MqttSession, reasonCode: number): void {
  const { run } = context;
  const { space, bytes, offset, count, version } = run;
  const { durable, received } = session;
  let position = offset;
  for (let i = 0; i < count; i += 1) {
    const length = frameLength(bytes, position);
    const packetId = packetIdOf(bytes, position);
    run.set(space, bytes, position, length, 1, version);
    if (received?.has(packetId)) acknowledgeRepeated(context.shard, connection, session, position, length);
    else {
      answerRun(context, connection, reasonCode);
      // An earlier process may have taken it, and the log knows.
      if (durable !== null && isDuplicate(bytes, position)) releaseReceived(context.shard, session, durable, packetId, () => {});
    }
    position += length;
  }
}

function isDuplicate(bytes: Uint8Array, offset: number): boolean {
  return (bytes[offset] & 0x08) !== 0;
}

/** One MQTT 5 PUBLISH with properties, or with an alias in place of its topic. */
export function onPublishWithProperties(
  context: MqttContext,
  connection: MqttConnection,
  offset: number,
  length: number,
  topic: TopicId,
): void {
  const bytes = context.transport.arena;
  try {
    decodePublishProperties(bytes, offset, length, 5, view);
  } catch (error) {
    if (!(error instanceof ProtocolViolation)) throw error;
    refuseViolation(context, connection, error);
    return;
  }
  const qos = (bytes[offset] >> 1) & 3;
  context.counts[COUNT.messagesReceived + qos] += 1;
  context.counts[COUNT.packetsReceived + PACKET.publish] += 1;
  context.counts[COUNT.payloadBytesReceived] += view.payloadLength;
  if (refusesFlags(context, connection, bytes[offset] & 0x0f)) return;
  if (qos > 0 && breachReceiveMaximum(context, connection, 1)) return;
  const alias = view.topicAlias;
  if (alias > connection.terms.topicAliasMax) {
    endConnection(context, connection, REASON.topicAliasInvalid, 'the topic alias is above the maximum');
    return;
  }
  if (topic >= 0) {
    if (alias > 0) learnAlias(connection, alias, bytes.slice(view.topicOffset, view.topicOffset + view.topicLength));
    publishDecoded(context, connection, topic, offset, length);
    return;
  }
  const name = connection.inboundAliases?.[alias] ?? null;
  if (alias === 0 || name === null) {
    endConnection(
      context,
      connection,
      REASON.protocolError,
      alias === 0 ? 'a PUBLISH without topic and alias' : 'the topic alias was not set',
    );
    return;
  }
  publishAliased(context, connection, name);
}

function learnAlias(connection: MqttConnection, alias: number, topic: Uint8Array): void {
  connection.inboundAliases ??= new Array<Uint8Array | null>(connection.terms.topicAliasMax + 1).fill(null);
  connection.inboundAliases[alias] = topic;
}

/** The frame as it came; `view` is its decoding. */
function publishDecoded(context: MqttContext, connection: MqttConnection, topic: TopicId, offset: number, length: number): void {
  const run = context.run;
  run.set(SPACE_ARENA, context.transport.arena, offset, length, 1, 5);
  run.connection = connection.id;
  run.session = connection.session;
  publishChecked(context, connection, topic);
}

/** The same frame with its topic written out and the alias gone: from here on nobody sees the difference. */
function publishAliased(context: MqttContext, connection: MqttConnection, topicBytes: Uint8Array): void {
  const writer = new WireWriter(new Uint8Array(rewrittenLength(view, topicBytes.length)));
  rewritePublish(writer, context.transport.arena, view, topicBytes);
  const topic = takeFrame(context.shard, connection, topicBytes, writer.bytes, 5);
  publishChecked(context, connection, topic);
}

/**
 * Publishes the frame in `context.run`, unless a subscriber could disconnect on its properties (MQTT 5.0 §5.4.9). The acknowledgement
 * carries the refusal: after a disconnect the publisher would send the same message again, and block its own session.
 */
function publishChecked(context: MqttContext, connection: MqttConnection, topic: TopicId): void {
  if (!view.properties.hasDisallowedText) {
    publishRun(context, connection, topic);
    return;
  }
  context.counts[DROP.disallowedText] += 1;
  notePublishRefused(context.shard, connection, context.transport.topicName(topic), 'disallowedText', 1);
  onPublishRefused(context, connection, REASON.implementationSpecificError);
}

function sessionOf(connection: MqttConnection): MqttSession {
  assert(connection.session !== null, 'the hot path admits PUBLISH only when connected');
  return connection.session;
}
