import { eachInSteps } from '../../base/task.js';
import { isRoutingName, routingName } from '../../base/tenant-names.js';
import type { GroupId } from '../../journal/ports.js';
import { DROP } from '../../telemetry/metrics/drops.js';
import { buildPublish } from '../../wire/frame/build-frame.js';
import { FIELD_BYTES_MAX, PROPERTY } from '../../wire/frame/constants.js';
import { runInTurns } from '../core/turn-budget.js';
import type { ShardContext } from '../topics/context.js';
import { callerIn } from '../topics/gate/ports.js';
import { isKept } from '../topics/gate/storage.js';
import { faultOfFrame, isForgedEvent } from '../topics/intake/frame-checks.js';
import { intakeOn } from '../topics/intake/ports.js';
import { isTooDeep, isTopicName } from '../topics/names/topic-syntax.js';
import { APPENDED } from '../topics/publish/appended.js';
import { logFrame } from '../topics/publish/log-publish.js';
import { isSetApart } from '../topics/publish/set-apart.js';
import { retainLast, spread, takeFrame } from '../topics/publish/spread.js';
import { logOfFrame, routeOf } from '../topics/routes/route.js';

/* A message that an operator publishes: it has no session and needs no access rule, but the quotas of its tenant apply. */

const PUBLISH_STEP = 64;

export interface OperatorMessage {
  readonly tenant: string;
  readonly topic: string;
  readonly payload: Uint8Array;
  readonly qos: 0 | 1 | 2;
  readonly retain: boolean;
  /** 0: never. */
  readonly expirySeconds: number;
  /** Empty: none. */
  readonly contentType: string;
  readonly userProperties: readonly (readonly [name: string, value: string])[];
  readonly responseTopic?: string | undefined;
  readonly correlationData?: Uint8Array | undefined;
  readonly isUtf8?: boolean | undefined;
  /** Checks the tenant's quotas before the message is published. */
  readonly takesQuotas?: true;
}

/** unheard: taken, but nobody is subscribed and no stream keeps it. */
export type OperatorPublished =
  | 'published'
  | 'unheard'
  | 'no-tenant'
  | 'bad-topic'
  | 'too-deep'
  | 'reserved'
  | 'not-stored'
  | 'too-large'
  | 'invalid'
  | 'over-rate'
  | 'storage-quota';

/** Answers when it is durable, where it goes to a log, and kept, where it is to be retained. */
function publishByOperator(context: ShardContext, message: OperatorMessage): Promise<OperatorPublished> {
  return new Promise((resolve) => publishMessage(context, message, resolve));
}

/** Where a message is in the log: known if that is of this shard. */
export interface LogPlace {
  readonly stream: number;
  readonly partition: number;
  readonly offset: number;
}

export interface PlacedMessage {
  readonly outcome: OperatorPublished;
  readonly place: LogPlace | null;
  readonly hasSubscribers: boolean;
}

/** Returns the log group of each topic, or null if it has none. Only that group's leader learns the place of a message. */
function locateTopics(
  context: ShardContext,
  { tenant, topics }: { readonly tenant: string; readonly topics: readonly string[] },
): (GroupId | null)[] {
  const { resolver } = context.broker.filters.versions;
  return topics.map((topic) => (isTopicName(topic) ? (resolver.resolve(routingName(tenant, topic))?.group ?? null) : null));
}

/** Publishes the messages in their order. */
async function publishPlaced(
  context: ShardContext,
  { messages }: { readonly messages: readonly OperatorMessage[] },
): Promise<PlacedMessage[]> {
  const results: Promise<PlacedMessage>[] = [];
  const publishOne = (message: OperatorMessage): void =>
    void results.push(new Promise((resolve) => publishAndPlace(context, message, resolve)));
  await new Promise<void>((resolve) => runInTurns(context, eachInSteps(messages, PUBLISH_STEP, publishOne), resolve));
  return await Promise.all(results);
}

function publishAndPlace(context: ShardContext, message: OperatorMessage, done: (placed: PlacedMessage) => void): void {
  publishMessage(context, message, (outcome, place) => {
    const isHeard = outcome === 'published' && (place === null || !isUnheard(context, message));
    done({ outcome, place, hasSubscribers: isHeard });
  });
}

/** On the shard that has stored the message. */
function isUnheard(context: ShardContext, { tenant, topic }: OperatorMessage): boolean {
  const route = routeOf(context, context.tenantOf(tenant), Buffer.from(topic));
  return route.isUnheard && context.publishes.feed?.wants(tenant, topic) !== true;
}

/** `done` likewise. */
export function publishMessage(context: ShardContext, message: OperatorMessage, done: PublishDone): void {
  const refusal = takeMessage(context, message, done);
  if (refusal !== null) done(refusal, null);
}

type PublishDone = (outcome: OperatorPublished, place: LogPlace | null) => void;

/** @returns why it is not published; null: `done` will be called, or was. */
function takeMessage(context: ShardContext, message: OperatorMessage, done: PublishDone): OperatorPublished | null {
  const { tenant } = message;
  const topic = Buffer.from(message.topic);
  if (!context.tenants.facts.has(tenant)) return 'no-tenant';
  if (!isTopicName(message.topic) || isRoutingName(message.topic) || topic.length > FIELD_BYTES_MAX) return 'bad-topic';
  if (isTooDeep(topic, 0, topic.length, context.limits.topicLevelsMax)) return 'too-deep';
  const frame = frameOf(message, topic);
  if (frame.length > context.limits.packetBytesMax) return 'too-large';
  takeFrame(context, null, topic, frame, 5);
  const route = routeOf(context, context.tenantOf(tenant), topic);
  if (isSetApart(route.topic)) return 'reserved';
  const intake = route.log?.intake;
  if (intake !== undefined && isForgedEvent(intake, route.topic)) return 'reserved';
  if (intake !== undefined && faultOfFrame(context, intake, frame, 5) !== null) {
    intakeOn(context).countRefused(1);
    return 'invalid';
  }
  const isLogged = route.log !== null && (message.qos > 0 || route.log.takesQos0);
  if (message.takesQuotas === true) {
    if (context.gate.isStorageFull(tenant) && isKept(context.run, route.log)) return 'storage-quota';
    if (context.gate.admit({ entry: 'operator', caller: callerIn(tenant), direction: 'in', messages: 1, bytes: frame.length }) !== null)
      return 'over-rate';
  }
  const { offset, length } = context.run;
  // A logged message is retained with its record. Any other is stored before anybody hears of it.
  if (!message.retain || isLogged) spreadFrame(context, message, topic, frame, done);
  else retainLast(context, route.routing, offset, length, 1, () => spreadFrame(context, message, topic, frame, done));
  return null;
}

function spreadFrame(
  context: ShardContext,
  { tenant, qos, topic: name }: OperatorMessage,
  topicBytes: Uint8Array,
  frame: Uint8Array,
  done: PublishDone,
): void {
  const ofTenant = context.tenantOf(tenant);
  const topic = takeFrame(context, null, topicBytes, frame, 5);
  const log = logOfFrame(context, ofTenant, frame, 0);
  ofTenant.traffic.add(topic, 1, frame.length, context.nowMs);
  if (log === null || (qos === 0 && !log.takesQos0)) {
    const plan = context.plans.ofFrame(ofTenant, frame, 0);
    spread(context, null, ofTenant, plan);
    if (plan.hasSubscribers) done('published', null);
    else context.routes.findUnlisted(tenant, name, (isHeard) => done(isHeard ? 'published' : 'unheard', null));
    return;
  }
  logFrame(context, ofTenant, log, (outcome, offset) => {
    if (outcome !== APPENDED.durable) {
      context.counts[DROP.notStored] += 1;
      done('not-stored', null);
      return;
    }
    const { stream, partition } = log;
    done('published', offset < 0 ? null : { stream, partition, offset });
  });
}

function frameOf(message: OperatorMessage, topic: Uint8Array): Uint8Array {
  const { qos, retain, payload, expirySeconds, contentType, responseTopic = '', correlationData, isUtf8, userProperties } = message;
  const text = (value: string | Uint8Array): Buffer => {
    const bytes = Buffer.from(value);
    return Buffer.concat([Uint8Array.of(bytes.length >> 8, bytes.length & 0xff), bytes]);
  };
  const expiry = Buffer.alloc(5);
  expiry.writeUInt8(PROPERTY.messageExpiryInterval, 0);
  expiry.writeUInt32BE(expirySeconds, 1);
  const properties = Buffer.concat([
    ...(isUtf8 === true ? [Uint8Array.of(PROPERTY.payloadFormatIndicator, 1)] : []),
    ...(expirySeconds === 0 ? [] : [expiry]),
    ...(contentType === '' ? [] : [Uint8Array.of(PROPERTY.contentType), text(contentType)]),
    ...(responseTopic === '' ? [] : [Uint8Array.of(PROPERTY.responseTopic), text(responseTopic)]),
    ...(correlationData === undefined ? [] : [Uint8Array.of(PROPERTY.correlationData), text(correlationData)]),
    ...userProperties.flatMap(([name, value]) => [Uint8Array.of(PROPERTY.userProperty), text(name), text(value)]),
  ]);
  return buildPublish({ version: 5, topic, qos, isRetained: retain, isDuplicate: false, packetId: qos === 0 ? 0 : 1, properties, payload });
}

export const PUBLISH_QUERIES = [
  { name: 'publish', on: 'all', run: publishByOperator },
  { name: 'locate-topics', on: 'all', isRepeatable: true, run: locateTopics },
  { name: 'publish-placed', on: 'all', run: publishPlaced },
] as const;
