import type { Random } from '../../../../../src/base/random.js';
import { type FieldTable, type FieldValue, longField, type Properties, textField } from '../../../../../src/protocols/amqp/wire/fields.js';

export const QUEUES: readonly string[] = ['q0', 'q1', 'q2', 'q3', 'q4', 'q5', 'quorum', 'stream'];
export const EXCHANGES: readonly string[] = ['x0', 'x1', 'x2', 'x3', 'amq.direct', 'amq.fanout', 'amq.topic', 'amq.match'];
export const KEYS: readonly string[] = ['a', 'a.b', 'a.*', '#', '#.b.#', '3'];
export const EXCHANGE_TYPES: readonly string[] = [
  'direct',
  'fanout',
  'topic',
  'headers',
  'x-delayed-message',
  'x-consistent-hash',
  'x-random',
];

const ODD_TEXTS = [
  ...['', ' ', '.', '..', '\0', '\r\n', '__proto__', 'constructor', '$SYS.a', 'a/+/#', '/', '%', '💥', '\udcff\udc80'],
  ...['0', '-1', '1e3', '99999999999999999999999', '4294967296', 'amq.', 'amq.gen-a', 'amq.rabbitmq.trace', 'amq.default'],
  ...['amq.rabbitmq.reply-to', 'amq.rabbitmq.reply-to.', 'amq.rabbitmq.reply-to.a.b', 'amq.rabbitmq.reply-to.0.0.0'],
  ...['x'.repeat(255), '#.'.repeat(127), `${'#.*.'.repeat(60)}z`, 'a.'.repeat(127), 'ä'.repeat(127)],
];
const WORDS = [
  ...['classic', 'quorum', 'stream', 'drop-head', 'reject-publish', 'reject-publish-dlx', 'at-least-once', 'all', 'any', 'any-with-x'],
  ...['first', 'last', 'next', '1h', '7D', '0s', 'failed', 'guest', 'expired', 'rejected'],
];
const TEXTS = [...ODD_TEXTS, ...WORDS, ...QUEUES, ...EXCHANGES, ...KEYS, ...EXCHANGE_TYPES];
const NAMES = [
  ...['x-queue-type', 'x-expires', 'x-message-ttl', 'x-dead-letter-exchange', 'x-dead-letter-routing-key', 'x-dead-letter-strategy'],
  ...['x-max-length', 'x-max-length-bytes', 'x-overflow', 'x-single-active-consumer', 'x-max-priority', 'x-delivery-limit', 'x-max-age'],
  ...['x-consumer-timeout', 'x-delayed-retry-type', 'x-delayed-retry-min', 'x-delayed-retry-max', 'x-name-prefix', 'x-priority'],
  ...['x-stream-offset', 'x-stream-filter', 'x-stream-filter-value', 'x-stream-match-unfiltered', 'x-stream-max-segment-size-bytes'],
  ...['alternate-exchange', 'x-delayed-type', 'hash-header', 'hash-property', 'x-match', 'CC', 'BCC', 'x-delay', 'x-death'],
  ...['x-delivery-count', 'count', 'queue', 'reason', 'routing-keys', 'a', 'b', '', '__proto__', '\udcfe'],
];
const NUMBERS = [0, 1, 1, 2, 3, 10, 127, 128, 255, 256, 1000, 65_535, 2 ** 31 - 1, 2 ** 31, 2 ** 32 - 1, -1];
const BIG_NUMBERS = [...NUMBERS.map(BigInt), 2n ** 32n, 2n ** 53n + 1n, 2n ** 63n - 1n, -(2n ** 63n)];
const FLOATS = [0, -0, 0.5, 1e308, Number.NaN, Number.POSITIVE_INFINITY];
const TEXT_PROPERTIES = [
  'contentType',
  'contentEncoding',
  'correlationId',
  'replyTo',
  'expiration',
  'messageId',
  'type',
  'userId',
  'appId',
];

/** Values that mean something to the broker, and those at the edges of their types. */
export class Values {
  readonly random: Random;

  constructor(random: Random) {
    this.random = random;
  }

  pick<Value>(choices: readonly Value[]): Value {
    return choices[this.random.below(choices.length)];
  }

  oneIn(count: number): boolean {
    return this.random.below(count) === 0;
  }

  text(): string {
    return this.pick(TEXTS);
  }

  number(): number {
    return this.pick(NUMBERS);
  }

  bigNumber(): bigint {
    return this.pick(BIG_NUMBERS);
  }

  table(depth = 0): FieldTable {
    return Array.from({ length: 1 + this.random.below(3) }, () => [this.pick(NAMES), this.#field(depth)] as const);
  }

  /** Changes one of them. */
  properties(given: Properties): Properties {
    const choice = this.random.below(8);
    if (choice < 4) return { ...given, headers: this.table() };
    if (choice === 4) return { ...given, priority: this.number(), deliveryMode: this.number(), timestamp: this.bigNumber() };
    return { ...given, [this.pick(TEXT_PROPERTIES)]: this.text() };
  }

  #field(depth: number): FieldValue {
    switch (this.random.below(depth < 3 ? 14 : 11)) {
      case 0:
        return this.oneIn(3) ? { type: 'V', value: null } : { type: 't', value: this.oneIn(2) };
      case 1:
        return { type: this.pick(['b', 'B', 's', 'u', 'I', 'i'] as const), value: this.number() };
      case 2:
        return { type: this.pick(['l', 'T'] as const), value: this.bigNumber() };
      case 3:
        return this.oneIn(3)
          ? { type: 'D', value: { scale: this.number(), digits: this.number() } }
          : { type: 'd', value: this.pick(FLOATS) };
      case 4:
        return { type: this.pick(['S', 'x'] as const), value: Buffer.alloc(this.pick([0, 1, 256, 2000]), this.pick([0, 0x61, 0xff])) };
      case 5:
      case 6:
        return longField(this.number());
      case 11:
      case 12:
        return { type: 'A', value: Array.from({ length: this.random.below(4) }, () => this.#field(depth + 1)) };
      case 13:
        return { type: 'F', value: this.table(depth + 1) };
      default:
        return textField(this.text());
    }
  }
}
