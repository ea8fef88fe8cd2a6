import { parseBoundedJson } from '../../../base/bounded-json.js';
import { CLIENT_ID_LENGTH_MAX } from '../model/clients.js';
import { Refusal } from '../model/refusal.js';

const JSON_BYTES_MAX = 2 ** 20;
/** A heartbeat has about a dozen values for each subscription. */
const VALUES_MAX = 100_000;
const ITEMS_MAX = 4096;
const INTEGER = /^-?\d{1,19}$/;
const I32_MAX = 2 ** 31 - 1;

export function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** @returns null unless the text is a JSON object. */
export function parseObject(text: string): Readonly<Record<string, unknown>> | null {
  try {
    const value: unknown = parseBoundedJson(text, VALUES_MAX);
    return isObject(value) ? value : null;
  } catch {
    return null;
  }
}

/** Reads the fields of a header or of a JSON body. A field without a fallback is required. Each method throws a Refusal that names it. */
export class Fields {
  readonly #values: Readonly<Record<string, unknown>>;

  static ofBody(body: Buffer): Fields {
    const values = body.length > JSON_BYTES_MAX ? null : parseObject(body.toString());
    if (values === null) throw new Refusal('bad-request', 'the body must be a JSON object of at most 1 MiB');
    return new Fields(values);
  }

  constructor(values: Readonly<Record<string, unknown>>) {
    this.#values = values;
  }

  has(name: string): boolean {
    return (this.#values[name] ?? '') !== '';
  }

  text(name: string, fallback?: string): string {
    const value = this.#values[name] ?? fallback;
    if (typeof value === 'string') return value;
    if (typeof value === 'number' || typeof value === 'boolean') return String(value);
    throw wrongField(name, 'a text');
  }

  /** A name that the broker keeps, such as a client's id. */
  shortText(name: string, fallback?: string): string {
    const text = this.text(name, fallback);
    if (text.length > CLIENT_ID_LENGTH_MAX) throw wrongField(name, `at most ${CLIENT_ID_LENGTH_MAX} characters`);
    return text;
  }

  /** Clients write Long.MAX_VALUE for "no limit", so a number beyond the safe integers becomes the nearest of them. */
  integer(name: string, fallback?: number): number {
    const value = this.has(name) ? this.#values[name] : fallback;
    const number = typeof value === 'string' && INTEGER.test(value) ? Number(value) : value;
    if (typeof number !== 'number' || !Number.isInteger(number)) throw wrongField(name, 'an integer');
    return Math.max(Number.MIN_SAFE_INTEGER, Math.min(Number.MAX_SAFE_INTEGER, number + 0)); // Adding 0 turns -0 into 0.
  }

  i32(name: string, fallback?: number): number {
    const number = this.integer(name, fallback);
    if (number > I32_MAX || number < -I32_MAX - 1) throw wrongField(name, 'a 32-bit integer');
    return number;
  }

  flag(name: string, fallback = false): boolean {
    return this.text(name, String(fallback)).toLowerCase() === 'true';
  }

  /** A missing object is an empty one. */
  object(name: string): Fields {
    const value = this.#values[name] ?? {};
    if (!isObject(value)) throw wrongField(name, 'an object');
    return new Fields(value);
  }

  objects(name: string): Fields[] {
    return this.#list(name).map((value) => new Fields({ [name]: value }).object(name));
  }

  integers(name: string): number[] {
    return this.#list(name).map((value) => new Fields({ [name]: value }).integer(name));
  }

  #list(name: string): readonly unknown[] {
    const value = this.#values[name] ?? [];
    if (!Array.isArray(value) || value.length > ITEMS_MAX) throw wrongField(name, `a list of at most ${ITEMS_MAX} items`);
    return value;
  }
}

function wrongField(name: string, expected: string): Refusal {
  return new Refusal('bad-request', `the field ${name} is missing, or is not ${expected}`);
}
