import { assert } from '../../../base/assert.js';
import { PUBLISH_DUPLICATE } from '../../../wire/frame/constants.js';
import { frameLength, packetIdOf, topicOfFrame } from '../../../wire/frame/frame.js';
import type { LogTarget } from '../../core/model.js';
import type { Receipt } from '../clients/receipts.js';
import type { Session } from '../clients/session.js';
import type { TopicConnection } from '../clients/topic-connection.js';
import type { ShardContext } from '../context.js';
import { isDirect } from '../direct/ports.js';
import type { RunNote } from '../intake/verdicts.js';
import { isFrameMoving } from '../routes/route.js';
import type { Tenant } from '../tenants/tenants.js';
import { acknowledgeRepeated } from './answer-run.js';
import type { Appended } from './appended.js';
import { beginOrdered, followsOthers, keepsOrder } from './connection-order.js';
import { holdRun, isHeld } from './held-runs.js';
import type { LoggedRun } from './logged-run.js';
import { beginPassing, noteGroup } from './passing-runs.js';
import { reportsUnretained } from './report-unretained.js';

/*
  Publishes that go to the log. Nothing is delivered or acknowledged before the commit that holds it is durable: what a subscriber saw
  is there after a crash, and a QoS 2 message that is sent again finds itself.
*/

/** Sends the run in `context.run`, which came in this turn, to the log of its topic. It is delivered and acknowledged when it is durable. */
export function logRun(context: ShardContext, connection: TopicConnection, tenant: Tenant, target: LogTarget, note: RunNote | null): void {
  const { qos, offset, length, count } = context.run;
  if (connection.session === null) return; // The refusal of an earlier part of the run has ended the connection.
  if (qos === 2) logQos2(context, connection, tenant, target, note);
  else logStretch(context, connection, tenant, target, offset, length, count, note);
}

/**
 * Logs the one frame in `context.run`, which no client waits for.
 * @param done is called when it is durable or lost. The offset of its record is -1 if another shard has stored it.
 */
export function logFrame(
  context: ShardContext,
  tenant: Tenant,
  target: LogTarget,
  done: (outcome: Appended, recordOffset: number) => void,
): void {
  const run = stageFrame(context, tenant, target);
  openReceipt(context, run).onOutcome = done;
  if (isFrameMoving(context, tenant, context.run.bytes, context.run.offset, target) || isHeld(context, null))
    holdRun(context, run, 'moving', appendRun);
  else appendRun(context, run);
}

/**
 * Appends the one frame in `context.run` to the open entry of a group of this shard, and delivers it when that is committed. The caller has
 * made sure that the journal takes it, and sees to its retained message.
 */
export function appendTaken(context: ShardContext, tenant: Tenant, target: LogTarget, origin: Uint8Array | null = null): void {
  const group = context.led.get(target.group);
  assert(group !== undefined, 'this shard leads the group');
  const run = stageFrame(context, tenant, target);
  const { slab } = run;
  if (origin !== null) run.note = { origin, fault: null, isUnchecked: false };
  group.appends.append(run);
  context.publishes.staging.release(slab);
}

/** Describes the one frame in `context.run`. The caller releases its slab, or passes that on to a receipt. */
export function stageFrame(context: ShardContext, tenant: Tenant, target: LogTarget): LoggedRun {
  const { run: view } = context;
  const { loggedRun: run } = context.publishes;
  run.stage(context.publishes.staging, view, view.offset, view.length, 1);
  run.tenant = tenant;
  run.target = target;
  run.orderUs = context.arrivals.next();
  return run;
}

/** QoS 2: what was taken before is acknowledged again when its commit is durable, and not appended (§4.3.3). */
function logQos2(context: ShardContext, connection: TopicConnection, tenant: Tenant, target: LogTarget, note: RunNote | null): void {
  const session = connection.session;
  assert(session !== null, 'the hot path admits PUBLISH only when connected');
  const { offset, count } = context.run;
  const received = session.openReceived();
  if (session.durable !== null) {
    logDurableQos2(context, connection, session, tenant, target, note);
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
      if (stretchCount > 0) logStretch(context, connection, tenant, target, stretch, position - stretch, stretchCount, note);
      if (connection.session === null) return;
      acknowledgeRepeated(context, connection, session, position, length);
      if (connection.session === null) return;
      stretch = position + length;
      stretchCount = 0;
    }
    position += length;
  }
  if (stretchCount > 0) logStretch(context, connection, tenant, target, stretch, position - stretch, stretchCount, note);
}

/** The owner of the log knows, message by message, what it has of the session: also what an earlier process took. */
function logDurableQos2(
  context: ShardContext,
  connection: TopicConnection,
  session: Session,
  tenant: Tenant,
  target: LogTarget,
  note: RunNote | null,
): void {
  const { space, bytes, offset, length: runLength, count, version } = context.run;
  let position = offset;
  // The refusal of one message may end the connection.
  for (let i = 0; i < count && connection.session !== null; i += 1) {
    const length = frameLength(bytes, position);
    const packetId = packetIdOf(bytes, position);
    const isNew = session.openReceived().add(packetId);
    const isRepeated = !isNew || (bytes[position] & PUBLISH_DUPLICATE) !== 0;
    session.durable?.noteReceived(packetId, target.group, isRepeated);
    logStretch(context, connection, tenant, target, position, length, 1, note, isRepeated);
    position += length;
  }
  context.run.set(space, bytes, offset, runLength, count, version);
}

function logStretch(
  context: ShardContext,
  connection: TopicConnection,
  tenant: Tenant,
  target: LogTarget,
  offset: number,
  length: number,
  count: number,
  note: RunNote | null,
  isRepeated = false,
): void {
  const { run: view } = context;
  const { loggedRun: run } = context.publishes;
  const { bytes, qos } = view;
  const { session } = connection;
  assert(session !== null, 'only a connected client publishes');
  const plan = context.plans.ofFrame(tenant, bytes, offset);
  run.stage(context.publishes.staging, view, offset, length, count, isDirect(target));
  run.tenant = tenant;
  run.target = target;
  run.plan = plan;
  run.note = note;
  run.orderUs = context.arrivals.next();
  run.publisher = connection.id;
  run.publisherHash = session.publisherHash;
  if (qos === 2) run.sessionUid = session.durable?.uid ?? 0;
  const isForOwn = plan.getsOwn(session);
  if (isForOwn !== undefined) {
    run.own = session.durable?.uid ?? 0;
    run.isForOwn = isForOwn;
  }
  const isPassing = qos === 0 && !target.takesQos0;
  const mayBeUnheard =
    qos > 0 &&
    run.version === 5 &&
    plan.isUnheardIn(target) &&
    context.publishes.feed?.wants(tenant.name, topicOfFrame(bytes, offset)) !== true;
  const mustWait =
    isRepeated || isFrameMoving(context, tenant, bytes, offset, target) || note?.isUnchecked === true || isHeld(context, connection);
  const isReported = view.retain === 1 && reportsUnretained(context, connection.id, session);
  const isOrdered = keepsOrder(context, target);
  noteGroup(connection, target);
  run.follows = isOrdered && followsOthers(context, connection, target, isPassing);
  // A run that has to wait must not delay the acknowledgements of the runs before it.
  if (mustWait || isReported || !maybeJoinReceipt(context, connection, run, qos, isPassing, mayBeUnheard))
    beginReceipt(context, connection, run, qos, isPassing, mayBeUnheard);
  if (isReported && run.receipt !== null) run.receipt.reportsUnretained = true;
  if (isOrdered && run.receipt?.orderUs === 0) beginOrdered(context, connection, run.receipt, run.orderUs);
  if (isPassing) beginPassing(context, connection, length);
  else if (qos > 0 && plan.audience.isLagging) context.flow.receiverLag.hold(connection);
  if (mustWait) holdRun(context, run, isRepeated ? 'repeated' : 'moving', appendRun);
  else appendRun(context, run);
}

/** Adds the run to the receipt of the run before it, if its frames follow and are acknowledged alike. */
function maybeJoinReceipt(
  { publishes: { receipts, staging } }: ShardContext,
  connection: TopicConnection,
  run: LoggedRun,
  qos: 0 | 1 | 2,
  isPassing: boolean,
  mayBeUnheard: boolean,
): boolean {
  const receipt = receipts.open;
  if (receipt?.connection !== connection || receipt.slab !== run.slab || receipt.offset + receipt.length !== run.offset) return false;
  if (receipt.reportsUnretained) return false;
  if (receipt.ackQos !== qos || receipt.isPassing !== isPassing || receipt.mayBeUnheard !== mayBeUnheard) return false;
  receipt.length += run.length;
  receipt.count += run.count;
  receipt.waits += 1;
  if (qos > 0) connection.unacknowledged.count(receipt, run.count);
  staging.release(run.slab);
  run.receipt = receipt;
  return true;
}

function beginReceipt(
  context: ShardContext,
  connection: TopicConnection,
  run: LoggedRun,
  qos: 0 | 1 | 2,
  isPassing: boolean,
  mayBeUnheard: boolean,
): void {
  const { session } = connection;
  const receipt = openReceipt(context, run);
  receipt.connection = connection;
  receipt.session = session;
  receipt.ackQos = qos;
  receipt.isPassing = isPassing;
  receipt.mayBeUnheard = mayBeUnheard;
  if (qos > 0) connection.unacknowledged.push(receipt);
  if (qos === 2 && session !== null) {
    receipt.isPendingQos2 = true;
    session.beginQos2();
  }
  context.publishes.receipts.open = receipt;
}

/** Gives the run a receipt of its own, which takes over its use of the slab. */
function openReceipt({ publishes: { receipts } }: ShardContext, run: LoggedRun): Receipt {
  const receipt = receipts.take();
  receipt.slab = run.slab;
  receipt.offset = run.offset;
  receipt.length = run.length;
  receipt.count = run.count;
  receipt.version = run.version;
  receipt.tenant = run.tenant;
  run.receipt = receipt;
  return receipt;
}

/** Hands the run to the group of its log, wherever that is led. */
export function appendRun(context: ShardContext, run: LoggedRun): void {
  const group = context.led.get(run.target.group);
  if (group === undefined) context.publishes.remoteAppends.send(run);
  else group.appends.offer(run);
}
