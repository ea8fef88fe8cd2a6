import type { BufferPool } from '../../../base/buffer-pool.js';
import type { Random } from '../../../base/random.js';
import type { FrontRequests } from '../../../broker/core/peers/ports.js';
import type { Queues } from '../../../broker/queues/ports.js';
import type { Vhosts } from '../access/ports.js';
import type { Crossing } from '../crossing/ports.js';
import type { Topology } from '../topology/ports.js';
import type { ClientTraffic } from './traffic.js';

/** What the model of a shard stands on. */
export interface ModelParts {
  readonly queues: Queues;
  readonly topology: Topology;
  readonly crossing: Crossing;
  readonly peers: FrontRequests;
  readonly vhosts: Vhosts;
  readonly random: Random;
  readonly buffers: BufferPool;
  /** The shard's counters. */
  readonly counts: Float64Array;
  /** The time of the current turn, in milliseconds since the epoch. */
  nowMs(): number;
  /** Runs the work in a later turn. */
  later(work: () => void): void;
  readonly traffic: ClientTraffic;
  settings(): { readonly messageBytesMax: number };
}
