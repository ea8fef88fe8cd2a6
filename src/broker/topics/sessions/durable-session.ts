import type { QueueLimits } from '../../../auth/ports.js';
import type { GroupId, Sequence } from '../../../journal/ports.js';
import type { GroupPositions } from '../../core/model.js';
import { Cursors } from '../cursors/cursors.js';
import { type PushGap, startOfGaps } from '../cursors/push-gap.js';
import type { Backlog, QueueRoom } from '../cursors/queue-room.js';
import type { OpenPull } from '../cursors/requests.js';
import type { LogPlaces } from '../messages/stored-run.js';
import type { FilterPositions } from '../ports.js';
import type { SentRetained } from '../retained/sent-retained.js';

/** A message that no log on the disk has, as it was sent. */
export interface MessageCopy {
  readonly frame: Uint8Array;
  readonly version: 4 | 5;
  readonly expiresAtMs: number;
  readonly retain: 0 | 1;
  readonly identifiers: Uint8Array | null;
}

/** A retained message that is read from its store again. */
export interface RetainedReference {
  readonly topic: string;
  readonly fingerprint: number;
  readonly identifiers: Uint8Array | null;
}

/** A delivery in flight, as the progress row stores it. Before format 15 these were only QoS 2 deliveries from a log. */
export interface RestoredFlight {
  readonly packetId: number;
  readonly state: number;
  /** NOT_LOGGED if no log on the disk has the message. */
  readonly group: GroupId;
  readonly sequence: Sequence;
  /** The shared subscription that it came by; not there if it was the session's own. */
  readonly shared?: string;
  /** Present if the record is sent in copies (send-copies.ts), unless this one has had its PUBREC. Since format 22. */
  readonly copy?: Pick<MessageCopy, 'retain' | 'identifiers'>;
  /** Present with NOT_LOGGED. It is null after PUBREC, or if the row had no room for the message. */
  readonly message?: MessageCopy | RetainedReference | null;
}

export const UNPLACED = -1;

/** A map that may be `EMPTY`, so that only `DurableSession` adds to it. */
type SparseMap<Value> = ReadonlyMap<number, Value> & Pick<Map<number, Value>, 'delete'>;

/** An empty Map takes almost 200 bytes, and most maps of most sessions are empty. They share this one. */
const EMPTY: SparseMap<never> = new Map<number, never>();

/** The last gap of sessions that no shard holds. No gap is ever added behind it. */
const NO_GAPS = startOfGaps();

/** Sets a key. @returns the map, or a new one in place of `EMPTY`. */
function withEntry<Value>(map: SparseMap<Value>, key: number, value: Value): SparseMap<Value> {
  return (map === EMPTY ? new Map<number, Value>() : (map as Map<number, Value>)).set(key, value);
}

/** What a session keeps in the journal: its record, its subscriptions, and how far it is in each group. */
export class DurableSession {
  /** Random, for good: names the session to the owners of logs. */
  readonly uid: number;
  readonly #cursors = new Cursors();
  #isLive = false;
  #lastGap: PushGap = NO_GAPS;
  readonly #filters = new Map<string, SparseMap<Sequence>>();
  /** The filters that may have first sequences, so that a step need not look at the others. Null if there are none. */
  #late: Set<string> | null = null;
  /** The filters whose start positions are not known yet, or null if there are none. No waiting message belongs to them. */
  #opening: Set<string> | null = null;
  /** How often filters have left `opening`. A pull that was asked before does not cover them. */
  openedCount = 0;
  /**
   * When the newest leader began that the session has had positions from. A group in memory that began later has only records that the
   * session has not seen, so the session reads it from its first record. In an older one that would repeat messages.
   */
  newestLeadMs = 0;
  /**
   * The session has a cursor in every group that may have records for it, as of this revision of the streams. It is infinite before the
   * first answer of its home, and UNPLACED if a group has not answered. Only a placed session may sleep.
   */
  placedRevision: number = Number.POSITIVE_INFINITY;
  /** The monotonic time before which it does not fall asleep, because an operator has asked for it or it has a new filter. */
  awakeUntilMs = 0;
  /** The number of unanswered requests for positions. */
  following = 0;
  /** Once `following` is 0, the log groups have committed the watches of all its filters. Its rows do not say that. */
  hasCommittedWatches = true;
  /** False if it is certain that no log group has a QoS 2 packet identifier of the session. Its rows do not say that. */
  mayHaveReceived = true;
  /** Those of `filters` whose subscriptions have QoS 0 by now (cursors/downgraded.ts); null: none. */
  downgraded: Set<string> | null = null;
  /** The session may have pulled the gathered runs up to this serial (gather/ports.ts). */
  pulledUpToSerial = 0;
  /** Filters of a session that has just moved here, until their logs are asked: it may be taken further before that. */
  coming: readonly (readonly [filter: string, since: readonly (readonly [GroupId, Sequence])[]])[] = [];
  /** The groups that have been asked, and have not answered yet. */
  pulls: SparseMap<OpenPull> = EMPTY;
  /** What the owners have told of what waits, and who still has to; null if nobody was asked. */
  backlog: Backlog | null = null;
  /** What the limits of the queue leave of what waited; null: all of it. */
  room: QueueRoom | null = null;
  /** When its client last left, in milliseconds since the epoch; 0 if that is unknown. */
  leftAtMs = 0;
  /** Like `leftAtMs`, for operators. After a crash that is the time of the restart, and this is about the time of the crash. */
  lastSeenMs = 0;
  /** The limits of a bridge, which its row must keep while it is offline. Null for other sessions. */
  queueLimits: QueueLimits | null = null;
  /** Rows that the next turn writes. At first both: a session without its progress would begin anew. */
  isRecordDirty = true;
  isProgressDirty = true;
  /** Its home may not know which filters are kept for it. */
  areFiltersDirty = true;
  /** The stored progress lists deliveries in flight. */
  hasStoredFlights = false;
  /** Packet ids of QoS 2 deliveries and of what came behind them, and of PUBRELs, whose rows are not durable yet. */
  heldPublishes: number[] = [];
  heldReleases: number[] = [];
  /** Commits under way that have such rows. */
  heldCommits = 0;
  /** Of an earlier process; their messages are fetched at the first reconnect. */
  restored: { readonly flights: readonly RestoredFlight[]; readonly nextPacketId: number } | null = null;
  /** The stored row has copies, or deliveries without a place in a log. Their acknowledgements change it even if they move no cursor. */
  hasFlightsBesideCursors = false;
  /** Null unless retained messages have been sent for an unfinished subscription. */
  sentRetained: SentRetained | null = null;
  /** The groups that have the client's QoS 2 publishes by packet id, until PUBREL. One that is not here may be anywhere. */
  receivedGroups: SparseMap<GroupId> = EMPTY;
  /** The packet ids of this connection's PUBRELs that wait for a lane that is down. */
  postponedReleases: Set<number> | null = null;
  /** Messages that went by while nobody could keep them: retention, or the limits of the queue. */
  gap = 0;
  /** About how much the logs have for it while it is not live, and when the oldest of that came: as of the last survey (cursors/survey.ts). */
  waitingInLogs = 0;
  oldestInLogsMs = 0;

  constructor(uid: number) {
    this.uid = uid;
  }

  get cursors(): Cursors {
    if (this.#lastGap.next !== null) this.#applyGaps();
    return this.#cursors;
  }

  /** The filters that are indexed. Each has its first sequence in the groups where the session has not reached it yet. */
  get filters(): ReadonlyMap<string, SparseMap<Sequence>> {
    if (this.#lastGap.next !== null) this.#applyGaps();
    return this.#filters;
  }

  /** Whether the session has caught up in every group, so that new records go straight to it. Otherwise they are merged (merge.ts). */
  get isLive(): boolean {
    if (this.#lastGap.next !== null) this.#applyGaps();
    return this.#isLive;
  }

  /**
   * The session has caught up in every group, so the limits of its queue no longer select among the waiting messages.
   * @param serial that of the last run which its shard has gathered.
   */
  becomeLive(serial = 0): void {
    this.pulledUpToSerial = serial;
    this.#isLive = true;
    this.room = null;
  }

  /** Some group has records that the session must pull. */
  becomeBehind(): void {
    this.#isLive = false;
  }

  noteRecord(): void {
    this.isRecordDirty = true;
  }

  noteFilters(): void {
    this.areFiltersDirty = true;
  }

  noteProgress(): void {
    this.isProgressDirty = true;
  }

  noteGap(messages: number): void {
    this.gap += messages;
  }

  noteSurvey(waiting: number, oldestMs: number): void {
    this.waitingInLogs = waiting;
    this.oldestInLogsMs = oldestMs;
  }

  /** @param backlog null ends the count. */
  useBacklog(backlog: Backlog | null): void {
    this.backlog = backlog;
  }

  limitTo(room: QueueRoom): void {
    this.room = room;
  }

  /** The deliveries of the earlier process are in `Session.outbound` now. */
  forgetRestored(): void {
    this.restored = null;
  }

  takeComing(): DurableSession['coming'] {
    const { coming } = this;
    this.coming = [];
    return coming;
  }

  postponeRelease(packetId: number): void {
    this.postponedReleases ??= new Set();
    this.postponedReleases.add(packetId);
  }

  takePostponedReleases(): ReadonlySet<number> | null {
    const packetIds = this.postponedReleases;
    this.postponedReleases = null;
    return packetIds;
  }

  /** Packets wait for a commit, and so does all that follows them, until `endHeldCommit`. */
  beginHeldCommit(): void {
    this.heldCommits += 1;
  }

  endHeldCommit(): void {
    this.heldCommits -= 1;
  }

  /** Forgets the held packet ids, which the caller sends or which are sent again at the next connection. */
  clearHeld(): void {
    this.heldPublishes = [];
    this.heldReleases = [];
  }

  /** A session that is live stays so until a push finds it offline, so that a quick return need not ask any log group. */
  onClientLeft(nowMs: number): void {
    this.leftAtMs = nowMs;
    this.lastSeenMs = nowMs;
    if (!this.isLive) this.goBehind();
    this.clearHeld();
    this.postponedReleases = null;
  }

  /** A shard holds the session from now on, and the gaps after this one concern it. Later calls change nothing. */
  followGaps(last: PushGap): void {
    if (this.#lastGap === NO_GAPS) this.#lastGap = last;
  }

  #applyGaps(): void {
    for (let gap = this.#lastGap.next; gap !== null; gap = gap.next) {
      this.#lastGap = gap;
      for (const group of gap.groups) {
        const cursor = this.#cursors.get(group);
        if (cursor === undefined) continue;
        this.#isLive = false;
        cursor.isLive = false;
        if (gap.restarted.includes(group)) this.forgetGroup(group);
      }
    }
  }

  /** Something waits for its row: what follows waits with it, or it would overtake. */
  get isHolding(): boolean {
    return this.heldPublishes.length > 0 || this.heldCommits > 0;
  }

  /** @param isRepeated its topic may have had another log the first time. */
  noteReceived(packetId: number, group: GroupId, isRepeated: boolean): void {
    this.mayHaveReceived = true;
    if (isRepeated) this.receivedGroups.delete(packetId);
    else this.receivedGroups = withEntry(this.receivedGroups, packetId, group);
  }

  beginPull(group: GroupId, open: OpenPull): void {
    this.pulls = withEntry(this.pulls, group, open);
  }

  /** @returns false if the group's answer to this request is no longer awaited. */
  endPull(group: GroupId, open: OpenPull): boolean {
    if (this.pulls.get(group) !== open) return false;
    if (this.pulls.size === 1) this.pulls = EMPTY;
    else this.pulls.delete(group);
    return true;
  }

  endAllPulls(): void {
    this.pulls = EMPTY;
  }

  beginOpening(filter: string): void {
    this.#opening ??= new Set();
    this.#opening.add(filter);
  }

  endOpening(filter: string): void {
    this.#opening?.delete(filter);
    if (this.#opening?.size === 0) this.#opening = null;
  }

  /** Adds a filter that the session had on another front or in another process. */
  restoreFilter(filter: string, since: GroupPositions): void {
    if (since.length === 0) this.#filters.set(filter, EMPTY);
    else this.addFilter(filter, new Map(since));
  }

  /** @param since may be written until `releaseSince`. */
  addFilter(filter: string, since: SparseMap<Sequence>): void {
    this.#filters.set(filter, since);
    this.#late ??= new Set();
    this.#late.add(filter);
  }

  removeFilter(filter: string): boolean {
    this.#removeLate(filter);
    return this.#filters.delete(filter);
  }

  removeAllFilters(): void {
    this.#late = null;
    this.#filters.clear();
  }

  #removeLate(filter: string): void {
    if (this.#late?.delete(filter) === true && this.#late.size === 0) this.#late = null;
  }

  /** The number of filters that count only from a later sequence in some group. */
  get lateCount(): number {
    return this.#late?.size ?? 0;
  }

  #sinceOf(filter: string): SparseMap<Sequence> {
    return this.filters.get(filter) ?? EMPTY;
  }

  /** Frees the filter's map if it is empty, as it is for the first filters of a session. Nobody may write into it afterwards. */
  releaseSince(filter: string, since: SparseMap<Sequence>): void {
    if (since.size > 0 || this.filters.get(filter) !== since) return;
    this.#filters.set(filter, EMPTY);
    this.#removeLate(filter);
  }

  /** Notes where a filter begins in a group, unless the session has given the filter up. */
  setSince(filter: string, group: GroupId, first: Sequence): void {
    const since = this.filters.get(filter);
    if (since !== undefined) this.addFilter(filter, withEntry(since, group, first));
  }

  /** Sequences of the group begin anew. */
  forgetGroup(group: GroupId): void {
    this.#cursors.delete(group);
    for (const filter of this.#late ?? []) this.#filters.get(filter)?.delete(group);
  }

  forgetSentRetained(): void {
    if (this.sentRetained !== null) this.isProgressDirty = true;
    this.sentRetained = null;
  }

  downgrade(filter: string): void {
    this.downgraded ??= new Set();
    this.downgraded.add(filter);
  }

  forgetDowngraded(): void {
    this.downgraded = null;
  }

  /** What the owners of logs have to know of its filters. */
  positions(): FilterPositions {
    const positions: (readonly [string, readonly (readonly [GroupId, Sequence])[]])[] = [];
    for (const [filter, since] of this.filters) if (this.#opening?.has(filter) !== true) positions.push([filter, [...since]]);
    return positions;
  }

  /** Those of `positions` that have first sequences. */
  latePositions(): FilterPositions {
    const filters = [...(this.#late ?? [])].filter((filter) => this.#opening?.has(filter) !== true && this.#sinceOf(filter).size > 0);
    return filters.map((filter) => [filter, [...this.#sinceOf(filter)]]);
  }

  /** Whether a filter is indexed, has its positions, and has not been downgraded. */
  isFollowing(filter: string): boolean {
    return this.filters.has(filter) && this.#opening?.has(filter) !== true && this.downgraded?.has(filter) !== true;
  }

  /** Whether a message of the log is for this filter, and not older than it. */
  isSince(filter: string, group: GroupId, sequence: Sequence): boolean {
    return this.#opening?.has(filter) !== true && (this.filters.get(filter)?.get(group) ?? 0) <= sequence;
  }

  /** What no filter will be asked for again is no position to remember. */
  forgetSince(): void {
    for (const filter of this.#late ?? []) {
      const since = this.#sinceOf(filter);
      for (const [group, first] of since) if (first <= (this.cursors.floorOf(group) ?? 0)) since.delete(group);
      // The answer to an open request for positions is written into the map that the filter had when it was sent.
      if (this.following === 0) this.releaseSince(filter, since);
    }
  }

  /** From where on all filters of the session count in a group: 0 if they have since its cursor began. */
  latestSince(group: GroupId): Sequence {
    if (this.#opening !== null) return Number.POSITIVE_INFINITY;
    let latest = 0;
    for (const filter of this.#late ?? []) latest = Math.max(latest, this.#sinceOf(filter).get(group) ?? 0);
    return latest;
  }

  /** Nothing is pushed any more, and what was read and not taken is read again. */
  goBehind(): void {
    this.#isLive = false;
    this.room = null;
    this.cursors.goBehind();
  }

  settle(group: GroupId, sequence: Sequence): void {
    this.cursors.get(group)?.settle(sequence);
    this.isProgressDirty = true;
  }

  /** Messages of a queue that were taken and are not sent: the log has them. */
  giveBack({ group, sequences }: LogPlaces, from: number): void {
    const cursor = this.cursors.get(group);
    if (cursor === undefined) return;
    this.#isLive = false;
    for (let i = sequences.length - 1; i >= from; i -= 1) cursor.giveBack(sequences[i]);
  }
}
