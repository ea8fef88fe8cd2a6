import { assert } from '../../../base/assert.js';
import type { GroupId, GroupLog, Offset } from '../../../journal/ports.js';
import type { RequestKind } from '../../core/peers/ports.js';
import type { ShardCore } from '../../core/shard-core.js';
import type { GroupQueues } from '../group-queues.js';
import type { Level } from '../level.js';
import type { QueueName, Queues } from '../ports.js';
import type { Queue } from '../queue.js';
import { Mover } from './mover.js';
import { serveMoves } from './moves.js';
import type { MessageReader, Move, MoveResult, QueueAdmin, QueueDetails } from './ports.js';

const INSPECT: RequestKind<{ readonly queue: QueueName }, QueueDetails | 'no-queue'> = {
  name: 'queue-inspect',
  whenLeadEnds: 'ask-again',
  failsWhenDown: true,
};

interface Head {
  readonly offset: Offset;
  readonly timestamp: number | null;
  readonly enqueuedAtMs: number | null;
}

/** Sends and serves the requests of operators about queues. */
export class ShardQueueAdmin implements QueueAdmin {
  /** The protocol sets it before the shard starts. */
  reader: MessageReader = { timestampOf: () => null, routeMove: () => null };
  readonly #context: ShardCore;
  readonly #queues: Queues;
  readonly #groups: ReadonlyMap<GroupId, GroupQueues>;
  /** The oldest message of each priority, so that it is read only once. */
  readonly #heads = new WeakMap<Level, Head>();

  constructor(context: ShardCore, queues: Queues, groups: ReadonlyMap<GroupId, GroupQueues>) {
    this.#context = context;
    this.#queues = queues;
    this.#groups = groups;
    const groupOf = ({ id }: GroupLog): GroupQueues => {
      const group = groups.get(id);
      assert(group !== undefined, 'queues live in groups on the disk');
      return group;
    };
    serveMoves(context, groupOf, () => this.reader);
    context.peers.serve(INSPECT, ({ queue: name }, call) => {
      const group = groupOf(call.log);
      group.commits.whenCurrent(() => {
        const queue = group.find(name);
        if (queue !== undefined && queue.nextStepMs <= context.nowMs) group.step(queue);
        call.answer(queue === undefined ? 'no-queue' : this.#detailsOf(queue, true));
      });
    });
  }

  inspect(queue: QueueName, done: (details: QueueDetails | 'no-queue' | 'unavailable') => void): void {
    if (!this.#queues.isAvailable(queue)) done('unavailable');
    else this.#context.peers.ask(INSPECT, this.#queues.groupOf(queue), { queue }, (details) => done(details ?? 'unavailable'));
  }

  *led(): ReturnType<QueueAdmin['led']> {
    for (const [id, group] of this.#groups)
      for (const queue of group.all()) {
        if (this.#groups.get(id) !== group) break; // The lead has ended while the caller paused.
        yield [queue.name, (readsHead) => this.#detailsOf(queue, readsHead)];
      }
  }

  move(move: Move, done: (result: MoveResult) => void): void {
    new Mover(this.#context, this.#queues, move, done).start();
  }

  #detailsOf({ state, levels, meter, waitingLetters }: Queue, readsHead: boolean): QueueDetails {
    const { nowMs } = this.#context;
    const bytes = levels.reduce((sum, level) => sum + level.unsettledBytes, 0);
    const letterBytes = levels.reduce((sum, level) => sum + (level.waitingLetters?.bytes ?? 0), 0);
    const heads = readsHead ? levels.flatMap((level) => this.#headOf(level) ?? []) : [];
    const timestamps = heads.flatMap(({ timestamp }) => timestamp ?? []);
    const arrivals = heads.flatMap(({ enqueuedAtMs }) => enqueuedAtMs ?? []);
    return {
      ...state,
      waitingLetters,
      heldBytes: Math.max(0, bytes - state.readyBytes - letterBytes),
      bytes,
      redelivered: meter.redelivered,
      rates: meter.rates(nowMs),
      utilisation: state.consumers === 0 ? 0 : meter.utilisation(nowMs),
      headTimestamp: timestamps.length === 0 ? null : Math.min(...timestamps),
      oldestAtMs: arrivals.length === 0 ? null : Math.min(...arrivals),
    };
  }

  #headOf(level: Level): Head | null {
    const offset = level.cursor.floor;
    if (offset >= level.partition.log.highWatermark) return null;
    const known = this.#heads.get(level);
    if (known?.offset === offset) return known;
    const record = level.page.at(offset);
    const timestamp = typeof record === 'string' ? null : this.reader.timestampOf(record);
    const head = { offset, timestamp, enqueuedAtMs: typeof record === 'string' ? null : record.enqueuedAtMs };
    level.page.clear();
    if (record !== 'later') this.#heads.set(level, head);
    return head;
  }
}
