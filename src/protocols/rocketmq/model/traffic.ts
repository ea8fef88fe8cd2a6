import type { FrontKind } from '../../../broker/core/peers/ports.js';
import type { RocketMqParts } from '../ports.js';
import { askEveryFront } from './fronts.js';
import type { Task } from './task.js';

const WINDOW_MS = 10_000;

export interface TrafficFigures {
  /** Messages since the start of the shards. */
  received: number;
  sent: number;
  /** Messages a second, in the last complete window. */
  receivedRate: number;
  sentRate: number;
}

const FIGURES: FrontKind<null, TrafficFigures> = { name: 'rocketmq-traffic' };

/** The messages of RocketMQ's clients, for `mqadmin brokerStatus`. */
export class Traffic {
  readonly startedAtMs: number;
  readonly own: TrafficFigures = { received: 0, sent: 0, receivedRate: 0, sentRate: 0 };
  readonly #parts: RocketMqParts;
  #before: TrafficFigures = { ...this.own };
  #sinceMs: number;

  constructor(parts: RocketMqParts) {
    this.#parts = parts;
    this.startedAtMs = parts.host.clock.nowMs();
    this.#sinceMs = parts.host.clock.monotonicMs();
    parts.peers.serveFront(FIGURES, (_, answer) => answer(this.own));
  }

  *ofCluster(): Task<TrafficFigures> {
    const all = (yield* askEveryFront(this.#parts, FIGURES, null)).map(([, figures]) => figures);
    const sum = (name: keyof TrafficFigures): number => all.reduce((total, figures) => total + figures[name], 0);
    return { received: sum('received'), sent: sum('sent'), receivedRate: sum('receivedRate'), sentRate: sum('sentRate') };
  }

  onTick(): void {
    const { own } = this;
    const elapsedMs = this.#parts.host.clock.monotonicMs() - this.#sinceMs;
    if (elapsedMs < WINDOW_MS) return;
    own.receivedRate = ((own.received - this.#before.received) * 1000) / elapsedMs;
    own.sentRate = ((own.sent - this.#before.sent) * 1000) / elapsedMs;
    this.#before = { ...own };
    this.#sinceMs += elapsedMs;
  }
}
