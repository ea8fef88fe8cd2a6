import { askAll } from '../../../base/ask-all.js';
import { eachInSteps, runTask, type Task } from '../../../base/task.js';
import type { GroupClaims } from '../../../journal/index-readers.js';
import type { GroupId, GroupLog } from '../../../journal/ports.js';
import type { RequestKind } from '../../core/peers/ports.js';
import type { ShardContext } from '../context.js';
import { matchesAtMost } from '../cursors/filter-overlap.js';
import { COUNT_WAITING } from '../cursors/requests.js';
import { firstIn } from '../cursors/serve-pull.js';
import { indexesOf, isBucket } from '../filters/filter-indexes.js';
import { Claims, type Stake, stakeIn } from './claims.js';
import { LIST_READERS, type StoredReader } from './requests.js';

/** A backlog up to this length on one shard is kept without weighing it, and comes first in the budget. */
const SMALL_BACKLOG_MAX = 256;
/** The size of a long backlog is an estimate, so this multiple of the session's limits is kept. The exact limits apply when it returns. */
const LIMIT_MARGIN = 1.25;
/** What is kept of a backlog that overflows and drops its oldest records. Each copy may soon be displaced, so more would only load the disk. */
const OVERFLOWING_BYTES_MAX = 16 * 2 ** 20;
/** A leader that is silent for this long must not hold up retention. */
const SILENCE_MS_MAX = 10_000;
const READERS_STEP = 64;

/** One survey of all persistent sessions and of this shard's shared queues, which finds their claims on the groups of this shard. */
export class ReaderSurvey {
  readonly #context: ShardContext;
  readonly #logs: readonly GroupLog[];
  readonly #claims: Claims;
  readonly #listing: number;
  /** Null once the survey has ended. */
  #done: ((claims: ReadonlyMap<GroupId, GroupClaims>) => void) | null;
  /** When each open request was sent, in monotonic time. */
  readonly #open = new Set<{ ticket: number; readonly askedMs: number }>();
  #homes = 0;

  constructor(context: ShardContext, logs: readonly GroupLog[], done: (claims: ReadonlyMap<GroupId, GroupClaims>) => void) {
    this.#context = context;
    this.#logs = logs.filter(({ indexCount }) => indexCount > 0);
    this.#claims = new Claims(logs);
    this.#listing = context.takeTicket();
    this.#done = done;
  }

  get isOver(): boolean {
    return this.#done === null;
  }

  start(): void {
    const { peers, journal } = this.#context;
    const homes = journal.allGroups.filter((group) => !journal.isVolatile(group)).length;
    const list = (leader: GroupId, settle: () => void): void => this.#list(leader, true, settle);
    askAll(peers.leaders, list, () => runTask(this.#context, this.#addQueues(this.#homes === homes)));
  }

  onTick(): void {
    const nowMs = this.#context.clock.monotonicMs();
    if ([...this.#open].some(({ askedMs }) => nowMs - askedMs > SILENCE_MS_MAX)) this.#end(false);
  }

  #list(leader: GroupId, isFirst: boolean, done: () => void): void {
    this.#ask(LIST_READERS, leader, { listing: this.#listing, isFirst }, (page) => {
      if (page === null || page === false) {
        this.#end(false);
        return;
      }
      this.#homes += page.homes ?? 0;
      const next = page.homes === null ? () => this.#list(leader, false, done) : done;
      this.#addReaders(page.readers, 0, next);
    });
  }

  /** Takes a step's worth of readers, and waits until the long backlogs among them are weighed. */
  #addReaders(readers: readonly StoredReader[], from: number, done: () => void): void {
    if (this.isOver) return;
    if (from >= readers.length) done();
    else
      askAll(
        readers.slice(from, from + READERS_STEP),
        (reader, settle) => this.#addReader(reader, settle),
        () => this.#context.later(() => this.#addReaders(readers, from + READERS_STEP, done)),
      );
  }

  #addReader(reader: StoredReader, done: () => void): void {
    const { limits, peers } = this.#context;
    const stakes = this.#stakesOf(reader);
    const { queueMessagesMax, queueBytesMax } = reader[2] ?? limits;
    // A bucket has the records of other sessions too, so its length says nothing about this one.
    const count = stakes.reduce((sum, stake) => sum + (isBucket(stake.index.key) ? 0 : stake.count), 0);
    if (count <= Math.min(SMALL_BACKLOG_MAX, queueMessagesMax / peers.leaders.length)) {
      for (const stake of stakes) this.#claims.addSmall(stake);
      done();
      return;
    }
    this.#weigh(reader, (messages, bytes, lost) => {
      const margin = LIMIT_MARGIN * matchesAtMost(reader[0].map(([filter]) => filter));
      const meanBytes = Math.max(1, bytes / Math.max(1, messages));
      const fitting = margin * Math.min(queueMessagesMax, queueBytesMax / meanBytes);
      const isOverflowing = limits.queueDropsOldest && messages + lost > fitting;
      const wanted = isOverflowing ? Math.min(fitting, OVERFLOWING_BYTES_MAX / meanBytes) : fitting;
      const share = Math.min(1, wanted / Math.max(1, messages));
      for (const stake of stakes) {
        if (share === 1 && messages <= SMALL_BACKLOG_MAX) this.#claims.addSmall(stake);
        else this.#claims.addLarge(stake, isBucket(stake.index.key) ? 1 : share, limits.queueDropsOldest);
      }
      done();
    });
  }

  #stakesOf([filters, floors]: StoredReader): Stake[] {
    const { versions } = this.#context.broker.filters;
    const floorOf = new Map(floors);
    const stakes: Stake[] = [];
    for (const log of this.#logs) {
      const floor = floorOf.get(log.id);
      for (const [filter, since] of filters)
        for (const index of indexesOf(log, filter)) {
          // A session has no position in a group to which its topics have moved during its sleep.
          if (floor === undefined && isBucket(index.key) && !versions.groupsOf(filter).includes(log.id)) continue;
          const stake = stakeIn(log, index, firstIn(log, since, floor ?? 0));
          if (stake !== null) stakes.push(stake);
        }
    }
    return stakes;
  }

  /** Asks all leaders how much waits for the session. One that fails adds nothing, so more is kept. */
  #weigh([filters, floors]: StoredReader, done: (messages: number, bytes: number, lost: number) => void): void {
    let messages = 0;
    let bytes = 0;
    let lost = 0;
    askAll(
      this.#context.peers.byLeader(floors, ([group]) => group),
      (from, settle) =>
        this.#ask(COUNT_WAITING, from[0][0], { filters, from, isExact: true }, (groups) => {
          for (const [, count, size, , gone = 0] of groups ?? []) {
            messages += count;
            bytes += size;
            lost += gone;
          }
          settle();
        }),
      () => done(messages, bytes, lost),
    );
  }

  /** A shared queue applies its limits by itself, so all that it still has is wanted. */
  *#addQueues(areSessionsComplete: boolean): Task {
    yield* eachInSteps(this.#context.broker.queues.positions(), READERS_STEP, ({ log, filter, floor }) => {
      const index = log.index(filter);
      const stake = index === undefined ? null : stakeIn(log, index, floor);
      if (stake === null) return;
      if (stake.count <= SMALL_BACKLOG_MAX) this.#claims.addSmall(stake);
      else this.#claims.addLarge(stake, 1, true);
    });
    this.#end(areSessionsComplete);
  }

  #ask<Request, Answer>(kind: RequestKind<Request, Answer>, group: GroupId, request: Request, done: (answer: Answer | null) => void): void {
    if (this.isOver) return;
    const { peers, clock } = this.#context;
    const open = { ticket: 0, askedMs: clock.monotonicMs() };
    this.#open.add(open);
    open.ticket = peers.ask(kind, group, request, (answer) => {
      if (this.#open.delete(open)) done(answer);
    });
  }

  #end(isComplete: boolean): void {
    const done = this.#done;
    this.#done = null;
    for (const { ticket } of this.#open) this.#context.peers.forget(ticket);
    this.#open.clear();
    done?.(this.#claims.take(isComplete));
  }
}
