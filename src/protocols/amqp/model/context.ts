import { PropertiesView } from '../wire/properties.js';
import { DirectReplies } from './direct-replies.js';
import type { ModelParts } from './parts.js';
import { Publisher } from './publisher.js';

const REQUESTS_PER_TURN = 512;

/** The state that the clients of one shard share. It also batches their requests. */
export class ModelContext {
  readonly parts: ModelParts;
  readonly publisher: Publisher;
  readonly replies: DirectReplies;
  readonly view: PropertiesView = new PropertiesView();
  /** The subscriptions that have collected grants or acknowledgements. */
  readonly unflushed: Set<{ flush(): void }> = new Set();
  #isFlushDue = false;

  constructor(parts: ModelParts) {
    this.parts = parts;
    this.publisher = new Publisher(parts, () => this.flush());
    this.replies = new DirectReplies(parts.peers);
  }

  flush(): void {
    this.publisher.flush();
    this.parts.crossing.flush();
    for (const subscription of this.unflushed) {
      this.unflushed.delete(subscription);
      subscription.flush();
    }
  }

  /** Lets the outcomes that come one by one in this turn leave together. */
  flushLater(): void {
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    this.parts.later(() => {
      this.#isFlushDue = false;
      this.flush();
    });
  }

  /** Runs a request behind everything that was asked before it, when the topology can be read. */
  inOrder(request: () => void): void {
    this.flush();
    this.publisher.whenSent(() => this.parts.topology.whenReady(request));
  }

  /** Makes a request for each item. A short list is done within the call, and a long one over several turns. */
  inTurns<Item>(items: readonly Item[], request: (item: Item) => void, done?: () => void, from = 0): void {
    const to = from + REQUESTS_PER_TURN;
    for (const item of items.slice(from, to)) request(item);
    if (to < items.length) this.parts.later(() => this.inTurns(items, request, done, to));
    else done?.();
  }

  /** Wraps a callback of a wire, which may publish, grant or settle. It is dropped once its owner is closed. */
  answering<Value>(owner: { readonly isClosed: boolean }, done: (value: Value) => void): (value: Value) => void {
    return (value) => {
      if (owner.isClosed) return;
      done(value);
      this.flush();
    };
  }
}
