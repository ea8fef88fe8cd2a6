import { askAll } from '../../../base/ask-all.js';
import type { ShardCore } from '../../core/shard-core.js';
import type { QueueName, Queues } from '../ports.js';
import { type Room, roomOf } from '../target-rooms.js';
import { MOVE, type MoveBatch, type MovedBatch } from './moves.js';
import type { Move, MoveEnd, MoveResult } from './ports.js';

const CALL_MS = 1000;

/** One call of `move` on the shard of its caller. Before each batch it asks the targets that it has met for their room. */
export class Mover {
  readonly #context: ShardCore;
  readonly #queues: Pick<Queues, 'describe' | 'groupOf'>;
  readonly #move: Move;
  readonly #done: (result: MoveResult) => void;
  readonly #targets = new Set<QueueName>();
  readonly #untilMs: number;
  #moved = 0;
  #remaining = 0;

  constructor(context: ShardCore, queues: Pick<Queues, 'describe' | 'groupOf'>, move: Move, done: (result: MoveResult) => void) {
    this.#context = context;
    this.#queues = queues;
    this.#move = move;
    this.#done = done;
    this.#untilMs = context.clock.monotonicMs() + CALL_MS;
  }

  /** The count is fixed first, so that the move ends even if its messages fail again and return to the source. */
  start(): void {
    this.#queues.describe(this.#move.queue, (state) => {
      if (typeof state === 'string') return this.#finish({ why: state === 'no-queue' ? state : 'unknown' });
      this.#remaining = Math.min(this.#move.count, state.ready);
      this.#send([]);
    });
  }

  #send(rooms: MoveBatch['rooms']): void {
    const { queue, route } = this.#move;
    this.#context.peers.ask(MOVE, this.#queues.groupOf(queue), { queue, route, count: this.#remaining, rooms }, (answer) =>
      this.#onMoved(answer ?? { moved: 0, end: { why: 'unknown' } }, rooms),
    );
  }

  #onMoved({ moved, end }: MovedBatch, rooms: MoveBatch['rooms']): void {
    this.#moved += moved;
    this.#remaining -= moved;
    const isNewTarget = end.why === 'target-full' && !this.#targets.has(end.target);
    if (end.why === 'target-full' && !isNewTarget && moved === 0)
      this.#finish(rooms.some(([target]) => target === end.target) ? end : { why: 'target-unavailable', target: end.target });
    else if (end.why !== 'target-full' && end.why !== 'time') this.#finish(end);
    else if (this.#context.clock.monotonicMs() >= this.#untilMs && (this.#moved > 0 || !isNewTarget)) this.#finish({ why: 'time' });
    else {
      if (end.why === 'target-full') this.#targets.add(end.target);
      this.#askTargets();
    }
  }

  #askTargets(): void {
    const rooms: (readonly [QueueName, Room])[] = [];
    const ask = (target: QueueName, settle: () => void): void =>
      this.#queues.describe(target, (state) => {
        if (typeof state !== 'string') rooms.push([target, roomOf(state)]);
        settle();
      });
    askAll([...this.#targets], ask, () => this.#send(rooms));
  }

  #finish(end: MoveEnd): void {
    this.#done({ moved: this.#moved, remaining: end.why === 'done' ? 0 : this.#remaining, end });
  }
}
