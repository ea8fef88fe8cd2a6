import type { Channel, Message } from 'amqplib';
import { STORE_BYTES } from '../messaging/destination.js';
import type { NewMessage, SourceInlet, SourceReader, Target } from '../ports.js';
import { AmqpLink } from './amqp-link.js';
import { messageOfDelivery } from './amqp-messages.js';
import type { RabbitmqSourceOptions } from './rabbitmq-options.js';

const LAG_PERIOD_MS = 2000;
/** RabbitMQ limits the unacknowledged messages only by their number. */
const WAITING_BYTES_MAX = 128 * 2 ** 20;
/** This is the default priority, but RabbitMQ refuses the argument for a stream, whose reader would miss messages while it reconnects. */
const NOT_A_STREAM = { 'x-priority': 0 };
const STREAM_REFUSAL = /invalid arg 'x-priority'.*stream/;

/** The reader of a RabbitMQ source. */
export class RabbitmqConsumer implements SourceReader {
  readonly #link: AmqpLink;
  readonly #options: RabbitmqSourceOptions;
  readonly #waiting: Message[] = [];
  #waitingBytes = 0;
  /** Why no more deliveries are taken. The server sends the dropped ones again on the next connection. */
  #ending: Error | null = null;
  #isClosed = false;
  #wake: () => void = () => {};

  static async open(target: Target<RabbitmqSourceOptions>): Promise<RabbitmqConsumer> {
    return new RabbitmqConsumer(await AmqpLink.open(target), target.options);
  }

  private constructor(link: AmqpLink, options: RabbitmqSourceOptions) {
    this.#link = link;
    this.#options = options;
  }

  async check(): Promise<readonly string[]> {
    const channel = await this.#link.openChannel();
    const { consumerCount } = await this.#link.explained(() => channel.checkQueue(this.#options.queue));
    await channel.close();
    return consumerCount === 0 ? [] : ['The queue already has a consumer. Each message goes to only one of its consumers.'];
  }

  async run(inlet: SourceInlet): Promise<void> {
    const ticks = setInterval(() => this.#wake(), LAG_PERIOD_MS / 2);
    try {
      await this.#link.explained(() => this.#consume(inlet));
    } catch (error) {
      if (this.#isClosed) return;
      if (!STREAM_REFUSAL.test(String(error))) throw error;
      throw new Error(`the queue ${this.#options.queue} is a stream; the source reads only classic and quorum queues`, { cause: error });
    } finally {
      clearInterval(ticks);
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#wake();
    await this.#link.close();
  }

  async #consume(inlet: SourceInlet): Promise<void> {
    const { queue, prefetch } = this.#options;
    const channel = await this.#link.openChannel();
    channel.on('close', () => this.#wake());
    await channel.prefetch(prefetch);
    this.#link.expect(WAITING_BYTES_MAX);
    await channel.consume(queue, (delivery) => this.#onDelivery(delivery), { arguments: NOT_A_STREAM });
    let lagDueMs = 0;
    while (!this.#isClosed) {
      if (this.#link.fault !== null) throw this.#link.fault;
      if (performance.now() >= lagDueMs) {
        inlet.noteLag((await channel.checkQueue(queue)).messageCount + this.#waiting.length);
        lagDueMs = performance.now() + LAG_PERIOD_MS;
      } else if (this.#waiting.length > 0) await this.#storeSome(channel, inlet);
      else if (this.#ending !== null) {
        await channel.close(); // It follows the last acknowledgement, which a close of the connection may overtake.
        throw this.#ending;
      } else await this.#nextEvent();
    }
  }

  #nextEvent(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve;
    });
  }

  #onDelivery(delivery: Message | null): void {
    this.#link.expect(WAITING_BYTES_MAX);
    if (this.#ending !== null) return;
    if (delivery === null)
      this.#ending = new Error(`the server cancelled the consumer: the queue ${this.#options.queue} may have been deleted`);
    else if (this.#waitingBytes > WAITING_BYTES_MAX || this.#waiting.length > this.#options.prefetch)
      this.#ending = new Error('the server sent more than the source can hold: lower the option prefetch');
    else {
      this.#waiting.push(delivery);
      this.#waitingBytes += delivery.content.length;
    }
    this.#wake();
  }

  async #storeSome(channel: Channel, inlet: SourceInlet): Promise<void> {
    const messages: NewMessage[] = [];
    for (let bytes = 0; bytes < STORE_BYTES && messages.length < this.#waiting.length;) {
      const message = messageOfDelivery(this.#waiting[messages.length], this.#options);
      messages.push(message);
      this.#waitingBytes -= message.value.length;
      bytes += message.userHeaders.reduce((sum, [name, value]) => sum + name.length + value.length, message.value.length);
    }
    const deliveries = this.#waiting.splice(0, messages.length);
    await inlet.store(messages, null);
    channel.ack(deliveries[deliveries.length - 1], true);
  }
}
