import type { Random } from '../../../../src/base/random.js';
import { countRecords } from '../../../../src/broker/topics/flow/batch-rates.js';
import { budgetOf } from '../../../../src/protocols/kafka/api-budgets.js';
import { APIS } from '../../../../src/protocols/kafka/messages/all.js';
import type { Api, ApiDefinition } from '../../../../src/protocols/kafka/wire/api.js';
import type { Draft, Element, Field, Fields } from '../../../../src/protocols/kafka/wire/fields.js';
import { writeRequestHeader } from '../../../../src/protocols/kafka/wire/headers.js';
import { KafkaWriter } from '../../../../src/protocols/kafka/wire/kafka-writer.js';
import { type Learned, pick, Values } from './values.js';

/* Requests for every API and version, made from the message tables. */

export interface Generated {
  readonly api: Api<ApiDefinition>;
  readonly version: number;
  readonly request: Readonly<Record<string, unknown>>;
  readonly frame: Buffer;
  /** How often the frame is sent, without waiting for responses. */
  readonly times: number;
  /** For the report of a failure. */
  readonly description: string;
}

type Structure = Record<string, unknown>;

const ALL = [...APIS.values()];
/** Mutations leave the length, key, version and correlation id alone, so that the fuzzer knows which response to expect. */
const KEPT_BYTES = 12;
const FRAME_BYTES_MAX = 99 * 2 ** 20;
/** Bounds the duration of a run: each record may have to be delivered to the subscriber. */
const RECORDS_MAX = 300_000;
const SHAPES = ['repeated', 'distinct', 'long names', 'pipelined'] as const;

export class Generator {
  readonly values: Values;
  readonly #random: Random;
  readonly #writer = new KafkaWriter();
  /** The lists of the request that is being made, with their paths. */
  #lists: (readonly [path: string, list: unknown[]])[] = [];
  #largeAt: number;

  constructor(random: Random) {
    this.#random = random;
    this.values = new Values(random);
    this.#largeAt = random.below(ALL.length);
  }

  /** A short request: valid, with extreme values, with mutated bytes, or sent several times. */
  small(learned: Learned): Generated {
    const random = this.#random;
    const api = random.below(4) === 0 ? ALL[3 + random.below(2)] : pick(random, ALL); // Produce and Fetch come more often.
    const version = this.#versionOf(api);
    const kind = pick(random, ['valid', 'valid', 'valid', 'valid', 'valid', 'extreme', 'extreme', 'mutated']);
    this.#lists = [];
    const request = this.#structure(api.definition.request, api.definition.name, version, learned, kind === 'extreme' ? 4 : 0, 0);
    const frame = this.#frameOf(api, version, request);
    if (kind === 'mutated') this.#mutate(frame);
    const times = random.below(100) === 0 ? 8 : 1;
    return { api, version, request, frame, times, description: `${api.definition.name} v${version}, ${kind}` };
  }

  /** A request in which one list is about as long as the budget allows, or a short one that is sent thousands of times. APIs take turns. */
  large(learned: Learned, only: RegExp): Generated {
    const random = this.#random;
    const apis = ALL.filter(({ definition }) => only.test(definition.name));
    this.#largeAt += 1;
    const api = random.below(8) === 0 && apis.includes(ALL[3]) ? ALL[3] : apis[this.#largeAt % apis.length];
    const version = this.#versionOf(api);
    this.#lists = [];
    const request = this.#structure(api.definition.request, api.definition.name, version, learned, 0, 1);
    const shape = this.#lists.length === 0 ? 'pipelined' : pick(random, SHAPES);
    let what = '';
    if (shape !== 'pipelined') {
      const [path, list] = pick(random, this.#lists);
      this.#grow(list, shape, budgetOf(api.definition.key).costMax, api === ALL[3] && random.below(3) > 0);
      what = `, ${list.length} ${path} like ${JSON.stringify(list[0], (_, value) => brief(value)).slice(0, 200)}`;
    }
    const frame = this.#frameOf(api, version, request);
    const times = shape === 'pipelined' ? 2000 : 1;
    return { api, version, request, frame, times, description: `${api.definition.name} v${version}, ${shape}${what}` };
  }

  #versionOf({ definition }: Api<ApiDefinition>): number {
    const [first, last] = definition.versions;
    return first + this.#random.below(last - first + 1);
  }

  /** @param extremeEvery one value in so many is extreme; 0: none. @param lengthMin of lists. */
  #structure(fields: Fields, path: string, version: number, learned: Learned, extremeEvery: number, lengthMin: number): Structure {
    const random = this.#random;
    const elementOf = (element: Element, at: string): unknown =>
      typeof element === 'string'
        ? this.values.scalar(element, at, learned, extremeEvery > 0 && random.below(extremeEvery) === 0)
        : this.#structure(element, at, version, learned, extremeEvery, lengthMin);
    const fieldOf = (field: Field, at: string): unknown => {
      if (typeof field === 'string') return elementOf(field, at);
      if ('type' in field) return elementOf(field.type, at);
      if ('one' in field) return elementOf(field.one, at);
      if (!('list' in field) && random.below(4) === 0) return null;
      if ('maybeOne' in field) return elementOf(field.maybeOne, at);
      const length = lengthMin > 0 ? lengthMin : pick(random, /assignments$/.test(at) ? [0, 0, 1] : [0, 1, 1, 1, 2, 3]);
      const list = Array.from({ length }, () => elementOf('list' in field ? field.list : field.maybeList, at));
      this.#lists.push([at, list]);
      return list;
    };
    const structure: Structure = {};
    for (const [name, field] of Object.entries(fields)) {
      const { since = 0, until = version } = typeof field === 'string' ? {} : field;
      if (since <= version && version <= until) structure[name] = fieldOf(field, `${path}.${name}`);
    }
    return structure;
  }

  /** Repeats the only element of the list. */
  #grow(list: unknown[], shape: (typeof SHAPES)[number], costMax: number, hasLargeBatches: boolean): void {
    const random = this.#random;
    const batch = hasLargeBatches ? pick(random, this.values.largeBatches) : null;
    const first = batch === null ? list[0] : withBatch(list[0], batch);
    const nameLength = shape === 'long names' ? pick(random, [240, 15_000, 32_000]) : 0;
    const { elements, bytes, records } = sizeOf(first);
    const cost = elements * (1 + nameLength / 512) + nameLength / 128;
    const countMax = Math.min((costMax - 100) / cost, FRAME_BYTES_MAX / (bytes + nameLength), nameLength > 16_000 ? 30 : Infinity);
    const count = Math.floor(
      Math.min(countMax, RECORDS_MAX / records) * pick(random, batch === null ? [1, 1, 1, 0.1, 1.01] : [0.01, 0.1, 1]),
    );
    list.length = 0;
    for (let at = 0; at < Math.max(1, count); at += 1) list.push(shape === 'repeated' ? first : varied(first, at, nameLength));
  }

  #frameOf(api: Api<ApiDefinition>, version: number, request: Structure): Buffer {
    const writer = this.#writer;
    writer.reset();
    writer.writeI32(0);
    writeRequestHeader(writer, { key: api.definition.key, version, correlationId: 0, clientId: 'fuzz' }, api.isFlexible(version));
    api.writeRequest(writer, version, request as Draft<Fields>);
    writer.bytes.writeUInt32BE(writer.position - 4);
    return Buffer.from(writer.written());
  }

  #mutate(frame: Buffer): void {
    const random = this.#random;
    for (let left = 1 + random.below(3); left > 0; left -= 1)
      frame[KEPT_BYTES + random.below(frame.length - KEPT_BYTES)] = pick(random, [0, 1, 0x7f, 0x80, 0xff, random.below(256)]);
  }
}

function brief(value: unknown): unknown {
  if (typeof value === 'string') return value.slice(0, 20);
  const bytes = value instanceof Uint8Array ? value : null;
  return bytes === null ? value : `${bytes.length} bytes`;
}

function withBatch(value: unknown, batch: Uint8Array): unknown {
  if (value instanceof Uint8Array) return batch;
  if (Array.isArray(value)) return value.map((each) => withBatch(each, batch));
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([name, each]) => [name, withBatch(each, batch)]));
}

/** The list elements, the records and, at most, the encoded bytes of one element. */
function sizeOf(value: unknown): { elements: number; bytes: number; records: number } {
  if (value instanceof Uint8Array) return { elements: 1, bytes: value.length + 4, records: countRecords(value) };
  if (typeof value !== 'object' || value === null) return { elements: 1, bytes: 8 + String(value).length, records: 0 };
  const size = { elements: 1, bytes: 4, records: 0 };
  for (const each of Object.values(value)) {
    const { elements, bytes, records } = sizeOf(each);
    size.elements += elements - (Array.isArray(value) ? 0 : 1);
    size.bytes += bytes;
    size.records += records;
  }
  return size;
}

/** The element with another number or name: the first field that is a partition or a text. */
function varied(element: unknown, at: number, nameLength: number): unknown {
  if (typeof element === 'number') return at;
  if (typeof element === 'string') return `${element}-${at}`.padStart(nameLength, 'n');
  if (typeof element !== 'object' || element === null) return element;
  const isKey = ([name, value]: [string, unknown]): boolean =>
    typeof value === 'number' ? /^(partition|partitionIndex|index)$/.test(name) : typeof value === 'string' && name !== 'topicId';
  const key = Object.entries(element).find(isKey);
  return key === undefined ? element : { ...element, [key[0]]: varied(key[1], at, nameLength) };
}
