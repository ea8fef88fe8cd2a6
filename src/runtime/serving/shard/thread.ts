import type { MessagePort } from 'node:worker_threads';
import { CLOSE_EVENT } from '../../core/threads/hung-thread.js';
import { ThreadCatalogue } from '../../core/threads/thread-catalogue.js';
import { ThreadCells } from '../../core/threads/thread-cells.js';
import type { Membership, ShardHandOver, ShardOrder } from './orders.js';
import type { OpenProtocol } from './parts.js';
import { type ShardPlatform, systemPlatform } from './platform.js';
import { Shard, type ShardPort } from './shard.js';

const BEAT_MS = 100;

/**
 * Runs a shard on this thread until main ends it. An uncaught error ends the thread, in order: main hears why, the
 * WebSocket listener is closed, and the supervisor starts a successor.
 * @param protocols that it serves beside MQTT.
 */
export async function runShard(handOver: ShardHandOver, port: MessagePort, protocols: readonly OpenProtocol[] = []): Promise<void> {
  let shard: Shard | null = null;
  process.on('uncaughtException', (error) => {
    port.postMessage({ kind: 'failed', error });
    try {
      shard?.close();
    } finally {
      process.exit(1);
    }
  });
  process.on(CLOSE_EVENT, () => shard?.close());
  const shardPort: ShardPort = {
    post: (notice) => port.postMessage(notice),
    onOrder: (take) => port.on('message', take),
  };
  shard = await startShard(handOver, shardPort, systemPlatform(handOver), protocols);
}

/** Waits for the catalogue, and opens the shard. Resolves when it serves. */
export async function startShard(
  handOver: ShardHandOver,
  port: ShardPort,
  platform: ShardPlatform,
  protocols: readonly OpenProtocol[] = [],
): Promise<Shard> {
  const orders = new EarlyOrders(port);
  const { catalogue, membership } = await firstCatalogue(handOver, orders, port, platform);
  return await Shard.open(handOver, catalogue, { ...port, onOrder: (take) => orders.deliverTo(take) }, platform, protocols, membership);
}

/** Orders until the shard can take them. The port never stands without a listener: what came then would be lost. */
class EarlyOrders {
  /** Sees each order as it comes. @returns whether it is done with. */
  watch: (order: ShardOrder) => boolean = () => false;
  readonly #waiting: ShardOrder[] = [];
  #take: ((order: ShardOrder) => void) | null = null;

  constructor(port: ShardPort) {
    port.onOrder((order) => {
      if (this.#take !== null) this.#take(order);
      else if (!this.watch(order)) this.#waiting.push(order);
    });
  }

  deliverTo(take: (order: ShardOrder) => void): void {
    this.#take = take;
    for (const order of this.#waiting.splice(0)) take(order);
  }
}

/** The metadata service may be waiting for a majority. Meanwhile the shard beats: it waits, and does not hang. */
async function firstCatalogue(
  handOver: ShardHandOver,
  orders: EarlyOrders,
  port: ShardPort,
  platform: ShardPlatform,
): Promise<{ readonly catalogue: ThreadCatalogue; readonly membership: Membership | null }> {
  const cells = new ThreadCells(handOver.cells);
  const timer = platform.loop.every(BEAT_MS, () => cells.beat(handOver.shard));
  const catalogue = new ThreadCatalogue();
  let membership: Membership | null = null;
  await new Promise<void>((resolve) => {
    orders.watch = (order) => {
      if (order.kind === 'stop') platform.exit();
      if (order.kind === 'drain') port.post({ kind: 'drained' });
      if (order.kind === 'mode') {
        handOver.shape = order.shape;
        membership = order.membership;
        return true;
      }
      if (order.kind !== 'catalogue') return order.kind === 'catalogue-change'; // It is in the whole that is still to come.
      catalogue.load(order.chunks, order.isConfirmed);
      resolve();
      orders.watch = () => false;
      return true;
    };
  });
  timer.cancel();
  return { catalogue, membership };
}

/** What main hands over. */
export function isShardHandOver(value: unknown): value is ShardHandOver {
  return typeof value === 'object' && value !== null && 'shard' in value && 'fromMain' in value && 'cells' in value;
}
