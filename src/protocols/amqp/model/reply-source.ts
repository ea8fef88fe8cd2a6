import { AMQP_DROP } from '../../../telemetry/metrics/drops.js';
import type { Message } from '../message/ports.js';
import { copyOfMessage } from '../message/record.js';
import type { QueueEntry } from '../topology/ports.js';
import type { ModelContext } from './context.js';
import { replyQueue } from './direct-replies.js';
import type { SubscribeOptions, SubscriptionEvents } from './ports.js';
import { Source, type SourceOwner } from './subscriptions.js';

/** The limits of the replies that wait for credit. Further replies are dropped. */
const CONSUMER_BYTES_MAX = 64 * 2 ** 20;
const SHARD_BYTES_MAX = 256 * 2 ** 20;
/** The memory of a waiting reply, beside its bytes. */
const REPLY_OVERHEAD_BYTES = 512;
const TURN_BYTES_MAX = 2 ** 20;

/** The consumer of a direct reply-to. */
export class ReplySource extends Source {
  override readonly queue: QueueEntry;
  readonly #keepsReplies: boolean;
  /** The replies that wait for credit, oldest first. */
  readonly #waiting = new Set<Message>();
  #waitingBytes = 0;
  #credit = 0;
  #isResuming = false;

  /** @param keepsReplies false for AMQP 1.0, where the client grants the credit. RabbitMQ drops a reply that finds none there too. */
  constructor(
    context: ModelContext,
    owner: SourceOwner,
    vhostId: number,
    options: SubscribeOptions,
    events: SubscriptionEvents,
    keepsReplies: boolean,
  ) {
    super(context, owner, options, events);
    this.#keepsReplies = keepsReplies;
    this.queue = replyQueue(vhostId, context.replies.open({ vhostId, take: (message) => this.#take(message) }));
  }

  override grant(messages: number): void {
    this.#credit += messages;
    this.#resumeLater();
  }

  override drain(done: () => void): void {
    this.#credit = 0;
    done();
  }

  override cancel(done: () => void): void {
    this.close(false);
    done();
  }

  override close(isFailure: boolean): void {
    super.close(isFailure);
    this.context.replies.close(this.queue.name);
    this.#waiting.clear();
    this.#count(-this.#waitingBytes);
  }

  #take(message: Message): void {
    const { replies, parts } = this.context;
    if (this.#credit > 0 && this.#waiting.size === 0) {
      this.#credit -= 1;
      this.pass([{ message, offset: -1 }]);
    } else if (this.#keepsReplies && this.#waitingBytes < CONSUMER_BYTES_MAX && replies.waitingBytes < SHARD_BYTES_MAX) {
      this.#waiting.add(copyOfMessage(message));
      this.#count(bytesOf(message));
    } else parts.counts[AMQP_DROP.congested] += 1;
  }

  #resumeLater(): void {
    if (this.#isResuming || this.#credit <= 0 || this.#waiting.size === 0) return;
    this.#isResuming = true;
    this.context.parts.later(() => {
      this.#isResuming = false;
      this.#passWaiting();
      this.#resumeLater();
    });
  }

  #passWaiting(): void {
    const replies: { message: Message; offset: number }[] = [];
    let bytes = 0;
    for (const message of this.#waiting) {
      if (replies.length >= this.#credit || bytes >= TURN_BYTES_MAX) break;
      this.#waiting.delete(message);
      replies.push({ message, offset: -1 });
      bytes += bytesOf(message);
    }
    this.#credit -= replies.length;
    this.#count(-bytes);
    if (replies.length > 0) this.pass(replies);
  }

  #count(bytes: number): void {
    this.#waitingBytes += bytes;
    this.context.replies.waitingBytes += bytes;
  }
}

function bytesOf({ body, properties, sections }: Message): number {
  return body.length + properties.length + (sections?.length ?? 0) + REPLY_OVERHEAD_BYTES;
}
