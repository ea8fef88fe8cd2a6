import type { BufferPool } from '../../../base/buffer-pool.js';
import type { ShardId } from '../../../broker/core/model.js';
import type { RunRows } from '../../../broker/topics/messages/run-rows.js';
import type { PeerLinks, RunLinks } from '../../../broker/topics/ports.js';

/** Takes the rows from word `first` to word `end`. They are valid during the call, and their frames until the transport's next `submit`. */
export type OnBatch = (from: ShardId, rows: RunRows, first: number, end: number) => void;

/** The way from one shard to all others: rings within a node that is a broker by itself, or the links of a cluster. */
export interface ShardLinks extends PeerLinks, RunLinks {
  /** The memory of bulk messages that came in. */
  readonly buffers: BufferPool;
  /** Bytes that wait for peers. */
  readonly bytesWaiting: number;
  /** Messages of runs that were dropped because a peer did not keep up. */
  readonly droppedMessages: number;
  /** @param hasKeptMemory the link has begun again, to the same incarnation of a lane. */
  onPeerReplaced: (peer: ShardId, hasKeptMemory?: boolean) => void;
  onRuns: OnBatch;
  onAppends: OnBatch;
  onRunDropped: (count: number) => void;
  /** Ends a turn. */
  flush(): void;
}
