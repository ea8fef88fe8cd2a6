import type { BufferPool } from '../../base/buffer-pool.js';
import type { ShardId } from '../../broker/core/model.js';
import type { AppendRequest, ForwardedRun, PeerLinks, RunLinks } from '../../broker/topics/ports.js';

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
  onRun: (from: ShardId, run: ForwardedRun, batchEnd?: number) => void;
  onAppend: (from: ShardId, request: AppendRequest, batchEnd?: number) => void;
  onRunDropped: (count: number) => void;
  /** Ends a turn. */
  flush(): void;
}
