import { pack, Unpackr } from 'msgpackr';
import { assert } from '../../../base/assert.js';
import { rolesField } from '../../../base/client-roles.js';
import type { GroupId, Sequence } from '../../../journal/ports.js';
import { frameLength } from '../../../wire/frame/frame.js';
import type { SubscribeRequest } from '../../core/model.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import type { SettledStretch } from '../cursors/taken-sequences.js';
import { noteRows } from '../cursors/turn.js';
import type { PackedWoken } from '../homes/requests.js';
import { keptBytesMaxOf } from '../limits.js';
import { MessageQueue, type QueueEntry } from '../messages/message-queue.js';
import type { Delivery } from '../messages/stored-run.js';
import { resumeRetained } from '../retained/retained-replay.js';
import type { RetainedReplay } from '../retained/retained-rest.js';
import { SentRetained } from '../retained/sent-retained.js';
import { joinShared } from '../shared/membership.js';
import { handedOver, isShared } from '../shared/places.js';
import { DurableSession } from './durable-session.js';
import { restoreExclusive } from './exclusive.js';
import { resumeFilters } from './follow.js';
import { sessionOfRows } from './from-rows.js';
import { flightsByReference } from './large-moves.js';
import { type InFlight, Outbound } from './outbound.js';
import { sessionRowOf } from './rows.js';

/*
  A session on its way to another shard of this node. Written and read by the same program, never stored; frames stay binary.
*/
interface SessionState {
  readonly protocol: string;
  readonly owner: string | null;
  readonly isOwnerStored?: boolean;
  readonly isSuperuser: boolean;
  /** See `Session.sourceRoles`. */
  readonly roles?: readonly string[];
  readonly claimedAtMs: number;
  readonly expirySeconds: number;
  readonly subscriptions: readonly SubscribeRequest[];
  readonly nextPacketId: number;
  readonly inFlight: readonly InFlight[];
  readonly queue: readonly QueueEntry[];
  /** Retained messages that are still to be asked for. */
  readonly retained: readonly RetainedReplay[];
  /** The filters of `RetainedDelivery.unfinished`; null if the client has all retained messages. */
  readonly unfinishedRetained: readonly string[] | null;
  readonly received: readonly number[];
  readonly durable: DurableState | null;
  /** Shared subscriptions that messages in flight are of, by number. */
  readonly shares: readonly (string | null)[];
}

interface DurableState {
  readonly uid: number;
  /** Group, next, and what is taken, settled or not; and stretches that are settled. */
  readonly cursors: readonly (readonly [GroupId, Sequence, readonly (readonly [Sequence, boolean])[], readonly SettledStretch[]])[];
  readonly since: readonly (readonly [string, readonly (readonly [GroupId, Sequence])[]])[];
  readonly restored: DurableSession['restored'];
  readonly receivedGroups: readonly (readonly [number, GroupId])[];
  readonly newestLeadMs: number;
  readonly mayHaveReceived?: boolean;
  readonly leftAtMs?: number;
  readonly sentRetained?: readonly [entries: readonly number[], skips: readonly number[]] | null;
}

/** Binary fields are copied, because a view of a few bytes would keep the large messages of the same state alive. */
const UNPACKR = new Unpackr({ useRecords: false, copyBuffers: true });

export function encodeSessionState(context: ShardContext, session: Session): Uint8Array {
  const referred = flightsByReference(context, session);
  const outbound = referred === null ? session.outbound : null;
  const inFlight = (outbound?.list(true) ?? []).map((flight) => {
    const { delivery, offset } = flight;
    return { ...flight, delivery: delivery === null ? null : alone(delivery, offset), offset: 0 };
  });
  const state: SessionState = {
    protocol: session.protocol.name,
    owner: session.owner,
    isOwnerStored: session.isOwnerStored,
    isSuperuser: session.isSuperuser,
    ...rolesField(session.sourceRoles),
    claimedAtMs: session.claimedAtMs,
    expirySeconds: session.expirySeconds,
    subscriptions: context.broker.subscriptionsOf(session),
    nextPacketId: outbound?.nextPacketId ?? 1,
    inFlight,
    queue: session.queue?.entries() ?? [],
    retained: session.retainedReplays ?? [],
    unfinishedRetained: session.retainedDelivery === null ? null : [...session.retainedDelivery.unfinished],
    received: session.received?.toArray() ?? [],
    durable: session.durable === null ? null : encodeDurable(session.durable, referred),
    shares: session.shares?.keys ?? [],
  };
  return pack(state);
}

/** One message of a run, which may be long, and whose other messages may be on their way too. The log's place of it goes along by itself. */
function alone(delivery: Delivery, offset: number): Delivery {
  const { version, receivedAtMs, expiresAtMs, expiryOffset, ...run } = delivery.run;
  const bytes = run.bytes.subarray(offset, offset + frameLength(run.bytes, offset));
  return { ...delivery, run: { bytes, count: 1, version, receivedAtMs, expiresAtMs, expiryOffset }, log: null };
}

function encodeDurable(durable: DurableSession, referred: DurableState['restored']): DurableState {
  return {
    uid: durable.uid,
    cursors: [...durable.cursors.values()].map((cursor) => {
      const taken: [Sequence, boolean][] = [];
      cursor.forEach((sequence, isSettled) => {
        taken.push([sequence, isSettled]);
      });
      return [cursor.group, cursor.next, taken, cursor.stretches] as const;
    }),
    since: [...durable.filters].map(([filter, since]): DurableState['since'][number] => [filter, [...since]]).concat(durable.coming),
    restored: referred ?? durable.restored,
    receivedGroups: [...durable.receivedGroups],
    newestLeadMs: durable.newestLeadMs,
    mayHaveReceived: durable.mayHaveReceived,
    leftAtMs: durable.leftAtMs,
    sentRetained: durable.sentRetained && [durable.sentRetained.entries(true), durable.sentRetained.skips],
  };
}

function decodeDurable(state: DurableState): DurableSession {
  const durable = new DurableSession(state.uid);
  for (const [group, next, taken, stretches] of state.cursors) {
    const cursor = durable.cursorAt(group, next);
    for (const [sequence, isSettled] of taken) cursor.takeAhead(sequence, isSettled);
    cursor.restoreStretches(stretches);
  }
  durable.coming = state.since;
  durable.leftAtMs = state.leftAtMs ?? 0;
  durable.restored = state.restored;
  durable.newestLeadMs = state.newestLeadMs;
  if (state.sentRetained) durable.sentRetained = new SentRetained(...state.sentRetained);
  for (const [packetId, group] of state.receivedGroups) durable.noteReceived(packetId, group, false);
  durable.mayHaveReceived = state.mayHaveReceived ?? true;
  return durable;
}

/** What came from a shared queue is the session's: the shard it was on tells the queue. */
function asOwn(entry: InFlight): InFlight {
  return isShared(entry.group) ? { ...entry, group: handedOver(entry.group) } : entry;
}

/** A session that came here, and the subscriptions it had: `restoreSubscriptions` gives them back. */
export interface MovedSession {
  readonly session: Session;
  readonly subscriptions: readonly SubscribeRequest[];
  /** It comes from its rows, so these need not be written before it changes. */
  readonly hasSlept: boolean;
}

export function decodeSessionState(context: ShardContext, clientId: string, bytes: Uint8Array): MovedSession {
  const state = UNPACKR.unpack(bytes) as SessionState | PackedWoken; // Another thread of the broker has written them.
  if (!('protocol' in state)) return decodeWoken(context, clientId, state);
  const session = context.makeSession(clientId, state.protocol);
  // The holders of a run were counted in the budget of the other shard.
  for (const { delivery } of state.queue) delivery.run.holders = 0;
  session.owner = state.owner;
  session.isOwnerStored = state.isOwnerStored === true;
  session.isSuperuser = state.isSuperuser;
  session.sourceRoles = state.roles;
  session.claimedAtMs = state.claimedAtMs;
  session.expirySeconds = state.expirySeconds;
  if (state.durable !== null) session.durable = decodeDurable(state.durable);
  if (state.shares.length > 0) session.openShares(context.doneLines).restore(state.shares);
  if (state.inFlight.length > 0 || state.nextPacketId !== 1) {
    const outbound = new Outbound(context.limits.inflightMax, true, keptBytesMaxOf(context.limits));
    session.useOutbound(outbound);
    outbound.restore(state.nextPacketId, state.inFlight.map(asOwn));
  }
  if (state.queue.length > 0) {
    session.queue = new MessageQueue(context.limits.queueMessagesMax, context.limits.queueBytesMax);
    for (const { delivery, frame, offset, remaining } of state.queue) session.queue.append(delivery, offset, remaining, frame);
  }
  if (state.retained.length > 0) session.retainedReplays = [...state.retained];
  if (state.unfinishedRetained !== null) {
    const deliveries = [...state.inFlight, ...state.queue].flatMap(({ delivery }) => delivery ?? []);
    resumeRetained(context, session, state.unfinishedRetained, deliveries);
  }
  if (state.received.length > 0) {
    const received = session.openReceived();
    for (const packetId of state.received) received.add(packetId);
  }
  return { session, subscriptions: state.subscriptions, hasSlept: false };
}

function decodeWoken(context: ShardContext, key: string, [stored, progress, placedRevision]: PackedWoken): MovedSession {
  const row = sessionRowOf(stored);
  assert(row !== null, 'the home has read the row');
  const session = sessionOfRows(context, key, row, progress);
  if (session.durable !== null) session.durable.placedRevision = placedRevision ?? Number.POSITIVE_INFINITY;
  // A connection that attaches cancels these.
  session.endsAtMs = row.endsAtMs;
  session.pendingWill = row.will;
  session.pendingWillAtMs = row.willAtMs;
  return { session, subscriptions: row.subscriptions, hasSlept: true };
}

/**
 * Subscribes for a session that moved here; its retained messages were sent long ago. `done` when every shard routes to it. Not called if it
 * was taken further meanwhile, or has ended.
 */
export function restoreSubscriptions(context: ShardContext, { session, subscriptions, hasSlept }: MovedSession, done: () => void): void {
  const requests = subscriptions.map(({ filter, options }) => ({ filter, options: { ...options, retainHandling: 2 as const } }));
  restoreExclusive(context, session, requests);
  if (!hasSlept) noteRows(context, session);
  arrive(context, session, requests, done);
}

/** Gives a session that is new on this front its subscriptions, its queues and the positions of the filters in `coming`. */
export function arrive(context: ShardContext, session: Session, requests: readonly SubscribeRequest[], done: () => void): void {
  const { durable } = session;
  const waiting: (() => void)[] = [];
  session.whenArrived = waiting;
  let open = 3;
  const settle = (): void => {
    open -= 1;
    if (open > 0) return;
    session.whenArrived = null;
    if (!session.hasEnded) done();
    for (const goOn of waiting) goOn();
  };
  context.broker.subscribe(session, requests, settle);
  joinShared(context, session, requests, settle);
  if (durable === null) settle();
  else {
    const { coming } = durable;
    durable.coming = [];
    resumeFilters(context, session, durable, coming, settle);
  }
}
