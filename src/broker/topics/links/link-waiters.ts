import { COUNT } from '../../../telemetry/metrics/slots.js';
import type { ConnectionId } from '../../../transport/ports.js';
import type { ShardId } from '../../core/model.js';
import type { TopicConnection } from '../clients/topic-connection.js';
import { topicConnectionAt } from '../clients/topic-connection.js';
import type { ShardContext } from '../context.js';
import { pause, resume } from '../flow/throttle.js';
import type { LinkThrottle } from './run-ports.js';

/** The publishers that are not read while the link to another shard is congested. */
export class LinkWaiters implements LinkThrottle {
  readonly #context: ShardContext;
  readonly #byShard = new Map<ShardId, ConnectionId[]>();

  constructor(context: ShardContext) {
    this.#context = context;
  }

  hold(connection: TopicConnection, shard: ShardId): void {
    if (connection.isHeldByLink) return;
    connection.isHeldByLink = true;
    const waiters = this.#byShard.get(shard) ?? [];
    waiters.push(connection.id);
    this.#byShard.set(shard, waiters);
    this.#context.counts[COUNT.publishersPaused] += 1;
    pause(this.#context, connection);
  }

  /** The link moves again. */
  release(shard: ShardId): void {
    const waiters = this.#byShard.get(shard) ?? [];
    this.#byShard.delete(shard);
    for (const id of waiters) {
      const connection = topicConnectionAt(this.#context.connections, id);
      if (connection === null || !connection.isHeldByLink) continue;
      connection.isHeldByLink = false;
      resume(this.#context, connection);
    }
  }
}
