import { DeadlineHeap } from '../../../base/deadline-heap.js';
import { whenTurnAllows } from '../../core/turn-budget.js';
import type { MessagePages } from '../../streams/partitions/message-pages.js';
import type { PartitionDirectory } from '../../streams/partitions/partition-directory.js';
import type { PartitionAddress, PlacedMessage } from '../../streams/partitions/ports.js';
import type { OffsetsOfShard } from '../../topics/groups/ports.js';
import { GroupLeases } from './group-leases.js';
import type { LedCursor } from './led-cursor.js';
import type { PollParts, WaitingPoll } from './poll-line.js';
import { PollLine } from './poll-line.js';
import type { LeaseChange, LeasePoll, LeaseReceipt, Leases, Polled } from './ports.js';
import { serveProgress } from './progress.js';
import { CHANGE_LEASES, SYNCHRONIZE_CURSOR, takeKind, UNDO_TAKE, WATCH_LEASES } from './requests.js';

/** A poll that does not want to wait still needs this long to hear from the leaders. */
const WAIT_MS_MIN = 300;
/** A line without polls is dropped after this time. */
const UNUSED_MS = 30_000;
/** The partitions of all lines of one shard. */
const WATCHED_PARTITIONS_MAX = 2 ** 17;

/** Both halves of the leases port on one shard. Every shard must open it before it starts. */
export class ShardLeases<Message extends PlacedMessage> implements Leases<Message> {
  readonly #parts: PollParts<Message>;
  readonly #lines = new Map<string, PollLine<Message>>();
  /** The ends of polls, and the checks whether a line is still in use, by the monotonic clock. */
  readonly #deadlines = new DeadlineHeap<() => void>();
  #watchedPartitions = 0;

  constructor(directory: PartitionDirectory, pages: MessagePages<Message>, offsets: () => OffsetsOfShard) {
    const { context } = directory;
    const { peers, leadership, clock } = context;
    this.#parts = { directory, codec: pages.codec, takeKind: takeKind() };
    const unsaved = new Set<LedCursor<Message>>();
    const groups = leadership.add((log) => new GroupLeases(directory, pages, log, unsaved), 'on-disk');
    peers.serve(WATCH_LEASES, (request, call) => groups.get(call.log.id)?.watch(request, call));
    peers.serve(this.#parts.takeKind, (request, call) => groups.get(call.log.id)?.take(request, call));
    peers.serve(UNDO_TAKE, (request, call) => groups.get(call.log.id)?.undoTake(request, call));
    peers.serve(CHANGE_LEASES, (request, call) => groups.get(call.log.id)?.change(request, call));
    peers.serve(SYNCHRONIZE_CURSOR, (name, call) => groups.get(call.log.id)?.synchronize(name, call));
    serveProgress(context, offsets);
    context.extensions.push({
      onTick: () => {
        for (const group of groups.values()) group.onTick();
        this.#deadlines.advance(clock.monotonicMs(), (onDue) => whenTurnAllows(context, onDue));
      },
      endTurn: () => {
        if (unsaved.size === 0) return false;
        for (const cursor of unsaved) cursor.save();
        unsaved.clear();
        return true;
      },
    });
  }

  poll(poll: LeasePoll, done: (polled: Polled<Message> | 'no-room') => void): () => void {
    const line = this.#lineFor(poll);
    if (line === null) {
      done('no-room');
      return () => {};
    }
    const cancel = (): void => {
      waiting.done = null;
      line.remove(waiting);
      this.#deadlines.delete(expire);
    };
    const expire = (): void => {
      if (line.remove(waiting)) waiting.done?.({ leased: [], untilMs: 0, ready: 0 });
    };
    const waiting: WaitingPoll<Message> = {
      poll,
      deadlineMs: this.#parts.directory.context.clock.monotonicMs() + Math.max(WAIT_MS_MIN, poll.waitMs),
      done: (polled) => {
        cancel();
        done(polled);
      },
    };
    this.#deadlines.set(expire, waiting.deadlineMs);
    line.add(waiting);
    return cancel;
  }

  change(
    group: string,
    address: PartitionAddress,
    receipts: readonly LeaseReceipt[],
    change: LeaseChange,
    done: (wereLeased: readonly boolean[]) => void,
  ): void {
    const { directory } = this.#parts;
    directory.context.peers.ask(CHANGE_LEASES, directory.homeOf(address), { group, address, receipts, change }, (wereLeased) =>
      done(wereLeased ?? receipts.map(() => false)),
    );
  }

  synchronize(group: string, address: PartitionAddress, done: () => void): void {
    const { directory } = this.#parts;
    directory.context.peers.ask(SYNCHRONIZE_CURSOR, directory.homeOf(address), { group, address }, () => done());
  }

  #lineFor(poll: LeasePoll): PollLine<Message> | null {
    const [from, to] = poll.partitions;
    const key = `${poll.topic.topicId} ${from} ${to} ${poll.start} ${poll.group}`;
    const known = this.#lines.get(key);
    if (known !== undefined || this.#watchedPartitions + to - from > WATCHED_PARTITIONS_MAX) return known ?? null;
    const line = new PollLine(this.#parts, poll);
    const dropIfUnused = (): void => {
      const nowMs = this.#parts.directory.context.clock.monotonicMs();
      if (!line.isEmpty || nowMs < line.usedAtMs + UNUSED_MS) this.#deadlines.set(dropIfUnused, nowMs + UNUSED_MS);
      else {
        this.#lines.delete(key);
        this.#watchedPartitions -= to - from;
      }
    };
    this.#lines.set(key, line);
    this.#watchedPartitions += to - from;
    this.#deadlines.set(dropIfUnused, line.usedAtMs + UNUSED_MS);
    return line;
  }
}
