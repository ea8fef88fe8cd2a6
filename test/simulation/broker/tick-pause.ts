/**
 * An idle shard runs up to five ticks of 100 ms at once (src/runtime/serving/shard/resting-ticks.ts), and the shard of an idle lane four
 * (src/runtime/cluster/member/bundled-ticks.ts). After the faults, a shard that has had no tick for longer than this has ended.
 */
export const TICK_PAUSE_MS_MAX = 600;
