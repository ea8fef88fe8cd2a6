import type { ShardOrder } from '../serving/shard/orders.js';

/** What shards are told of the catalogue. It is held back until the streams of the settings are in it: that is what a shard that starts waits for. */
export class HeldOrders {
  readonly #post: (order: ShardOrder) => void;
  /** Null: nothing is held any more. */
  #held: ShardOrder[] | null = [];

  constructor(post: (order: ShardOrder) => void) {
    this.#post = post;
  }

  /** The whole catalogue makes what came before it pointless. */
  tell(order: ShardOrder): void {
    if (this.#held === null) this.#post(order);
    else if (order.kind === 'catalogue') this.#held = [order];
    else this.#held.push(order);
  }

  release(): void {
    const held = this.#held ?? [];
    this.#held = null;
    for (const order of held) this.#post(order);
  }
}
