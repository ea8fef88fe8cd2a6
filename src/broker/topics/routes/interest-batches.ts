import type { ShardId } from '../../core/model.js';
import { PAGE_CHARACTERS_MAX, PAGE_FILTERS_MAX } from '../filters/watch-requests.js';
import type { PeerMessage } from '../peer-messages.js';

interface Batch {
  readonly messages: PeerMessage[];
  characters: number;
}

/** Joins the messages about filters that one turn sends to a shard. Any other message sends the batch first, so the order stays. */
export class InterestBatches {
  readonly #send: (to: ShardId, message: PeerMessage) => void;
  readonly #open = new Map<ShardId, Batch>();

  constructor(send: (to: ShardId, message: PeerMessage) => void) {
    this.#send = send;
  }

  send(to: ShardId, message: PeerMessage): void {
    const isEmptyAnswer = message.kind === 'interest-added' && message.retained.length + message.more.length === 0;
    if (!isEmptyAnswer && !('filter' in message)) {
      if (this.#open.size > 0) this.#close(to);
      this.#send(to, message);
      return;
    }
    const batch = this.#open.get(to) ?? { messages: [], characters: 0 };
    this.#open.set(to, batch);
    batch.messages.push(message);
    if ('filter' in message) batch.characters += message.filter.length;
    if (batch.messages.length >= PAGE_FILTERS_MAX || batch.characters >= PAGE_CHARACTERS_MAX) this.#close(to);
  }

  endTurn(): void {
    if (this.#open.size > 0) for (const to of this.#open.keys()) this.#close(to);
  }

  discard(to: ShardId): void {
    this.#open.delete(to);
  }

  #close(to: ShardId): void {
    const messages = this.#open.get(to)?.messages;
    if (messages === undefined) return;
    this.#open.delete(to);
    this.#send(to, messages.length === 1 ? messages[0] : { kind: 'interest-batch', messages });
  }
}
