import type { ShardId } from '../../broker/core/model.js';
import { QuotaTable } from '../../broker/topics/quotas/quota-table.js';

/** Addresses, users and tenants that are counted at a time. */
const ROWS = 16_384;
/** Main's ticks of 100 ms between two clean-ups. */
const RETIRE_TICKS = 50;
/** Main's number among the shards: it counts nothing itself. */
const MAIN = -1;

/** Main's side of the quotas that shards count together. */
export class QuotaMemory {
  readonly memory: SharedArrayBuffer;
  readonly #table: QuotaTable;
  #ticks = 0;

  constructor(shardCount: number) {
    this.memory = QuotaTable.memoryFor(ROWS, shardCount);
    this.#table = new QuotaTable(this.memory, shardCount, MAIN, 0);
  }

  tick(): void {
    this.#ticks += 1;
    if (this.#ticks % RETIRE_TICKS === 0) this.#table.retire();
  }

  onShardDown(shard: ShardId): void {
    this.#table.forgetShard(shard);
  }
}
