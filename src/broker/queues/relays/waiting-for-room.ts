import { pack, unpack } from 'msgpackr';
import type { GroupLog, StateTable, StreamId } from '../../../journal/ports.js';
import type { ShardCore } from '../../core/shard-core.js';
import type { PublishOutcome, QueueMessage, QueueName } from '../ports.js';
import type { ShardQueues } from '../shard-queues.js';
import { Line, LinePartitions } from './line.js';

/*
  A queue with the overflow `reject-publish` wants its publishers to hold back when it is full. The publisher of a relayed message has been
  acknowledged already, so the message waits in a line of the queue's log group instead. Each queue has its own line, and holds up no other.
  The table `relays-waiting` has (format 22):

    <queue>    `<line> <head>` while messages wait

  An entry is a `QueueMessage` in MessagePack.
*/
export const WAITING_STREAM: StreamId = 0x3fff_fffa;
const TABLE = 'relays-waiting';

/** A queue's limit is there to protect the disk, so what waits beside it has one too. */
const LINE_BYTES_MAX = 256 * 1024 * 1024;
const LINES_MAX = 256;
/** The lines that may move a page each in one step. */
const STEP_LINES_MAX = 8;

export interface WaitingParts {
  readonly context: Pick<ShardCore, 'journal' | 'leadership' | 'log' | 'nowMs' | 'features'>;
  readonly queues: Pick<ShardQueues, 'appendIn' | 'lacksRoomIn'>;
  /** Gets the outcome of each message that has reached its queue. It is `refused` for one that could not wait. */
  readonly onOutcome: (queue: QueueName, outcome: PublishOutcome) => void;
}

interface Waiting {
  readonly number: number;
  readonly line: Line;
  /** The size of the first message, if it has found no room. It spares reading the line in each turn. */
  firstBytes: number;
}

/** Brings relayed messages into the queues of one log group, in their order, as those have room. */
export class WaitingForRoom {
  readonly #parts: WaitingParts;
  readonly #log: GroupLog;
  readonly #table: StateTable;
  readonly #partitions: LinePartitions;
  readonly #byQueue = new Map<QueueName, Waiting>();

  constructor(parts: WaitingParts, log: GroupLog) {
    this.#parts = parts;
    this.#log = log;
    this.#table = log.table(TABLE);
    this.#partitions = new LinePartitions(parts.context.journal, log, WAITING_STREAM);
    for (const [queue, row] of this.#table.entries()) {
      const [number, head] = Buffer.from(row).toString().split(' ').map(Number);
      this.#byQueue.set(queue, { number, line: new Line(this.#partitions.open(number), head), firstBytes: 0 });
    }
  }

  get isEmpty(): boolean {
    return this.#byQueue.size === 0;
  }

  /** Appends the messages to their queue in the open entry, or to its line. */
  add(queue: QueueName, messages: readonly QueueMessage[]): void {
    const { context, queues, onOutcome } = this.#parts;
    let waiting = this.#byQueue.get(queue);
    const mayWait = context.features.has('relays-wait') && this.#byQueue.size < LINES_MAX;
    const bytes = messages.reduce((sum, { value }) => sum + value.length, 0);
    if (waiting === undefined && !(mayWait && queues.lacksRoomIn(this.#log, queue, messages.length, bytes))) {
      this.#append(queue, messages);
      return;
    }
    for (const message of messages) {
      if (waiting === undefined && this.#maybeAppend(queue, message)) continue;
      waiting ??= this.#open(queue);
      if (waiting.line.log.bytes < LINE_BYTES_MAX) waiting.line.append(pack(message), context.nowMs);
      else onOutcome(queue, 'refused');
    }
  }

  /** Moves up to a page of some lines into their queues. The journal must be writable. @returns whether any message has moved. */
  step(): boolean {
    const moved: (readonly [QueueName, Waiting])[] = [];
    for (const [queue, waiting] of this.#byQueue) {
      const { line } = waiting;
      const { head } = line;
      line.forgetCommitted();
      if (this.#mustWait(queue, waiting.firstBytes)) continue;
      const status = line.take((entry) => {
        const message = unpack(entry) as QueueMessage; // `add` has written it.
        const isTaken = this.#maybeAppend(queue, message);
        waiting.firstBytes = isTaken ? 0 : message.value.length;
        if (!isTaken) line.head -= 1;
        return isTaken;
      });
      if (status === 'damaged')
        this.#parts.context.log.error('relay.lost', 'a waiting message could not be read and was skipped', { group: this.#log.id });
      if (line.head === head && !line.isEmpty) continue;
      if (moved.push([queue, waiting]) === STEP_LINES_MAX) break;
    }
    for (const [queue, waiting] of moved) this.#save(queue, waiting);
    return moved.length > 0;
  }

  #mustWait(queue: QueueName, bytes: number): boolean {
    return this.#parts.queues.lacksRoomIn(this.#log, queue, 1, bytes);
  }

  #maybeAppend(queue: QueueName, message: QueueMessage): boolean {
    if (this.#mustWait(queue, message.value.length)) return false;
    this.#append(queue, [message]);
    return true;
  }

  #append(queue: QueueName, messages: readonly QueueMessage[]): void {
    for (const outcome of this.#parts.queues.appendIn(this.#log, queue, messages)) this.#parts.onOutcome(queue, outcome);
  }

  #open(queue: QueueName): Waiting {
    const used = new Set(this.#byQueue.values().map(({ number }) => number));
    let number = 0;
    while (used.has(number)) number += 1;
    const log = this.#partitions.open(number);
    const waiting = { number, line: new Line(log, log.nextOffset), firstBytes: 0 };
    this.#byQueue.set(queue, waiting);
    this.#table.put(queue, Buffer.from(`${number} ${waiting.line.head}`));
    return waiting;
  }

  /** The line goes behind the others, so that each gets its step. */
  #save(queue: QueueName, waiting: Waiting): void {
    const { number, line } = waiting;
    this.#byQueue.delete(queue);
    if (line.isEmpty) this.#table.delete(queue);
    else {
      this.#byQueue.set(queue, waiting);
      this.#table.put(queue, Buffer.from(`${number} ${line.head}`));
    }
    line.discardTaken(this.#parts.context.leadership);
  }
}
