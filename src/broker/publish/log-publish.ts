import { assert } from '../../base/assert.js';
import type { GroupLog, PartitionLog } from '../../journal/ports.js';
import { HISTOGRAM } from '../../telemetry/metrics/histogram.js';
import type { TopicId } from '../../transport/ports.js';
import { PUBLISH_DUPLICATE, PUBLISH_RETAIN } from '../../wire/frame/constants.js';
import { frameLength, packetIdOf, qosOf, topicBytesOf } from '../../wire/frame/frame.js';
import type { Connection } from '../clients/connection.js';
import type { PendingRun } from '../clients/pending-runs.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { answerRepetition, isReceived, receive } from '../cursors/received-ids.js';
import { throttleByJournal, throttleByLink } from '../flow/throttle.js';
import { type Arrival, appendFrame, appendPlainRun } from '../messages/append-record.js';
import type { LogTarget, ShardId } from '../model.js';
import type { Route } from '../ports.js';
import { planOf } from '../routes/compile-plan.js';
import { publisherHashOf } from '../shared/member-choice.js';
import { NO_NUMBER, type Tenant } from '../tenants/tenants.js';
import { acknowledgeRepeated, stage } from './answer-run.js';
import { APPENDED, type Appended } from './appended.js';
import { holdRun, isHeld } from './held-runs.js';
import { filtersIn, noteLateRun } from './late-appends.js';
import { beginPassing, noteGroup } from './passing-runs.js';
import { retainPassing, retainWithRun } from './retain-with-run.js';
import { drop, finish, settle } from './settle.js';
import { routeOf, spread } from './spread.js';
import { tellAppended } from './tell-appended.js';

/*
  Publishes that go to the log. Nothing is delivered or acknowledged before the commit that holds it is durable: what a subscriber saw
  is there after a crash, and a QoS 2 message that is sent again finds itself.
*/

const NO_FILTERS: readonly string[] = [];
/** Of the run that is being appended. */
const arrival: { -readonly [Field in keyof Arrival]: Arrival[Field] } = { orderUs: 0, own: 0, isForOwn: false };

/**
 * The run in `context.run`, which came in this turn, to the log of its topic. It is delivered and acknowledged when it is durable.
 * @param hasProperties it is one frame of MQTT 5 with properties.
 */
export function logRun(
  context: ShardContext,
  connection: Connection | null,
  topic: TopicId,
  route: Route<Session>,
  target: LogTarget,
  hasProperties: boolean,
): void {
  const run = context.run;
  if (run.qos === 2 && connection !== null) {
    logQos2(context, connection, topic, route, target, hasProperties);
    return;
  }
  logStretch(context, connection, topic, route, target, run.offset, run.length, run.count, hasProperties);
}

/** Logs the one frame in `context.run`, which no client waits for. `done` is called when it is durable or lost. */
export function logFrame(
  context: ShardContext,
  tenant: Tenant<Session>,
  topic: TopicId,
  target: LogTarget,
  done: (outcome: Appended, run: PendingRun) => void,
): void {
  const pending = stageFrame(context, tenant, topic, target);
  pending.onOutcome = done;
  if (routeOf(context, tenant, topic).isMoving || isHeld(context, null)) holdRun(context, pending, 'moving', appendRun);
  else appendRun(context, pending, target, true);
  drop(context, pending);
}

/**
 * Appends the one frame in `context.run` to the open entry of a group of this shard, and delivers it when that is committed. The caller has
 * made sure that the journal takes it, and sees to its retained message.
 */
export function appendTaken(context: ShardContext, tenant: Tenant<Session>, topic: TopicId, target: LogTarget): void {
  append(context, stageFrame(context, tenant, topic, target), target, true);
}

/** @returns a run with one user. */
function stageFrame(context: ShardContext, tenant: Tenant<Session>, topic: TopicId, target: LogTarget): PendingRun {
  const { offset, length } = context.run;
  const pending = context.pending.take();
  stage(context, pending, offset, length, 1);
  pending.topic = topic;
  pending.generation = context.transport.topicGenerations[topic];
  pending.target = target;
  pending.tenant = tenant;
  pending.waits = 1;
  pending.users = 1;
  return pending;
}

/** QoS 2: what was taken before is acknowledged again when its commit is durable, and not appended (§4.3.3). */
function logQos2(
  context: ShardContext,
  connection: Connection,
  topic: TopicId,
  route: Route<Session>,
  target: LogTarget,
  hasProperties: boolean,
): void {
  const session = connection.session;
  assert(session !== null, 'the hot path admits PUBLISH only when connected');
  const { offset, count } = context.run;
  const received = session.openReceived();
  if (session.durable !== null) {
    logDurableQos2(context, connection, session, topic, route, target, hasProperties);
    return;
  }
  let position = offset;
  let stretch = offset;
  let stretchCount = 0;
  for (let i = 0; i < count; i += 1) {
    const length = frameLength(context.run.bytes, position);
    if (received.add(packetIdOf(context.run.bytes, position))) {
      stretchCount += 1;
    } else {
      if (stretchCount > 0) logStretch(context, connection, topic, route, target, stretch, position - stretch, stretchCount, hasProperties);
      acknowledgeRepeated(context, connection, session, position, length);
      stretch = position + length;
      stretchCount = 0;
    }
    position += length;
  }
  if (stretchCount > 0) logStretch(context, connection, topic, route, target, stretch, position - stretch, stretchCount, hasProperties);
}

/** The owner of the log knows, message by message, what it has of the session: also what an earlier process took. */
function logDurableQos2(
  context: ShardContext,
  connection: Connection,
  session: Session,
  topic: TopicId,
  route: Route<Session>,
  target: LogTarget,
  hasProperties: boolean,
): void {
  const { space, bytes, offset, length: runLength, count, version } = context.run;
  let position = offset;
  for (let i = 0; i < count; i += 1) {
    const length = frameLength(bytes, position);
    const packetId = packetIdOf(bytes, position);
    const isNew = session.openReceived().add(packetId);
    const isRepeated = !isNew || (bytes[position] & PUBLISH_DUPLICATE) !== 0;
    session.durable?.noteReceived(packetId, target.group, isRepeated);
    logStretch(context, connection, topic, route, target, position, length, 1, hasProperties, isRepeated);
    position += length;
  }
  context.run.set(space, bytes, offset, runLength, count, version);
}

function logStretch(
  context: ShardContext,
  connection: Connection | null,
  topic: TopicId,
  route: Route<Session>,
  target: LogTarget,
  offset: number,
  length: number,
  count: number,
  hasProperties: boolean,
  isRepeated = false,
): void {
  const run = context.run;
  const pending = context.pending.take();
  stage(context, pending, offset, length, count);
  pending.topic = topic;
  pending.generation = context.transport.topicGenerations[topic];
  pending.tenant = context.tenantOf(route.tenant);
  pending.target = target;
  pending.connection = connection;
  pending.session = connection === null ? null : connection.session;
  pending.waits = 1;
  pending.users = 1; // This call.
  if (route.shared.length > 0 && pending.session !== null) pending.publisherHash = publisherHashOf(pending.session);
  if (run.qos === 2) pending.sessionUid = pending.session?.durable?.uid ?? 0;
  const isForOwn = pending.session === null ? undefined : planOf(context, route).own?.get(pending.session);
  if (isForOwn !== undefined) {
    pending.own = pending.session?.durable?.uid ?? 0;
    pending.isForOwn = isForOwn;
  }
  if (connection !== null) noteGroup(connection, target);
  if (connection !== null && run.qos === 0 && !target.takesQos0) beginPassing(context, connection, pending);
  else if (connection !== null && run.qos > 0) {
    pending.ackQos = run.qos;
    pending.isUnheard = route.isUnheard;
    pending.users += 1;
    connection.unacknowledged.push(pending);
    if (run.qos === 2 && pending.session !== null) pending.session.pendingQos2 += 1;
  }
  if (isRepeated) holdRun(context, pending, 'repeated', appendRun);
  else if (route.isMoving || isHeld(context, connection)) holdRun(context, pending, 'moving', appendRun);
  else appendRun(context, pending, target, hasProperties);
  drop(context, pending);
}

function appendRun(context: ShardContext, pending: PendingRun, target: LogTarget, hasProperties: boolean): void {
  if (target.owner === context.broker.shard) appendHere(context, pending, target, hasProperties);
  else appendThere(context, pending, target);
}

export function appendHere(context: ShardContext, pending: PendingRun, target: LogTarget, hasProperties: boolean): void {
  const { journal } = context;
  const { slab, offset } = pending;
  assert(slab !== null, 'the frames are staged');
  pending.users += 1;
  if (qosOf(slab.bytes[offset]) === 0 && !target.takesQos0) {
    passBehind(context, pending, target);
    return;
  }
  const log = pending.sessionUid === 0 ? undefined : journal.group(target.group);
  const id = log === undefined ? null : { log, session: pending.sessionUid, packetId: packetIdOf(slab.bytes, offset) };
  if (id !== null && isReceived(id)) {
    answerRepetition(context, id, (isStored) => finish(context, pending, isStored ? APPENDED.durable : APPENDED.full));
    return;
  }
  if (journal.state !== 'writable') {
    finish(context, pending, journal.state === 'full' ? APPENDED.full : APPENDED.failed);
    return;
  }
  if ((slab.bytes[offset] & PUBLISH_RETAIN) !== 0 && !retainWithRun(context, pending, target)) {
    finish(context, pending, APPENDED.full);
    return;
  }
  if (id !== null) receive(id);
  append(context, pending, target, hasProperties);
}

/** Delivers a run without a record, behind those that wait for the group's commit. A full disk must not hold it up. */
function passBehind(context: ShardContext, pending: PendingRun, target: LogTarget): void {
  const { journal } = context;
  const log = journal.group(target.group);
  if (pending.slab !== null && (pending.slab.bytes[pending.offset] & PUBLISH_RETAIN) !== 0) retainPassing(context, pending);
  if (log !== undefined && log.writtenCommit > log.durableCommit && journal.state === 'writable') {
    context.pending.pushAt(pending, log, log.writtenCommit);
    return;
  }
  deliverPending(context, pending);
  finish(context, pending, APPENDED.durable);
}

function append(context: ShardContext, pending: PendingRun, target: LogTarget, hasProperties: boolean): void {
  const { journal } = context;
  const { slab, offset, length, count, version } = pending;
  assert(slab !== null, 'the frames are staged');
  // QoS 0 waits for nobody, and must not take the room of what does.
  const route = pending.tenant === null || qosOf(slab.bytes[offset]) === 0 ? null : routeOf(context, pending.tenant, pending.topic);
  const durable = route === null ? NO_FILTERS : filtersIn(context, route, target.group);
  const partition = partitionOf(context, target);
  const batch = partition.open(context.nowMs, durable.length > 0); // A session takes a lower sequence than its last for one that it had.
  pending.batch = batch;
  pending.recordIndex = batch.count;
  context.commitTimes.note(batch.commit);
  arrival.orderUs = durable.length === 0 ? 0 : pending.orderUs;
  arrival.own = pending.own;
  arrival.isForOwn = pending.isForOwn;
  if (hasProperties) appendFrame(batch, target, slab.bytes, offset, length, version, context.nowMs, arrival);
  else appendPlainRun(batch, target, slab.bytes, offset, count, version, context.nowMs, arrival);
  // Filters of durable sessions that match get the records in their indexes.
  for (const filter of durable) partition.group.openIndex(filter).add(batch, pending.recordIndex, count);
  context.pending.push(pending, batch);
  if (target.settings.flush === 'interval' || context.limits.acknowledgesBeforeFlush) {
    // The stream's owner chose to lose the last milliseconds in a crash rather than to wait for the disk.
    pending.isEarly = true;
    settle(context, pending);
  }
  if (pending.connection !== null && journal.pendingBytes > context.limits.journalPendingBytesMax)
    throttleByJournal(context, pending.connection);
}

function partitionOf(context: ShardContext, target: LogTarget): PartitionLog {
  return context.journal.partition(target.stream, target.partition, target.settings);
}

function appendThere(context: ShardContext, pending: PendingRun, target: LogTarget): void {
  pending.users += 1;
  request(context, pending, target);
}

/** Sends the run to the owner of its log. */
function request(context: ShardContext, pending: PendingRun, target: LogTarget): void {
  const request = context.appendRequest;
  const { slab } = pending;
  assert(slab !== null, 'the frames are staged');
  const ticket = context.takeTicket();
  pending.ticket = ticket;
  context.remotePending.set(ticket, pending);
  request.ticket = ticket;
  request.tenant = pending.tenant?.number ?? NO_NUMBER;
  request.topic = pending.topic;
  request.generation = pending.generation;
  request.version = pending.version;
  request.count = pending.count;
  request.publisher = pending.connection === null ? -1 : pending.connection.id;
  request.publisherHash = pending.publisherHash;
  request.stream = target.stream;
  request.partition = target.partition;
  request.session = pending.sessionUid;
  request.own = pending.own;
  request.isForOwn = pending.isForOwn;
  request.orderUs = pending.orderUs;
  request.bytes = slab.bytes;
  request.offset = pending.offset;
  request.length = pending.length;
  const flows = context.runLinks.append(target.owner, request);
  if (!flows && pending.connection !== null) throttleByLink(context, pending.connection, target.owner);
}

/** The owner of the log answered. */
export function onAppended(context: ShardContext, ticket: number, outcome: Appended): void {
  const pending = context.remotePending.get(ticket);
  if (pending === undefined) return; // Its owner died and was given up.
  context.remotePending.delete(ticket);
  if (outcome === APPENDED.returned) {
    holdRun(context, pending, 'returned', appendRun);
    drop(context, pending);
    return;
  }
  if (context.live !== null && outcome === APPENDED.durable) tellAppended(context, pending);
  finish(context, pending, outcome);
}

/** Some groups have made the commit durable: their runs are delivered and acknowledged, in order. */
export function onCommitted(context: ShardContext, commit: number): void {
  for (let next = context.pending.takeDurable(commit); next !== null; ) {
    const pending: PendingRun = next;
    next = pending.next;
    pending.next = null;
    if (pending.slab !== null) deliverPending(context, pending);
    finish(context, pending, APPENDED.durable);
  }
  const latencyMs = context.commitTimes.take(commit);
  if (latencyMs >= 0) context.metrics.observe(HISTOGRAM.publishLatency, latencyMs);
}

/**
 * The group has been reopened, so its runs that still wait were never stored.
 * @returns a function that refuses them. They are taken out first, because the group's new roles may append more.
 */
export function takeLostRuns(context: ShardContext, log: GroupLog, why: 'full' | 'failed'): () => void {
  let next = context.pending.takeAllOf(log);
  return () => {
    while (next !== null) {
      const pending: PendingRun = next;
      next = pending.next;
      pending.next = null;
      finish(context, pending, why === 'full' ? APPENDED.full : APPENDED.failed);
    }
  };
}

/**
 * A shard was replaced, and what it had not answered may be in its log or not. Its successor is asked again, as a client would that hears
 * nothing: at least once is kept. Not so where once is promised: those publishers hear that it is not known.
 */
export function onOwnerReplaced(context: ShardContext, owner: ShardId): void {
  for (const [ticket, pending] of [...context.remotePending]) {
    const { target } = pending;
    if (target?.owner !== owner) continue;
    context.remotePending.delete(ticket);
    if (pending.isPassing || (pending.ackQos === 2 && pending.sessionUid === 0)) finish(context, pending, APPENDED.failed);
    else request(context, pending, target);
  }
}

function deliverPending(context: ShardContext, pending: PendingRun): void {
  const { slab, batch, from, publisher, tenant } = pending;
  assert(slab !== null && tenant !== null, 'what is delivered is staged, and has a tenant');
  let { topic } = pending;
  if (context.transport.topicGenerations[topic] !== pending.generation) {
    // The topic's number was given to another one meanwhile.
    topic = context.transport.internTopic(topicBytesOf(slab.bytes, pending.offset));
  }
  const run = context.run;
  run.set(slab.space, slab.bytes, pending.offset, pending.length, pending.count, pending.version);
  if (batch !== null) {
    run.logGroup = batch.partition.group.id;
    run.sequence = batch.baseSequence + pending.recordIndex;
    run.orderUs = pending.orderUs;
  }
  run.publisherHash = pending.publisherHash;
  const { connection } = pending;
  const isHere = connection !== null && connection.session === pending.session;
  if (isHere) {
    run.connection = connection.id;
    run.session = pending.session;
  } else {
    run.session = pending.session; // Also if its client has another connection by now.
    run.publisherShard = from;
    run.publisher = publisher;
  }
  const route = routeOf(context, tenant, topic);
  if (batch !== null && route.isIndexed && route.log?.group !== run.logGroup) noteLateRun(context, route);
  spread(context, isHere ? connection : null, topic, route);
}
