import { createHash } from 'node:crypto';
import { parseJson } from '../base/exact-json.js';
import { type Fields, isFields, type Value } from '../base/values.js';
import type { RuleEnvironment, StoredRecord } from './ports.js';
import { Budget, COST } from './values/budget.js';
import { decodeJson, isTextual, textOrBytes } from './values/conversions.js';
import type { Patterns } from './values/patterns.js';

export const WORK_MIN = 8_000_000;
const WORK_PER_BYTE = 64;
const WORK_MAX = 64_000_000;

export const PENDING: unique symbol = Symbol('not computed yet');

export type Evaluate = (evaluation: Evaluation) => Value;

/** A place in the text of a rule, and the function or operator that stands there. */
export interface Site {
  readonly at: number;
  readonly name: string;
}

/** The state of one rule while it works on one record. */
export class Evaluation extends Budget {
  readonly record: StoredRecord;
  readonly environment: RuleEnvironment;
  readonly patterns: Patterns;
  /** The values of aliases. */
  readonly slots: (Value | typeof PENDING)[] = [];
  /** The current item of a FOREACH. */
  item: Value;
  /** What is being applied now, so that an error can name it. */
  site: Site | null = null;
  #payload: Value;
  #decoded: Value;
  #draws = 0;

  constructor(record: StoredRecord, environment: RuleEnvironment, patterns: Patterns, slotCount: number) {
    super(Math.min(WORK_MIN + WORK_PER_BYTE * (record.value?.length ?? 0), WORK_MAX));
    this.record = record;
    this.environment = environment;
    this.patterns = patterns;
    for (let slot = 0; slot < slotCount; slot += 1) this.slots.push(PENDING);
  }

  /** The payload as it was published. */
  get payload(): Value {
    if (this.record.value !== null) this.#payload ??= textOrBytes(this.record.value);
    return this.#payload;
  }

  /** The payload, decoded by its schema or as JSON. */
  get decoded(): Value {
    const { record } = this;
    if (this.#decoded !== undefined || record.value === null) return this.#decoded;
    const bySchema = record.isEvent ? undefined : this.environment.schemas.decodeRecord(record);
    this.#decoded = bySchema === undefined ? parseJson(record.value) : bySchema;
    return this.#decoded;
  }

  /** The fields of a client event. A message has none. */
  get event(): Fields {
    return this.record.isEvent && isFields(this.decoded) ? this.decoded : {};
  }

  /** Where a map or an array is needed, the payload is decoded, and so is a string that holds JSON. */
  structureOf(value: Value): Value {
    if (!isTextual(value)) return value;
    this.spend(value.length >> 4);
    if (value === this.#payload) return this.decoded;
    return typeof value === 'string' && /^\s{0,64}[[{]/.test(value) ? decodeJson(value, this) : value;
  }

  /** 32 bytes that depend only on the record and the purpose. */
  digest(purpose: string): Buffer {
    const { topicId, partition, offset, timestampMs } = this.record;
    this.spend(COST.conversion);
    return createHash('sha256').update(`${topicId} ${partition} ${offset} ${timestampMs} ${purpose}`).digest();
  }

  /** The next 32 bytes of the record's own random sequence. */
  draw(): Buffer {
    this.#draws += 1;
    return this.digest(String(this.#draws));
  }
}
