import { jsonOf } from '../base/exact-json.js';
import { isFields, type Value } from '../base/values.js';
import type { CatalogueReader } from '../metadata/ports.js';
import { prefixIdOf } from './confluent-prefix.js';
import type { SchemaType } from './ports.js';
import { decodeBound, decodePrefixed } from './rule-schemas.js';
import { type SchemaBinding, TenantSchemas } from './tenant-schemas.js';
import { prefixedVersion, reasonOf } from './version-codecs.js';

/** Field names are repeated for each element of an array, so a small payload can become a very long text. */
const JSON_LENGTH_MAX = 2 * 1024 * 1024;

export interface UsedSchema {
  readonly format: SchemaType;
  readonly subject: string;
  readonly schemaId: number | null;
}

/** Either `json` or `fault` is null. */
export interface Decoded extends UsedSchema {
  readonly json: string | null;
  readonly fault: string | null;
}

interface Candidate {
  readonly schema: UsedSchema;
  readonly decode: () => Value;
}

/** Shows the keys and values of one stream as JSON. It chooses schemas as rules and sinks do, and never throws because of a record. */
export class RecordDecoder {
  readonly #schemas: TenantSchemas;
  readonly #stream: string;
  /** Null also for a JSON subject, whose records are readable as they are. */
  readonly #binding: (SchemaBinding & { readonly format: SchemaType }) | null;

  constructor(reader: CatalogueReader, tenant: string, stream: string) {
    this.#schemas = new TenantSchemas(reader, tenant);
    this.#stream = stream;
    const binding = this.#schemas.isEmpty ? undefined : this.#schemas.bindings().find((one) => one.stream === stream);
    const format = binding && this.#schemas.versionsOf(binding.subject).at(-1)?.type;
    this.#binding = binding === undefined || format === undefined || format === 'json' ? null : { ...binding, format };
  }

  get isBound(): boolean {
    return this.#binding !== null;
  }

  /** The first bytes of a value are enough for this. */
  schemaOfValue(bytes: Uint8Array): UsedSchema | undefined {
    return this.#candidates(bytes, 0).at(0)?.schema;
  }

  /** A key that is a binary integer often looks as if it had a prefix, so one that does not decode has no schema. */
  decodeKey(bytes: Uint8Array): Decoded | undefined {
    const decoded = firstDecoded(this.#byPrefix(bytes, 'key'));
    return decoded?.fault === null ? decoded : undefined;
  }

  decodeValue(bytes: Uint8Array, writtenAtMs: number): Decoded | undefined {
    return firstDecoded(this.#candidates(bytes, writtenAtMs));
  }

  #candidates(bytes: Uint8Array, writtenAtMs: number): Candidate[] {
    const binding = this.#binding;
    const prefixed = this.#byPrefix(bytes, 'value');
    if (binding === null) return prefixed;
    const { format, subject } = binding;
    const schemaId = prefixedVersion(this.#schemas, subject, bytes) === undefined ? null : prefixIdOf(bytes);
    return [{ schema: { format, subject, schemaId }, decode: () => decodeBound(this.#schemas, binding, bytes, writtenAtMs) }, ...prefixed];
  }

  /** Several subjects can share an id. The one that serializers name after the stream is preferred. */
  #byPrefix(bytes: Uint8Array, part: 'key' | 'value'): Candidate[] {
    const schemaId = prefixIdOf(bytes);
    const version = prefixedVersion(this.#schemas, `${this.#stream}-${part}`, bytes) ?? this.#schemas.versionsWithId(schemaId).at(0);
    if (version === undefined) return [];
    return [
      { schema: { format: version.type, subject: version.subject, schemaId }, decode: () => decodePrefixed(this.#schemas, version, bytes) },
    ];
  }
}

/** If all candidates fail, the result has the fault of the first. */
function firstDecoded(candidates: readonly Candidate[]): Decoded | undefined {
  let failed: Decoded | undefined;
  for (const { schema, decode } of candidates) {
    try {
      return { ...schema, json: boundedJsonOf(decode()), fault: null };
    } catch (error) {
      failed ??= { ...schema, json: null, fault: reasonOf(error) };
    }
  }
  return failed;
}

/** JSON has no NaN or Infinity, so they become strings, as in Protobuf's JSON form. */
function boundedJsonOf(root: Value): string {
  let length = 0;
  const counted = (text: string): string => {
    length += text.length + 1;
    if (length > JSON_LENGTH_MAX) throw new Error(`its JSON is longer than ${JSON_LENGTH_MAX} characters`);
    return text;
  };
  const textOf = (value: Value): string => {
    if (Array.isArray(value)) return `${counted('[')}${value.map(textOf).join()}]`;
    if (!isFields(value)) return counted(jsonOf(typeof value === 'number' && !Number.isFinite(value) ? String(value) : value));
    const members = Object.entries(value).map(([name, item]) => `${counted(JSON.stringify(name))}:${textOf(item)}`);
    return `${counted('{')}${members.join()}}`;
  };
  return textOf(root);
}
