import type { Random } from '../../../base/random.js';
import { type FieldValue, fieldOf, integerOf, textOf } from '../wire/fields.js';
import { itemsOf } from './few.js';
import { type Binding, type BindingArguments, DELAYED, type Exchange, type Graph, Queue } from './graph.js';
import type { ExchangeEntry, QueueEntry, RoutedMessage, Routing } from './ports.js';
import type { RoutingBudget } from './routing-budget.js';
import { textIn, valueKey } from './values.js';

/** A step is a binding, a key, a header or a word of a pattern that is looked at. So many take about a tenth of a second. */
const STEPS_MAX = 1_000_000;

const NO_EXCHANGES: readonly ExchangeEntry[] = [];
const NOWHERE: Routing = { queues: [], reachesTopics: false, delayedBy: NO_EXCHANGES, isCacheable: true };

export const EXCHANGE_TYPES: readonly string[] = [
  'direct',
  'fanout',
  'topic',
  'headers',
  DELAYED,
  'x-consistent-hash',
  'x-modulus-hash',
  'x-random',
  'x-local-random',
];

export interface RoutingParts {
  readonly random: Random;
  readonly budget?: RoutingBudget;
}

/** See `VhostView.route`. */
export function route(
  graph: Graph,
  name: string,
  keys: readonly string[],
  message: () => RoutedMessage,
  isDue: boolean,
  { random, budget }: RoutingParts,
): Routing {
  if (name === '') return routeByName(graph, keys);
  const exchange = graph.exchanges.get(name);
  if (exchange === undefined) return NOWHERE;
  const walk = new Walk(graph, keys, message, isDue, random);
  const routing = walk.from(exchange);
  budget?.spend(walk.steps);
  return routing;
}

function routeByName(graph: Graph, keys: readonly string[]): Routing {
  const queues: QueueEntry[] = [];
  for (const key of keys.length === 1 ? keys : new Set(keys)) {
    const queue = graph.queues.get(key);
    if (queue !== undefined) queues.push(queue.entry);
  }
  return { queues, reachesTopics: false, delayedBy: NO_EXCHANGES, isCacheable: true, meters: graph.exchanges.get('')?.meters };
}

/** The milliseconds of the header `x-delay`, which may be a number or its digits. 0: the message is not delayed. */
export function delayOf({ headers }: RoutedMessage): number {
  const field = fieldOf(headers, 'x-delay');
  const ms = field?.type === 'f' || field?.type === 'd' ? field.value : (integerOf(field) ?? Number(textOf(field)));
  return Number.isFinite(ms) && ms >= 1 ? Math.trunc(ms) : 0;
}

/** The way of one message through the exchanges. Each exchange is visited once, so cycles end. */
class Walk {
  readonly #graph: Graph;
  readonly #keys: readonly string[];
  readonly #read: () => RoutedMessage;
  readonly #isDue: boolean;
  readonly #random: Random;
  readonly #exchanges = new Set<Exchange>();
  readonly #queues = new Set<QueueEntry>();
  #matches = 0;
  #steps = 0;
  #isCacheable = true;
  #message: RoutedMessage | undefined;
  /** A value is replaced by its `valueKey` at its first comparison. */
  #headers: Map<string, FieldValue | string> | undefined;

  constructor(graph: Graph, keys: readonly string[], read: () => RoutedMessage, isDue: boolean, random: Random) {
    this.#graph = graph;
    this.#keys = keys.length === 1 ? keys : [...new Set(keys)];
    this.#read = read;
    this.#isDue = isDue;
    this.#random = random;
  }

  get steps(): number {
    return this.#steps;
  }

  from(first: Exchange): Routing {
    let reachesTopics = false;
    let delayedBy: ExchangeEntry[] | undefined;
    // The loop also visits the exchanges that are added while it runs.
    for (const exchange of this.#exchanges.add(first)) {
      const { entry, alternate } = exchange;
      reachesTopics ||= entry.name === 'amq.topic';
      if (entry.type === DELAYED && !this.#isDue && delayOf(this.#content()) > 0) {
        delayedBy ??= [];
        delayedBy.push(entry);
        continue;
      }
      this.#matches = 0;
      this.#match(exchange);
      if (this.#steps > STEPS_MAX) return { ...NOWHERE, queues: [...this.#queues], isCacheable: false, isCutShort: true };
      const next = this.#matches === 0 && alternate !== null ? this.#graph.exchanges.get(alternate) : undefined;
      if (next !== undefined) this.#exchanges.add(next);
    }
    const isCacheable = this.#isCacheable && !this.#isDue;
    const meters = this.#exchanges.size === 1 ? first.meters : Array.from(this.#exchanges, (exchange) => exchange.meters[0]);
    return { queues: [...this.#queues], reachesTopics, delayedBy: delayedBy ?? NO_EXCHANGES, isCacheable, meters };
  }

  #match(exchange: Exchange): void {
    const { bindings, byKey, patterns } = exchange;
    if (bindings.size === 0) return;
    switch (exchange.routingType) {
      case 'direct':
      case 'topic':
        for (const key of this.#keys) {
          this.#followAll(itemsOf(byKey.get(key)));
          const steps = patterns?.match(key, STEPS_MAX - this.#steps, (pattern) => this.#followAll(itemsOf(byKey.get(pattern))));
          this.#steps += 1 + (steps ?? 0);
          if (this.#steps > STEPS_MAX) return;
        }
        return;
      case 'fanout':
        this.#followAll(bindings);
        return;
      case 'headers':
        for (const binding of bindings) if (this.#steps <= STEPS_MAX && this.#hasHeaders(binding.arguments)) this.#follow(binding);
        return;
      case 'x-consistent-hash':
        this.#follow(this.#heaviest(exchange.list, this.#hash(this.#hashedText(exchange.entry))));
        return;
      case 'x-modulus-hash':
        this.#follow(exchange.list[this.#hash(this.#keys.join('\n')) % bindings.size]);
        return;
      default:
        // Every queue is equally near to every node, so x-local-random is the same as x-random.
        this.#isCacheable = false;
        this.#follow(exchange.list[this.#random.below(bindings.size)]);
    }
  }

  #followAll(bindings: Iterable<Binding>): void {
    for (const binding of bindings) this.#follow(binding);
  }

  #follow({ destination }: Binding): void {
    this.#matches += 1;
    this.#steps += 1;
    if (destination instanceof Queue) this.#queues.add(destination.entry);
    else this.#exchanges.add(destination);
  }

  #content(): RoutedMessage {
    this.#isCacheable = false;
    this.#message ??= this.#read();
    return this.#message;
  }

  #hasHeaders({ tests, needsAll }: BindingArguments): boolean {
    for (const [name, value] of tests) if (this.#hasHeader(name, value) !== needsAll) return !needsAll;
    return needsAll;
  }

  #hasHeader(name: string, wanted: string | null): boolean {
    this.#steps += 1;
    // The reversal lets the first of two equal names count.
    this.#headers ??= new Map([...(this.#content().headers ?? [])].reverse());
    const found = this.#headers.get(name);
    if (found === undefined || wanted === null) return found !== undefined;
    if (typeof found === 'string') return found === wanted;
    const key = valueKey(found);
    this.#headers.set(name, key);
    return key === wanted;
  }

  #hashedText({ arguments: all }: ExchangeEntry): string {
    const header = textIn(all, 'hash-header');
    if (header !== undefined) {
      const value = fieldOf(this.#content().headers, header);
      return value === undefined ? '' : valueKey(value);
    }
    const property = textIn(all, 'hash-property');
    if (property === undefined) return this.#keys.join('\n');
    const { messageId, correlationId, timestamp } = this.#content();
    return String((property === 'message_id' ? messageId : property === 'correlation_id' ? correlationId : timestamp) ?? '');
  }

  /** Weighted rendezvous hashing: a binding that comes or goes moves only the keys that it wins or had won. The binding key is the weight. */
  #heaviest(bindings: readonly Binding[], hash: number): Binding {
    let best = bindings[0];
    let bestScore = 0;
    for (const binding of bindings) {
      if (this.#steps > STEPS_MAX) break;
      const fraction = (this.#hash(binding.destination.entry.name, hash) + 0.5) / 2 ** 32;
      const score = Number(binding.routingKey) / -Math.log(fraction);
      if (score <= bestScore) continue;
      best = binding;
      bestScore = score;
    }
    return best;
  }

  #hash(text: string, seed?: number): number {
    this.#steps += 1 + (text.length >> 5);
    return hashOf(text, seed);
  }
}

/** FNV-1a with the final mix of MurmurHash3. A change of it would send the keys of running applications to other queues. */
function hashOf(text: string, seed = 0x811c9dc5): number {
  let hash = seed;
  for (let at = 0; at < text.length; at += 1) hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193);
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}
