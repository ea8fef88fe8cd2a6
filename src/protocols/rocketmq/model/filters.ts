import { hashOfText } from '../../../base/fnv.js';
import type { MessageCodec } from '../../../broker/streams/partitions/ports.js';
import type { Dialect } from '../../../wire/selector/selector.js';
import { compileSelector } from '../../../wire/selector/selector.js';
import { SelectorFault } from '../../../wire/selector/tokens.js';
import type { StoredMessage } from './message.js';
import { messageOf, sizeOfMessage } from './message.js';
import { PROPERTY, parseProperties, propertyIn } from './properties.js';
import { quoted, Refusal } from './refusal.js';

/* A filter crosses to the leader of a partition as a text: its type, a space and its expression. The empty text accepts every message. */

type Matcher = (message: StoredMessage) => boolean;

export const ALL_MESSAGES = '';
const EXPRESSION_LENGTH_MAX = 16_384;
const MATCHERS_MAX = 512;

const SQL_92: Dialect<ReadonlyMap<string, string>> = {
  isJms: true,
  hasOnlyText: true,
  field: (name) => (properties) => properties.get(name) ?? null,
  nowMs: null,
};

/** Accepts the messages that have this key or id. */
export function keyFilter(key: string): string {
  return `KEY ${key}`;
}

/** Converts and filters records for RocketMQ's consumers. It remembers the filters that it has compiled. */
export class FilteringCodec implements MessageCodec<StoredMessage> {
  readonly messageOf: typeof messageOf = messageOf;
  readonly sizeOf: typeof sizeOfMessage = sizeOfMessage;
  readonly #matchers = new Map<string, Matcher>();

  /** @throws Refusal if the subscription is not valid. */
  filterOf(type: string, expression: string): string {
    if (type !== 'TAG' && type !== 'SQL92') throw new Refusal('bad-filter', `filter type ${quoted(type)} is not known; use TAG or SQL92`);
    if (expression.length > EXPRESSION_LENGTH_MAX)
      throw new Refusal('bad-filter', `the filter exceeds ${EXPRESSION_LENGTH_MAX} characters`);
    if (type === 'TAG') return expression === '' || expression === '*' ? ALL_MESSAGES : `TAG ${expression}`;
    const filter = `SQL ${expression}`;
    try {
      this.matcherOf(filter);
    } catch (error) {
      if (!(error instanceof SelectorFault)) throw error;
      throw new Refusal('bad-filter', `SQL92 filter ${quoted(expression)} is not valid: ${error.message}`);
    }
    return filter;
  }

  matcherOf(filter: string): Matcher {
    const known = this.#matchers.get(filter);
    if (known !== undefined) return known;
    const matcher = compile(filter.slice(0, 3), filter.slice(4));
    if (this.#matchers.size >= MATCHERS_MAX) this.#matchers.clear();
    this.#matchers.set(filter, matcher);
    return matcher;
  }

  /** Messages without a message group keep the order of their queue among themselves. */
  orderingKeyOf({ properties }: StoredMessage): number {
    return 1 + (hashOfText(propertyIn(properties, PROPERTY.messageGroup) ?? '') >>> 0);
  }
}

function compile(type: string, expression: string): Matcher {
  if (type === 'SQL') {
    const selects = compileSelector(expression, SQL_92);
    return ({ properties }) => selects(parseProperties(properties));
  }
  if (type === 'KEY')
    return ({ properties }) =>
      propertyIn(properties, PROPERTY.id) === expression || propertyIn(properties, PROPERTY.keys)?.split(' ').includes(expression) === true;
  const tags = new Set(expression.split('||').map((tag) => tag.trim()));
  tags.delete('');
  return tags.size === 0 ? () => true : ({ properties }) => tags.has(propertyIn(properties, PROPERTY.tag) ?? '');
}
