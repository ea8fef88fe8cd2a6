import { assert } from '../../base/assert.js';
import type { GroupId, GroupLog } from '../../journal/ports.js';
import { frameLength } from '../../wire/frame/frame.js';
import { decodePublishProperties, PublishView } from '../../wire/frame/frame-view.js';
import type { ShardContext } from '../context.js';
import { describeRun, type RunView } from '../messages/run-view.js';
import type { LogTarget, RetainedPlace, RetainStatus, StoredMessage } from '../model.js';
import type { OutboxKind } from '../outbox/ports.js';
import type { RequestKind } from '../peers/ports.js';
import { mayAppend } from '../publish/source-group.js';
import { type RetainedChange, RetainedGroup } from './retained-group.js';
import type { RetainedPage } from './retained-messages.js';

/*
  The ways to the log group that keeps the retained message of a topic:

    retainFrom        the publish is logged. The change is in the outbox of the publish's entry, so both are committed or neither
    retainDirectly    the publish is not logged, or an operator deletes the message. The group is asked
*/

type PackedMessage = readonly [frame: Uint8Array, version: 4 | 5, receivedAtMs: number, expiresAtMs: number];
type PackedChange = readonly [topic: string, message: PackedMessage | null, orderUs: number, usesReserve: boolean];

interface DirectChange extends RetainedChange {
  /** On a full disk the change is made in memory alone. */
  readonly isBestEffort: boolean;
}

const RETAIN: OutboxKind<PackedChange> = { name: 'retain' };
const RETAIN_DIRECTLY: RequestKind<DirectChange, RetainStatus> = { name: 'retain', whenLeadEnds: 'ask-again' };
const READ_PAGE: RequestKind<{ readonly filter: string; readonly place: RetainedPlace }, RetainedPage> = {
  name: 'retained-page',
  whenLeadEnds: 'ask-again',
};
/** The way of direct changes, for `WriteOrder`. No group has this number. In a cluster, each front has a way of its own below it. */
const DIRECT = -1;

const view = new PublishView();

/** Loads the retained messages of the groups that this shard leads, and serves them. @param targets lists the partitions of their stream. */
export function startRetained(context: ShardContext, targets: () => readonly LogTarget[]): void {
  const { broker, journal, leadership, outbox, peers } = context;
  const beginLead = (log: GroupLog): RetainedGroup => {
    // New subscribers have missed the publishes whose changes are still in the outbox.
    outbox.whenSettled(log, broker.retained.inFlight.begin(null));
    return new RetainedGroup(context, log, targets());
  };
  const groups = leadership.add(beginLead, 'on-disk');
  const groupOf = ({ id }: GroupLog): RetainedGroup => {
    const group = groups.get(id);
    assert(group !== undefined, 'retained messages are kept in groups on the disk');
    return group;
  };
  outbox.handle(RETAIN, ([topic, packed, orderUs, usesReserve], log, source) => {
    if (!mayAppend(journal, usesReserve)) return false;
    groupOf(log).apply({ topic, message: packed === null ? null : unpackMessage(topic, packed), orderUs }, source, true);
    return true;
  });
  peers.serve(RETAIN_DIRECTLY, (change, call) => {
    const isStored = journal.state === 'writable';
    const status =
      isStored || change.isBestEffort
        ? groupOf(call.log).apply(change, peers.isClustered ? DIRECT - call.from : DIRECT, isStored)
        : 'not-stored';
    if (status !== 'stored' || !isStored) call.answer(status);
    else
      leadership.whenCommitted(
        call.log,
        () => call.answer(status),
        () => {}, // The next leader gets the request again.
      );
  });
  peers.serve(READ_PAGE, ({ filter, place }, call) => call.answer(broker.retained.page(filter, place)));
}

/** Makes the retained message from the last of some frames. An empty payload gives null, which deletes it (MQTT 5 §3.3.1.3). */
export function retainedOf(
  topic: string,
  { bytes, offset, length, count, version }: Pick<RunView, 'bytes' | 'offset' | 'length' | 'count' | 'version'>,
  nowMs: number,
): StoredMessage | null {
  let last = offset;
  for (let i = 1; i < count; i += 1) last += frameLength(bytes, last);
  decodePublishProperties(bytes, last, offset + length - last, version, view);
  if (view.payloadLength === 0) return null;
  const frame = new Uint8Array(bytes.subarray(last, offset + length));
  return { topic, frame, version, receivedAtMs: nowMs, expiresAtMs: describeRun(frame, 1, version, nowMs).expiresAtMs };
}

/** Whether a publish that `source` logs can be retained soon. If not, the publish is refused. */
export function mayRetainFrom(context: ShardContext, source: GroupLog, topic: string): boolean {
  const { outbox } = context;
  return outbox.hasRoom(source) && !outbox.isStalled(source, retainedGroupOf(context, topic));
}

/**
 * Writes the change into the open entry of `source`.
 * @param done is called when the store has the change. It is called earlier if the store's disk is full, or the lead of `source` ends.
 * @param usesReserve see `mayAppend`.
 */
export function retainFrom(context: ShardContext, source: GroupLog, change: RetainedChange, done: () => void, usesReserve = false): void {
  const { topic, message, orderUs } = change;
  const end = context.broker.retained.inFlight.begin(topic);
  const packed: PackedMessage | null = message && [message.frame, message.version, message.receivedAtMs, message.expiresAtMs];
  context.outbox.send(source, retainedGroupOf(context, topic), RETAIN, [topic, packed, orderUs, usesReserve], () => {
    end();
    done();
  });
}

/** Asks the group to make the change. `done` is called when it is committed or refused. */
export function retainDirectly(context: ShardContext, change: DirectChange, done: (status: RetainStatus) => void): void {
  if (context.unavailable !== null) {
    done('not-stored');
    return;
  }
  const end = context.broker.retained.inFlight.begin(change.topic);
  context.peers.ask(RETAIN_DIRECTLY, retainedGroupOf(context, change.topic), change, (status) => {
    end();
    done(status ?? 'not-stored');
  });
}

/** Reads a further page of retained messages, wherever its group is led. `done` may be called within. */
export function readRetainedPage(context: ShardContext, filter: string, place: RetainedPlace, done: (page: RetainedPage) => void): void {
  context.peers.ask(READ_PAGE, place.group, { filter, place }, (page) => done(page ?? { messages: [], next: place }));
}

function retainedGroupOf(context: ShardContext, topic: string): GroupId {
  return context.resolveRetained(topic).group;
}

function unpackMessage(topic: string, [frame, version, receivedAtMs, expiresAtMs]: PackedMessage): StoredMessage {
  return { topic, frame, version, receivedAtMs, expiresAtMs };
}
