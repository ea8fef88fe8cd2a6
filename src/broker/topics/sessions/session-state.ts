import { pack, Unpackr } from 'msgpackr';
import { rolesField } from '../../../base/client-roles.js';
import type { GroupId, Sequence } from '../../../journal/ports.js';
import { frameLength } from '../../../wire/frame/frame.js';
import type { SubscribeRequest } from '../../core/model.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import type { SettledStretch } from '../cursors/taken-sequences.js';
import type { PackedWoken } from '../homes/requests.js';
import { keptBytesMaxOf } from '../limits.js';
import { MessageQueue, type QueueEntry } from '../messages/message-queue.js';
import type { Delivery } from '../messages/stored-run.js';
import { resumeRetained } from '../retained/retained-replay.js';
import type { RetainedReplay } from '../retained/retained-rest.js';
import { SentRetained } from '../retained/sent-retained.js';
import { handedOver, isShared } from '../shared/places.js';
import type { Arrival } from './arrival.js';
import { DurableSession } from './durable-session.js';
import { flightsByReference } from './large-moves.js';
import { type InFlight, Outbound } from './outbound.js';
import { countersOf, restoreCounters, type StoredCounters } from './stored-counters.js';

/** A session on its way to another front. It crosses between nodes, but is never stored. Frames stay binary. */
interface MovedState {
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
  /** A node of 0.11 leaves them out. */
  readonly counters?: StoredCounters;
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
  readonly lastSeenMs?: number;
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
  const state: MovedState = {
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
    retained: session.retainedDelivery?.unread ?? [],
    unfinishedRetained: session.retainedDelivery === null ? null : [...session.retainedDelivery.unfinished],
    received: session.received?.toArray() ?? [],
    durable: session.durable === null ? null : encodeDurable(session.durable, referred),
    shares: session.shares?.keys ?? [],
    counters: countersOf(session),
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
    cursors: durable.cursors.views().map((cursor) => {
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
    lastSeenMs: durable.lastSeenMs,
    sentRetained: durable.sentRetained && [durable.sentRetained.entries(true), durable.sentRetained.skips],
  };
}

function decodeDurable(state: DurableState): DurableSession {
  const durable = new DurableSession(state.uid);
  for (const [group, next, taken, stretches] of state.cursors) {
    const cursor = durable.cursors.at(group, next);
    for (const [sequence, isSettled] of taken) cursor.takeAhead(sequence, isSettled);
    cursor.restoreStretches(stretches);
  }
  durable.coming = state.since;
  durable.hasCommittedWatches = false;
  durable.leftAtMs = state.leftAtMs ?? 0;
  durable.lastSeenMs = state.lastSeenMs ?? durable.leftAtMs;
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

/** A grant has the memory of the earlier holder, or the rows of a session that has slept. */
export function unpackGranted(bytes: Uint8Array): MovedState | PackedWoken {
  return UNPACKR.unpack(bytes) as MovedState | PackedWoken; // Another thread of the broker has written them.
}

export function decodeMoved(context: ShardContext, key: string, state: MovedState): Arrival {
  const session = context.makeSession(key, state.protocol);
  // The holders of a run were counted in the budget of the other shard.
  for (const { delivery } of state.queue) delivery.run.holders = 0;
  const { owner, isOwnerStored = false, isSuperuser, roles: sourceRoles } = state;
  session.takeOwner({ owner, isOwnerStored, isSuperuser, sourceRoles });
  session.claimedAtMs = state.claimedAtMs;
  session.expirySeconds = state.expirySeconds;
  if (state.durable !== null) session.durable = decodeDurable(state.durable);
  if (state.counters !== undefined) restoreCounters(session, state.counters);
  if (state.shares.length > 0) session.openShares(context.shared.doneLines).restore(state.shares);
  if (state.inFlight.length > 0 || state.nextPacketId !== 1) {
    const outbound = new Outbound(context.limits.inflightMax, true, keptBytesMaxOf(context.limits));
    session.useOutbound(outbound);
    outbound.restore(state.nextPacketId, state.inFlight.map(asOwn));
  }
  if (state.queue.length > 0) {
    session.queue = new MessageQueue(context.limits.queueMessagesMax, context.limits.queueBytesMax);
    for (const { delivery, frame, offset, remaining } of state.queue) session.queue.append(delivery, offset, remaining, frame);
  }
  if (state.unfinishedRetained !== null) {
    const deliveries = [...state.inFlight, ...state.queue].flatMap(({ delivery }) => delivery ?? []);
    resumeRetained(context, session, state.unfinishedRetained, state.retained, deliveries);
  }
  if (state.received.length > 0) {
    const received = session.openReceived();
    for (const packetId of state.received) received.add(packetId);
  }
  return { session, subscriptions: state.subscriptions, hasSlept: false };
}
