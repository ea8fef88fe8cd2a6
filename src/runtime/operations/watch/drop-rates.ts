import type { DropRow } from '../../../admin/questions/overview.js';
import { DROP_REASONS, droppedFor } from '../../../telemetry/metrics/drops.js';
import { keysOf } from '../../../telemetry/metrics/slots.js';
import { COUNTER } from '../../../transport/ports.js';
import type { ShardCounters } from '../../core/threads/shard-counters.js';

/** Dropped messages by reason, from the counters of `robustmq_messages_dropped_total`. On the main thread. */
export class DropRates {
  readonly #counters: Pick<ShardCounters, 'metrics' | 'transports'>;
  readonly #reasons = keysOf(DROP_REASONS).map((name) => ({ name, total: 0, rate: 0, lastAtMs: 0 }));

  constructor(counters: Pick<ShardCounters, 'metrics' | 'transports'>) {
    this.#counters = counters;
  }

  /** Drops per second, for all reasons together. */
  get rate(): number {
    return this.#reasons.reduce((sum, { rate }) => sum + rate, 0);
  }

  /** The reasons that have occurred since the start: current ones by rate, then the others, the latest first. */
  get rows(): DropRow[] {
    return this.#reasons
      .filter(({ total }) => total > 0)
      .sort((left, right) => right.rate - left.rate || right.lastAtMs - left.lastAtMs)
      .map(({ name, ...figures }) => ({ ...DROP_REASONS[name], ...figures }));
  }

  measure(elapsedMs: number, nowMs: number): void {
    const { metrics, transports } = this.#counters;
    for (const reason of this.#reasons) {
      let total = 0;
      for (const { counts } of metrics) total += droppedFor(counts, reason.name);
      if (reason.name === 'congested') for (const counters of transports) total += counters[COUNTER.droppedQos0];
      reason.rate = (Math.max(0, total - reason.total) * 1000) / elapsedMs;
      reason.total = total;
      if (reason.rate > 0) reason.lastAtMs = nowMs;
    }
  }
}
