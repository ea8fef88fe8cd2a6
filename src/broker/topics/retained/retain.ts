import { assert } from '../../../base/assert.js';
import type { Steps } from '../../../base/steps.js';
import { tenantOf } from '../../../base/tenant-names.js';
import type { GroupId, GroupLog } from '../../../journal/ports.js';
import { frameLength } from '../../../wire/frame/frame.js';
import { decodePublishProperties, PublishView } from '../../../wire/frame/frame-view.js';
import type { LogTarget, RetainStatus, StoredMessage } from '../../core/model.js';
import { mayAppend } from '../../core/outbox/may-append.js';
import type { OutboxKind } from '../../core/outbox/ports.js';
import { askAllLeaders } from '../../core/peers/all-leaders.js';
import type { Call, RequestKind } from '../../core/peers/ports.js';
import { stepInTurns } from '../../core/turn-budget.js';
import type { ShardContext } from '../context.js';
import { describeRun, type RunView } from '../messages/run-view.js';
import { ChangeBatchWriter, ChangeView, type RetainedChange } from './change-batch.js';
import { MOVE_RETAINED } from './misplaced.js';
import { RETAIN_BATCH, RETAIN_BATCH_DIRECTLY } from './outgoing-batches.js';
import { changesOfRecords } from './record-references.js';
import { RetainedGroup } from './retained-group.js';
import { serveRetainedPages } from './retained-pages.js';

/*
  The ways to the log group that keeps the retained message of a topic:

    retainFrom        the publish is logged. The change is in the outbox of the publish's entry, so both are committed or neither
    retainDirectly    the publish is not logged, or an operator deletes the message. The group is asked

  Both collect changes in batches (outgoing-batches.ts). A change travels alone if a full disk treats it differently from the others: a will may
  use the reserve, and an operator's deletion is refused.
*/

type PackedMessage = readonly [frame: Uint8Array, version: 4 | 5, receivedAtMs: number, expiresAtMs: number];
type PackedChange = readonly [topic: string, message: PackedMessage | null, orderUs: number, usesReserve: boolean, tenantNumber?: number];

interface DirectChange extends RetainedChange {
  /** On a full disk the change is made in memory alone. */
  readonly isBestEffort: boolean;
}

const RETAIN: OutboxKind<PackedChange> = { name: 'retain' };
const RETAIN_DIRECTLY: RequestKind<DirectChange, RetainStatus> = { name: 'retain', whenLeadEnds: 'ask-again', failsWhenDown: true };
/**
 * The ways of direct changes, for `WriteOrder`, count down from here, where no log group has its number. Each front has its own, because
 * its batch leaves at the end of the turn, behind later runs that another shard may retain first.
 */
const DIRECT = -1;

const AWAIT_WRITES: RequestKind<string, true> = { name: 'await-retained-writes', whenLeadEnds: 'ask-again', failsWhenDown: true };
const HAS_ROOM: RequestKind<readonly [topic: string, frameBytes: number], boolean> = {
  name: 'retained-room',
  whenLeadEnds: 'ask-again',
  failsWhenDown: true,
};
const view = new PublishView();

/** Loads the retained messages of the groups that this shard leads. @param targets lists the partitions of their stream. */
export function* loadRetained(context: ShardContext, targets: () => readonly LogTarget[]): Steps<Map<GroupId, RetainedGroup>> {
  const groups = context.leadership.addLasting((log) => new RetainedGroup(context, log, targets), 'on-disk');
  for (const group of groups.values()) yield* group.load();
  return new Map(groups);
}

/** Serves the retained messages. @param loaded the result of `loadRetained`. A group that loses a commit later is loaded again, in steps. */
export function startRetained(context: ShardContext, targets: () => readonly LogTarget[], loaded: Map<GroupId, RetainedGroup>): void {
  const { broker, journal, leadership, outbox, peers } = context;
  const beginLead = (log: GroupLog): RetainedGroup => {
    outbox.resolve(log, RETAIN_BATCH, (reference, target) => changesOfRecords(log, reference, target, targets()));
    // New subscribers have missed the publishes whose changes are still in the outbox.
    outbox.whenSettled(log, broker.retained.inFlight.beginInherited());
    const group = loaded.get(log.id) ?? new RetainedGroup(context, log, targets);
    if (loaded.delete(log.id)) return group;
    const reload = broker.retained.reload(log.id, group.load());
    stepInTurns(context, () => reload.next().done !== true);
    return group;
  };
  const groups = leadership.add(beginLead, 'on-disk');
  const groupOf = ({ id }: GroupLog): RetainedGroup => {
    const group = groups.get(id);
    assert(group !== undefined, 'retained messages are kept in groups on the disk');
    return group;
  };
  const takeLogged = (batch: Uint8Array, log: GroupLog, source: GroupId, usesReserve = false): boolean | 'soon' => {
    if (!mayAppend(journal, usesReserve)) return false;
    if (broker.retained.isReloading) return 'soon';
    groupOf(log).apply(batch, source, true);
    return true;
  };
  outbox.handle(RETAIN_BATCH, takeLogged);
  outbox.handle(RETAIN, ([topic, packed, orderUs, usesReserve, tenantNumber = 0], log, source) => {
    const message = packed === null ? null : unpackMessage(topic, packed);
    return takeLogged(batchOf(context, { topic, message, orderUs, tenantNumber }), log, source, usesReserve);
  });
  outbox.handle(MOVE_RETAINED, (records, log) => {
    if (!mayAppend(journal, false)) return false;
    return broker.retained.isReloading ? 'soon' : groupOf(log).misplaced.take(records);
  });
  const reply = <Answer>(call: Call<Answer>, answer: Answer, awaitsCommit: boolean): void => {
    const send = (): void => call.answer(answer);
    // After a lost commit the next leader gets the request again.
    if (awaitsCommit) leadership.whenCommitted(call.log, send, () => {});
    else send();
  };
  const serveWhenLoaded = <Request, Answer>(
    kind: RequestKind<Request, Answer>,
    take: (request: Request, call: Call<Answer>) => void,
  ): void =>
    peers.serve(kind, (request, call) => {
      if (broker.retained.isReady) take(request, call);
      // A further lost commit closes the call, and the request comes again.
      else broker.retained.whenLoaded(() => call.isOpen && take(request, call));
    });
  serveWhenLoaded(RETAIN_BATCH_DIRECTLY, (batch, call) => {
    const isStored = journal.state === 'writable';
    reply(call, groupOf(call.log).apply(batch, DIRECT - call.from, isStored), isStored);
  });
  serveWhenLoaded(RETAIN_DIRECTLY, (change, call) => {
    const isStored = journal.state === 'writable';
    if (isStored || change.isBestEffort) {
      const refusals = groupOf(call.log).apply(batchOf(context, change), DIRECT - call.from, isStored);
      const status = refusals.at(0)?.[1] ?? 'stored';
      reply(call, status, isStored && status === 'stored');
    } else call.answer('not-stored');
  });
  serveWhenLoaded(HAS_ROOM, ([topic, frameBytes], call) => call.answer(groupOf(call.log).hasRoomFor(topic, frameBytes)));
  peers.serve(AWAIT_WRITES, (filter, call) => broker.retained.inFlight.afterStored(filter, call.from, () => call.answer(true)));
  const onTick = (): void => {
    context.retainedBatches.onTick();
    if (!broker.retained.isReloading) for (const { misplaced } of groups.values()) misplaced.onTick();
  };
  context.extensions.push({ onTick, endTurn: () => context.retainedBatches.endTurn() });
  serveRetainedPages(context);
}

/** Calls `done` when the stores have the acknowledged messages of the matching topics, which any leader may still be collecting. */
export function afterCollected({ peers }: ShardContext, filter: string, done: () => void): void {
  askAllLeaders(peers, (leader, settle) => peers.ask(AWAIT_WRITES, leader, filter, settle), done);
}

/** Asks whether the limits allow a message of the topic, once the store has the earlier ones. `done` gets null if its lane is down. */
export function askRetainedRoom(context: ShardContext, topic: string, frameBytes: number, done: (hasRoom: boolean | null) => void): void {
  afterCollected(context, topic, () => context.peers.ask(HAS_ROOM, context.resolveRetained(topic).group, [topic, frameBytes], done));
}

/**
 * Makes the retained message from the last of some frames. An empty payload gives null, which deletes it (MQTT 5 §3.3.1.3).
 * @param copy a copy of that frame, if the caller has one.
 */
export function retainedOf(
  topic: string,
  { bytes, offset, length, count, version }: Pick<RunView, 'bytes' | 'offset' | 'length' | 'count' | 'version'>,
  nowMs: number,
  copy?: Uint8Array,
): StoredMessage | null {
  let last = offset;
  for (let i = 1; i < count; i += 1) last += frameLength(bytes, last);
  decodePublishProperties(bytes, last, offset + length - last, version, view);
  if (view.payloadLength === 0) return null;
  const frame = copy ?? new Uint8Array(bytes.subarray(last, offset + length));
  return { topic, frame, version, receivedAtMs: nowMs, expiresAtMs: describeRun(frame, 1, version, nowMs).expiresAtMs };
}

/**
 * Writes the change into the open entry of `source`.
 * @param done is called when the store has the change. It is called earlier if the store's disk is full, or the lead of `source` ends.
 * @param usesReserve see `mayAppend`.
 */
export function retainFrom(context: ShardContext, source: GroupLog, change: RetainedChange, done: () => void, usesReserve = false): void {
  const { retainedBatches, nowMs } = context;
  const tenantNumber = context.tenants.numberToStore(tenantOf(change.topic));
  const borrowed = new ChangeView().set({ ...change, tenantNumber });
  const target = retainedBatches.targetOf(borrowed);
  if (!usesReserve) {
    retainedBatches.addLogged(source, target, borrowed, nowMs).awaitLast(() => done());
    return;
  }
  const { topic, message, orderUs } = change;
  const end = context.broker.retained.inFlight.begin(topic);
  const packed: PackedMessage | null = message && [message.frame, message.version, message.receivedAtMs, message.expiresAtMs];
  context.outbox.send(source, target.group, RETAIN, [topic, packed, orderUs, usesReserve, tenantNumber], () => {
    end();
    done();
  });
}

/** Asks the group to make the change. `done` is called when it is committed or refused. */
export function retainDirectly(context: ShardContext, given: DirectChange, done: (status: RetainStatus) => void): void {
  if (context.unavailable !== null) {
    done('not-stored');
    return;
  }
  const { retainedBatches, nowMs } = context;
  const change = { ...given, tenantNumber: context.tenants.numberToStore(tenantOf(given.topic)) };
  if (change.isBestEffort) {
    retainedBatches.addDirect(new ChangeView().set(change), nowMs).awaitLast(done);
    return;
  }
  const { group } = context.resolveRetained(change.topic);
  retainedBatches.sendDirect(group);
  const end = context.broker.retained.inFlight.begin(change.topic);
  context.peers.ask(RETAIN_DIRECTLY, group, change, (status) => {
    end();
    done(status ?? 'not-stored');
  });
}

/** Turns a change that has travelled alone into a batch. */
function batchOf({ retainedBatches }: ShardContext, change: RetainedChange): Uint8Array {
  const borrowed = new ChangeView().set(change);
  const batch = new ChangeBatchWriter();
  batch.add(borrowed, retainedBatches.targetOf(borrowed).partition);
  return batch.bytes;
}

function unpackMessage(topic: string, [frame, version, receivedAtMs, expiresAtMs]: PackedMessage): StoredMessage {
  return { topic, frame, version, receivedAtMs, expiresAtMs };
}
