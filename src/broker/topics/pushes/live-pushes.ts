import { runTask, type Task } from '../../../base/task.js';
import type { GroupId } from '../../../journal/ports.js';
import { frameLength, qosOf } from '../../../wire/frame/frame.js';
import type { ShardId } from '../../core/model.js';
import type { ShardContext } from '../context.js';
import { longAt, PUSH_LOG_GROUP, PUSH_SEQUENCE, RUN_COUNT, RUN_OFFSET, type RunRows } from '../messages/run-rows.js';
import { logOfFrame } from '../routes/route.js';
import type { Tenant } from '../tenants/tenants.js';
import { deliverMissed, endReceiversOf } from './deliver-missed.js';
import { AWAIT_CATCH_UP, type MissedPage, PUSH_MARKS, type PushMarks, READ_MISSED, RENEW_MARKS, START_OF_LEAD } from './ports.js';
import { PushPosition } from './push-position.js';

/** A front gives up when it is so many records behind in one group, or has been reading for so long. */
export const BEHIND_RECORDS_MAX = 1_000_000;
export const BEHIND_MS_MAX = 30_000;
/** The time between two checks whether a subscription is younger than the marks. */
const RENEW_CHECK_MS = 500;

/** A group whose missed records are being read. */
interface CatchUp {
  readonly position: PushPosition;
  isAsking: boolean;
  /** The subscribers that have missed records are being disconnected. */
  isPaused: boolean;
  /** When the leader first answered, by the monotonic clock. The start of a new leader does not count. */
  answeredMs: number | null;
}

/** The front's side of live delivery: its position in each group that another shard leads. See ports.ts. */
export class LivePushes {
  readonly #context: ShardContext;
  /** A group is missing until its first mark, which comes before the leader confirms any subscription. */
  readonly #positions = new Map<GroupId, PushPosition>();
  readonly #behind = new Map<GroupId, CatchUp>();
  /** Leaders that wait until this front has caught up with their groups. */
  #awaited: { readonly groups: readonly GroupId[]; readonly answer: (isCaughtUp: true) => void }[] = [];
  #renewCheckedMs = 0;

  constructor(context: ShardContext) {
    const { peers, journal } = context;
    this.#context = context;
    peers.serveFront(PUSH_MARKS, (marks) => this.#onMarks(marks));
    peers.serveFront(AWAIT_CATCH_UP, (groups, answer) => {
      this.#awaited.push({ groups, answer });
      this.#answerAwaited();
    });
    context.broker.onLaneSkipped = (lane) => this.#onLaneSkipped(lane);
    peers.onPushesDropped((groups) => this.#fallBehind(groups));
    peers.onNewLeader({
      before: (groups, hasKeptMemory) => {
        for (const group of groups) {
          // The sequences of a group in memory begin anew.
          if (!hasKeptMemory && journal.isVolatile(group)) this.#positions.get(group)?.mark(1, 0);
          const catchUp = this.#behind.get(group);
          if (catchUp !== undefined) catchUp.answeredMs = null;
        }
        this.#fallBehind(groups);
      },
    });
  }

  /** Notes a pushed run. @returns false if it would overtake missed records, so that only persistent sessions may get it. */
  admit(tenant: Tenant, { words, bytes }: RunRows, at: number): boolean {
    const logGroup = words[at + PUSH_LOG_GROUP];
    if (logGroup < 0) {
      const offset = words[at + RUN_OFFSET];
      const log = this.#behind.size === 0 || qosOf(bytes[offset]) > 0 ? null : logOfFrame(this.#context, tenant, bytes, offset);
      return log === null || !this.#behind.has(log.group);
    }
    const position = this.#positions.get(logGroup);
    if (position === undefined) return true;
    if (position.isBehind) return false;
    position.note(longAt(words, at + PUSH_SEQUENCE), words[at + RUN_COUNT]);
    return true;
  }

  /** Asks again where the leader could not read. */
  onTick(): void {
    for (const [group, catchUp] of this.#behind) this.#ask(group, catchUp);
    this.#maybeRenewMarks();
  }

  /** Without a mark that is younger than a subscription, a missed record with an old timestamp would seem to precede the subscription. */
  #maybeRenewMarks(): void {
    const { broker, peers, nowMs } = this.#context;
    if (peers.isClustered || Math.abs(nowMs - this.#renewCheckedMs) < RENEW_CHECK_MS) return;
    this.#renewCheckedMs = nowMs;
    const { latestSubscribedMs } = broker;
    const leaders = new Set<GroupId>();
    this.#positions.forEach(({ markedAtMs }, group) => {
      if (markedAtMs < latestSubscribedMs) leaders.add(peers.leaderOf(group));
    });
    for (const leader of leaders) peers.tell(RENEW_MARKS, leader, null);
  }

  /** The lane may take appends before it has this front's filters, so the front needs positions from which to read those. */
  #onLaneSkipped(lane: ShardId): void {
    const { journal, routes } = this.#context;
    for (const group of journal.allGroups)
      if (!this.#positions.has(group) && routes.placement.ownerOf(group) === lane)
        this.#positions.set(group, new PushPosition(START_OF_LEAD, 0));
  }

  #answerAwaited(): void {
    const awaited = this.#awaited;
    this.#awaited = [];
    for (const one of awaited) {
      if (one.groups.some((group) => this.#behind.has(group))) this.#awaited.push(one);
      else one.answer(true);
    }
  }

  #onMarks({ atMs, groups }: PushMarks): void {
    const { peers, nowMs } = this.#context;
    for (const [group, next] of groups) {
      const position = this.#positions.get(group) ?? new PushPosition(next, atMs);
      this.#positions.set(group, position);
      if (position.isBehind) continue;
      position.mark(next, atMs);
      // If the leader's clock is behind, a missed record would seem older than a subscription that should receive it.
      if (peers.isClustered) position.skewMs = Math.max(0, nowMs - atMs);
    }
  }

  #fallBehind(groups: readonly GroupId[]): void {
    for (const group of groups) {
      const position = this.#positions.get(group);
      if (position === undefined || position.isBehind) continue;
      position.fallBehind();
      this.#behind.set(group, { position, isAsking: false, isPaused: false, answeredMs: null });
    }
    // A new leader is told this front's filters in the present turn, and needs them to answer.
    this.#context.later(() => this.onTick());
  }

  #ask(group: GroupId, catchUp: CatchUp): void {
    if (catchUp.isAsking || catchUp.isPaused) return;
    catchUp.isAsking = true;
    const from = catchUp.position.next;
    this.#context.peers.ask(READ_MISSED, group, from, (page) => {
      catchUp.isAsking = false;
      if (page === null) return;
      this.#onPage(group, catchUp, page);
      if (catchUp.position.isBehind && page.next > from) this.#ask(group, catchUp);
    });
  }

  #onPage(group: GroupId, catchUp: CatchUp, page: MissedPage): void {
    const context = this.#context;
    const { position } = catchUp;
    this.#deliver(group, position, page);
    position.passTo(page.next);
    const nowMs = context.clock.monotonicMs();
    catchUp.answeredMs ??= nowMs;
    const lag = page.end - position.next;
    if (lag > 0 && lag <= BEHIND_RECORDS_MAX && nowMs - catchUp.answeredMs <= BEHIND_MS_MAX) return;
    position.mark(page.end, lag > 0 ? context.nowMs : position.markedAtMs);
    if (lag > 0) runTask(context, this.#giveUp(group, catchUp, lag));
    if (catchUp.isPaused) return;
    position.isBehind = false;
    this.#behind.delete(group);
    this.#answerAwaited();
  }

  /** No subscriber may get a message from after the gap. If disconnecting them takes several turns, the front catches up on those afterwards. */
  *#giveUp(group: GroupId, catchUp: CatchUp, records: number): Task {
    catchUp.isPaused = true;
    const connections = yield* endReceiversOf(this.#context, group);
    catchUp.isPaused = false;
    catchUp.answeredMs = null;
    const fields = { group, records, connections };
    this.#context.log.warn(
      'delivery.behind',
      'a shard could not catch up with a log group, and disconnected its clean subscribers',
      fields,
    );
  }

  #deliver(group: GroupId, position: PushPosition, { frames, records }: MissedPage): void {
    let offset = 0;
    this.#context.gathering.flushAll();
    for (const [sequence, timeMs, tenant] of records) {
      const frame = frames.subarray(offset, offset + frameLength(frames, offset));
      offset += frame.length;
      // A Kafka producer may have given the record any timestamp.
      const publishedMs = Math.max(timeMs, position.markedAtMs) + position.skewMs;
      if (position.take(sequence)) deliverMissed(this.#context, { group, sequence, tenant, frame, publishedMs });
    }
  }
}
