import type { StoredSchema } from '../metadata/ports.js';
import { prefixIdOf, withoutPrefix } from './confluent-prefix.js';
import type { Codec, CompiledSchema } from './formats/codec.js';
import { compile } from './library.js';
import type { SchemaVersion, TenantSchemas } from './tenant-schemas.js';

/** Parsing JSON cannot be interrupted, so the size of a payload bounds its time. */
const PAYLOAD_BYTES_MAX = 4 * 1024 * 1024;
const REASON_LENGTH_MAX = 500;

/** The sinks and brokers of a thread share what is compiled. An entry goes with its version. */
const COMPILED = new WeakMap<StoredSchema, CompiledSchema | UnusableSchema>();

/** The fault lies with the subject, not with the message. */
export class UnusableSchema extends Error {}

/** Reasons can quote a payload, and they end up in headers and packets. */
export function reasonOf(error: unknown): string {
  const reason = error instanceof Error ? error.message : String(error);
  return reason.slice(0, REASON_LENGTH_MAX).replace(/[\p{Cc}\p{Cs}\p{Noncharacter_Code_Point}]/gu, '?');
}

export function checkSize(payload: Uint8Array): void {
  if (payload.length > PAYLOAD_BYTES_MAX) throw new Error(`a payload with a schema may have at most ${PAYLOAD_BYTES_MAX} bytes`);
}

export function isCompiled({ record }: SchemaVersion): boolean {
  return COMPILED.has(record);
}

/** @throws UnusableSchema. */
export function latestOf(schemas: TenantSchemas, subject: string): SchemaVersion {
  const latest = schemas.versionsOf(subject).at(-1);
  if (latest === undefined) throw new UnusableSchema(`subject "${subject}" does not exist`);
  return latest;
}

/** The version of the subject that the payload's prefix names. */
export function prefixedVersion(schemas: TenantSchemas, subject: string, payload: Uint8Array): SchemaVersion | undefined {
  const id = prefixIdOf(payload);
  return id === 0 ? undefined : schemas.versionsWithId(id).findLast((version) => version.subject === subject);
}

/** @throws UnusableSchema. */
export function codecOf(schemas: TenantSchemas, version: SchemaVersion, message: string | null): Codec {
  const compiled = compiledOf(schemas, version);
  try {
    return compiled(message);
  } catch (error) {
    throw unusable(version, error);
  }
}

/** @param message if given, the prefix must name this Protobuf message. */
export function openPrefixed(
  schemas: TenantSchemas,
  version: SchemaVersion,
  payload: Uint8Array,
  message: string | null,
): { codec: Codec; body: Uint8Array } {
  const compiled = compiledOf(schemas, version);
  const { body, indexes } = withoutPrefix(payload, version.type === 'protobuf');
  const codec = compiled(indexes);
  if (message !== null && compiled(message) !== codec) throw new Error(`the payload is a ${codec.name}, not a ${message}`);
  return { codec, body };
}

function compiledOf(schemas: TenantSchemas, version: SchemaVersion): CompiledSchema {
  let compiled = COMPILED.get(version.record);
  if (compiled === undefined) {
    try {
      compiled = compile(schemas.sourceOf(version));
    } catch (error) {
      compiled = unusable(version, error);
      if (error instanceof Error && 'code' in error) throw compiled; // The libraries could not be read, which may pass.
    }
    COMPILED.set(version.record, compiled);
  }
  if (compiled instanceof UnusableSchema) throw compiled;
  return compiled;
}

function unusable({ subject, version }: SchemaVersion, cause: unknown): UnusableSchema {
  return new UnusableSchema(`version ${version} of subject "${subject}" cannot be used: ${reasonOf(cause)}`, { cause });
}
