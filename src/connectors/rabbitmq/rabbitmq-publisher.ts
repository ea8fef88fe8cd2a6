import type { ConfirmChannel, Message, Options } from 'amqplib';
import { BadValue } from '../../base/values.js';
import { bufferOf, hasPlaceholders } from '../messaging/outgoing.js';
import { type Batch, type Refusal, Refused, type Row, type SinkWriter, type Target, Unavailable } from '../ports.js';
import { bodyOfRow, convertRows } from '../rows/row.js';
import { compileTemplate } from '../rows/template.js';
import { AmqpLink } from './amqp-link.js';
import { propertiesOfRow } from './amqp-messages.js';
import { isShortString, type RabbitmqSinkOptions } from './rabbitmq-options.js';

/** RabbitMQ names its limit only when it closes the channel over a message. */
const TOO_LARGE = /message size \d+ is larger than (?:configured )?max size (\d+)/;
/** A topic permission forbids one routing key. */
const FORBIDDEN_ROUTE = /ACCESS_REFUSED - (?:write )?access to topic '/;
const PRECONDITION_FAILED = 406;
/** A whole batch may come back. */
const RETURNED_BYTES_MAX = 128 * 2 ** 20;

interface Publish {
  readonly routingKey: string;
  readonly body: Buffer;
  readonly properties: Options.Publish;
}

/** The writer of a RabbitMQ sink. */
export class RabbitmqPublisher implements SinkWriter {
  readonly takesRawPayloads = true;
  readonly dropsExpired = true;
  readonly #target: Target<RabbitmqSinkOptions>;
  readonly #options: RabbitmqSinkOptions;
  readonly #routingKeyOf: (row: Row) => string;
  readonly #hasFixedRoute: boolean;
  #link: AmqpLink;
  #isClosed = false;
  #channel: ConfirmChannel | null = null;
  #bodyBytesMax = Number.POSITIVE_INFINITY;

  static async open(target: Target<RabbitmqSinkOptions>): Promise<RabbitmqPublisher> {
    return new RabbitmqPublisher(await AmqpLink.open(target), target);
  }

  private constructor(link: AmqpLink, target: Target<RabbitmqSinkOptions>) {
    const { options } = target;
    const template = options.queue || options.routing_key;
    this.#link = link;
    this.#target = target;
    this.#options = options;
    this.#routingKeyOf = template === '' ? dottedTopicOf : compileTemplate(template);
    this.#hasFixedRoute = template !== '' && !hasPlaceholders(template);
  }

  async check(): Promise<readonly string[]> {
    const { queue, exchange } = this.#options;
    const channel = await this.#openChannel();
    if (exchange !== '') await this.#link.explained(() => channel.checkExchange(exchange));
    else if (this.#hasFixedRoute) await this.#link.explained(() => channel.checkQueue(queue));
    return this.#hasFixedRoute ? [] : ['A message that reaches no queue becomes a dead letter.'];
  }

  async write(batch: Batch): Promise<readonly Refusal[]> {
    const publishes = convertRows(batch.rows, (row) => this.#publishOf(row));
    const channel = await this.#openChannel();
    try {
      return await this.#link.explained(() => this.#send(channel, publishes));
    } catch (error) {
      if (error instanceof Error && !this.#hasFixedRoute && FORBIDDEN_ROUTE.test(error.message)) {
        await this.#reconnect();
        const reason = error.message;
        const refusals = publishes.flatMap(({ routingKey }, row) => (reason.includes(`topic '${routingKey}' in`) ? [{ row, reason }] : []));
        throw new Refused(reason, refusals);
      }
      if (!(error instanceof Error && 'code' in error && error.code === PRECONDITION_FAILED)) throw error;
      await this.#reconnect();
      const limit = Number(TOO_LARGE.exec(error.message)?.[1]);
      if (!(limit < this.#bodyBytesMax)) throw new Refused(error.message);
      this.#bodyBytesMax = limit;
      return await this.write(batch); // Now the conversion names the rows that are too large.
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#link.close();
  }

  /** A new channel is not enough: amqplib reuses the number of a closed one while that one's frames are still queued. */
  async #reconnect(): Promise<void> {
    await this.#link.close();
    this.#link = await AmqpLink.open(this.#target);
    this.#channel = null;
    if (this.#isClosed) await this.#link.close();
  }

  async #openChannel(): Promise<ConfirmChannel> {
    this.#channel ??= await this.#link.openChannel();
    return this.#channel;
  }

  #publishOf(row: Row): Publish {
    const routingKey = this.#routingKeyOf(row);
    if (!isShortString(routingKey)) throw new BadValue('the routing key has more than 255 bytes');
    const body = bufferOf(bodyOfRow(row));
    if (body.length > this.#bodyBytesMax) throw new BadValue(`the server takes messages of at most ${this.#bodyBytesMax} bytes`);
    return { routingKey, body, properties: propertiesOfRow(row) };
  }

  /** A message without a route is returned first, and then confirmed like any other. */
  async #send(channel: ConfirmChannel, publishes: readonly Publish[]): Promise<Refusal[]> {
    const returned = new Set<unknown>();
    const onReturn = ({ properties }: Message): void => {
      if (returned.size < publishes.length) returned.add(properties.messageId);
    };
    channel.on('return', onReturn);
    this.#link.expect(RETURNED_BYTES_MAX);
    try {
      for (const { routingKey, body, properties } of publishes) channel.publish(this.#options.exchange, routingKey, body, properties);
      await channel.waitForConfirms().catch((cause) => {
        throw new Unavailable('the server rejected a message: a queue may be full or without a leader', { cause });
      });
    } finally {
      channel.off('return', onReturn);
    }
    const refusals = publishes.flatMap(({ routingKey, properties }, row) =>
      returned.has(properties.messageId) ? [{ row, reason: `the routing key ${JSON.stringify(routingKey)} reaches no queue` }] : [],
    );
    if (this.#hasFixedRoute && refusals.length > 0) throw new Error(refusals[0].reason);
    return refusals;
  }
}

/** Swaps slashes and dots, as RabbitMQ's own MQTT plugin does. */
function dottedTopicOf({ record }: Row): string {
  return record.topic?.replace(/[/.]/g, (separator) => (separator === '/' ? '.' : '/')) ?? record.stream;
}
