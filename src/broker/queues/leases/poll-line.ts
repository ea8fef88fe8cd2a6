import type { GroupId } from '../../../journal/ports.js';
import type { RequestKind } from '../../core/peers/ports.js';
import { isTurnSpent } from '../../core/turn-budget.js';
import type { PartitionDirectory } from '../../streams/partitions/partition-directory.js';
import type { MessageCodec, PlacedMessage } from '../../streams/partitions/ports.js';
import type { LeasedMessage, LeasePoll, Polled } from './ports.js';
import type { ChangeRequest, CursorUse, TakenMessages, TakeRequest } from './requests.js';
import { CHANGE_LEASES, NO_CURSOR_ROOM, UNDO_TAKE, WATCH_LEASES } from './requests.js';

/** One poll takes messages from at most so many partitions. */
const PARTITIONS_MAX = 8;
/** The messages of one answer, unless the first alone is larger. */
const ANSWER_BYTES_MAX = 4 * 2 ** 20;
/** The first poll waits this long for all partitions to say what they have, and then goes on without the slow ones. */
const SURVEY_MS = 200;

export interface WaitingPoll<Message> {
  readonly poll: LeasePoll;
  /** By the monotonic clock. */
  readonly deadlineMs: number;
  /** Null once it is answered or cancelled. */
  done: ((polled: Polled<Message> | 'no-room') => void) | null;
}

interface Source {
  readonly use: CursorUse;
  /** What the leader said last, less what was asked for since. */
  ready: number;
  /** The requests for messages that have not been answered. */
  takes: number;
  isWatched: boolean;
  /** It is asked for messages once, even if none are ready. */
  needsTake: boolean;
}

export interface PollParts<Message extends PlacedMessage> {
  readonly directory: PartitionDirectory;
  readonly codec: MessageCodec<Message>;
  readonly takeKind: RequestKind<TakeRequest, TakenMessages<Message> | null>;
}

/** The polls of one shard that wait for the same partitions in the same consumer group. They share one watch on each partition. */
export class PollLine<Message extends PlacedMessage> {
  /** By the monotonic clock. */
  usedAtMs: number;
  readonly #parts: PollParts<Message>;
  readonly #sources: Source[] = [];
  readonly #waiting = new Set<WaitingPoll<Message>>();
  /** The partitions with ready messages, in the order of their turns, and those that need a watch. */
  readonly #ready = new Set<Source>();
  readonly #unwatched = new Set<Source>();
  /** The partitions that have never answered. */
  readonly #unknown = new Set<Source>();
  readonly #surveyEndMs: number;
  #isStepArranged = false;

  constructor(parts: PollParts<Message>, { tenant, group, topic, partitions: [from, to], start }: LeasePoll) {
    this.#parts = parts;
    this.usedAtMs = this.#nowMs;
    this.#surveyEndMs = this.usedAtMs + SURVEY_MS;
    for (let partition = from; partition < to; partition += 1) {
      const source = {
        use: { group, address: { tenant, stream: topic.name, topicId: topic.topicId, partition }, start },
        ready: 0,
        takes: 0,
        isWatched: false,
        needsTake: false,
      };
      this.#sources.push(source);
      this.#unwatched.add(source);
      this.#unknown.add(source);
    }
  }

  get isEmpty(): boolean {
    return this.#waiting.size === 0;
  }

  add(waiting: WaitingPoll<Message>): void {
    this.usedAtMs = this.#nowMs;
    // The poll may repeat an attempt whose messages are leased, which no watch would report.
    if (waiting.poll.order !== 'none' && waiting.poll.attemptId !== '')
      for (const source of this.#sources) {
        source.needsTake = true;
        this.#note(source, source.ready);
      }
    this.#waiting.add(waiting);
    this.#arrangeStep();
  }

  /** @returns false if messages are being taken for the poll. */
  remove(waiting: WaitingPoll<Message>): boolean {
    return this.#waiting.delete(waiting);
  }

  get #nowMs(): number {
    return this.#parts.directory.context.clock.monotonicMs();
  }

  #arrangeStep(): void {
    if (this.#isStepArranged || this.#waiting.size === 0 || this.#ready.size + this.#unwatched.size === 0) return;
    this.#isStepArranged = true;
    this.#parts.directory.context.later(() => {
      this.#isStepArranged = false;
      this.#step();
    });
  }

  #step(): void {
    const { directory } = this.#parts;
    const { context } = directory;
    for (const source of [...this.#unwatched]) if (!isTurnSpent(context)) this.#watch(source);
    if (this.#unknown.size > 0 && this.#ready.size < this.#sources.length && this.#nowMs < this.#surveyEndMs) {
      directory.reader.afterTick(() => this.#arrangeStep());
      return;
    }
    let left = this.#waiting.size;
    for (const waiting of this.#waiting) {
      if (left === 0 || this.#ready.size === 0 || isTurnSpent(context)) break;
      left -= 1;
      this.#waiting.delete(waiting);
      if (waiting.poll.countMax === 0) this.#answer(waiting, [], 0);
      else this.#take(waiting);
    }
    this.#arrangeStep();
  }

  #watch(source: Source): void {
    const { directory } = this.#parts;
    this.#unwatched.delete(source);
    source.isWatched = true;
    const request = { ...source.use, mayWait: !this.#unknown.has(source) };
    const home = directory.homeOf(source.use.address);
    directory.context.peers.ask(WATCH_LEASES, home, request, (ready) => {
      this.#unknown.delete(source);
      if (directory.context.peers.isDown(home)) {
        directory.reader.afterTick(() => {
          source.isWatched = false;
          this.#note(source, 0);
        });
        return;
      }
      if (ready === null) return; // The stream has been deleted.
      source.isWatched = false;
      if (ready === NO_CURSOR_ROOM) for (const waiting of [...this.#waiting]) if (this.remove(waiting)) waiting.done?.('no-room');
      this.#note(source, ready);
    });
  }

  #note(source: Source, estimate: number): void {
    const ready = Math.max(estimate, source.needsTake ? 1 : 0);
    source.ready = ready;
    if (ready > 0) this.#ready.add(source);
    else this.#ready.delete(source);
    if (ready === 0 && source.takes === 0 && !source.isWatched) this.#unwatched.add(source);
    else this.#unwatched.delete(source);
    this.#arrangeStep();
  }

  /** Divides the poll's count among the partitions that have messages. The first also gets the count that is left over. */
  #sharesOf(countMax: number): [Source, number][] {
    const shares: [Source, number][] = [];
    let left = countMax;
    for (const source of this.#ready) {
      if (left === 0 || shares.length === PARTITIONS_MAX) break;
      const count = Math.min(left, source.ready);
      shares.push([source, count]);
      left -= count;
    }
    shares[0][1] += left;
    for (const [source, count] of shares) {
      source.takes += 1;
      source.needsTake = false;
      this.#ready.delete(source);
      this.#note(source, source.ready - count);
    }
    return shares;
  }

  #take(waiting: WaitingPoll<Message>): void {
    const { directory } = this.#parts;
    const { peers, nowMs } = directory.context;
    const { filter, order, attemptId, leaseMs } = waiting.poll;
    const untilMs = nowMs + leaseMs;
    const shares = this.#sharesOf(waiting.poll.countMax);
    const leased: LeasedMessage<Message>[] = [];
    let open = shares.length;
    for (const [source, countMax] of shares) {
      const { group, address, start } = source.use;
      const home = directory.homeOf(address);
      const onTaken = (answer: TakenMessages<Message> | null): void => {
        for (const [message, attempt] of answer?.taken ?? []) leased.push({ address, message, attempt });
        source.takes -= 1;
        this.#unknown.delete(source);
        if (source.takes === 0) this.#note(source, answer?.ready ?? 0);
        open -= 1;
        if (open > 0) return;
        if (leased.length > 0 || waiting.done === null || this.#nowMs >= waiting.deadlineMs) this.#answer(waiting, leased, untilMs);
        else {
          this.#waiting.add(waiting);
          this.#arrangeStep();
        }
      };
      if (peers.isReachable(home)) this.#askToTake(home, { group, address, start, filter, order, attemptId, countMax, untilMs }, onTaken);
      else onTaken(null);
    }
  }

  /** If the answer is lost with a leader, its successor gets the leases back. Otherwise they would hide their messages until they end. */
  #askToTake(home: GroupId, request: TakeRequest, done: (answer: TakenMessages<Message> | null) => void): void {
    const { directory, takeKind } = this.#parts;
    const { context } = directory;
    const named = context.peers.isClustered ? { ...request, id: context.takeTicket() } : null;
    context.peers.ask(takeKind, home, named ?? request, (answer) => {
      if (answer === null && named !== null) context.peers.ask(UNDO_TAKE, home, named, () => {});
      done(answer);
    });
  }

  /** Returns the messages that do not fit, and all of them if the poll has been cancelled. */
  #answer({ poll, done }: WaitingPoll<Message>, leased: LeasedMessage<Message>[], untilMs: number): void {
    const { directory, codec } = this.#parts;
    let count = 0;
    for (let bytes = 0; done !== null && count < leased.length; count += 1) {
      bytes += codec.sizeOf(leased[count].message);
      if (count > 0 && bytes > ANSWER_BYTES_MAX) break;
    }
    for (const { address, message, attempt } of leased.splice(count)) {
      const receipts = [{ offset: message.offset, attempt, untilMs }];
      const request: ChangeRequest = { group: poll.group, address, receipts, change: { kind: 'return' } };
      directory.context.peers.ask(CHANGE_LEASES, directory.homeOf(address), request, () => {});
    }
    let ready = 0;
    for (const source of this.#ready) ready += source.ready;
    done?.({ leased, untilMs, ready });
  }
}
