import { parseJson } from '../base/exact-json.js';
import { BadValue, type Value } from '../base/values.js';
import type { CatalogueReader } from '../metadata/ports.js';
import type { RuleSchemas } from '../rules/ports.js';
import { prefixIdOf, withoutPrefix } from './confluent-prefix.js';
import { decodeSparkplug, encodeSparkplug } from './sparkplug/sparkplug.js';
import { type SchemaBinding, type SchemaVersion, TenantSchemas } from './tenant-schemas.js';
import { checkSize, codecOf, latestOf, openPrefixed, prefixedVersion, reasonOf, UnusableSchema } from './version-codecs.js';

/** A payload without a prefix may be older than the latest version, so this many versions are tried after the most likely one. */
const VERSIONS_TRIED_MAX = 16;

/** The schemas of a tenant for its rules and sinks. They follow the reader. */
export function ruleSchemasOf(reader: CatalogueReader, tenant: string): RuleSchemas {
  const schemas = new TenantSchemas(reader, tenant);
  let bindings = new Map<string, SchemaBinding>();
  let revision = -1;
  /** What a rule has just encoded is in the latest version, however old its record is. */
  let lastEncoded: Uint8Array | null = null;
  return {
    decodeSparkplug,
    encodeSparkplug,
    decode: (subject, bytes, message, writtenAtMs) =>
      firstOf(readingsOf(schemas, subject, bytes, message, bytes === lastEncoded ? undefined : writtenAtMs)),
    encode(subject, value, message) {
      lastEncoded = firstOf([() => codecOf(schemas, latestOf(schemas, subject), message).encode(value)]);
      return lastEncoded;
    },
    decodeRecord({ stream, value, timestampMs }) {
      if (value === null || schemas.isEmpty) return undefined;
      if (revision !== reader.revision) bindings = new Map(schemas.bindings().map((binding) => [binding.stream, binding]));
      revision = reader.revision;
      const binding = bindings.get(stream);
      if (binding === undefined) return prefixIdOf(value) === 0 ? undefined : decodeUnbound(schemas, value);
      // JSON is only parsed here. Whether invalid messages are stored is the binding's decision.
      if (latestOf(schemas, binding.subject).type === 'json') return decodeUnbound(schemas, value) ?? parseJson(value);
      const readings = readingsOf(schemas, binding.subject, value, binding.message, timestampMs);
      const other = schemas.versionsWithId(prefixIdOf(value)).at(0);
      return firstOf(other === undefined ? readings : [...readings, () => decodePrefixed(schemas, other, value)]);
    },
  };
}

/** Decodes the value of a record in a bound stream, with or without a prefix. @throws BadValue, UnusableSchema. */
export function decodeBound(schemas: TenantSchemas, { subject, message }: SchemaBinding, payload: Uint8Array, writtenAtMs: number): Value {
  return firstOf(readingsOf(schemas, subject, payload, message, writtenAtMs));
}

/** Any binary payload can look as if it had a prefix. If it does not decode, it has no schema. */
function decodeUnbound(schemas: TenantSchemas, payload: Uint8Array): Value {
  const version = schemas.versionsWithId(prefixIdOf(payload)).at(0);
  try {
    return version === undefined ? undefined : decodePrefixed(schemas, version, payload);
  } catch (error) {
    if (error instanceof UnusableSchema) throw error;
    return undefined;
  }
}

export function decodePrefixed(schemas: TenantSchemas, version: SchemaVersion, payload: Uint8Array): Value {
  if (version.type === 'json') return parseJson(withoutPrefix(payload, false).body);
  const { codec, body } = openPrefixed(schemas, version, payload, null);
  return codec.decode(body);
}

/** The version that was the latest at a time, and so validated the records of that time. Before the first version, it is the first. */
function versionAt(schemas: TenantSchemas, subject: string, atMs: number): SchemaVersion {
  const wasLive = (one: SchemaVersion): boolean => one.registeredAtMs <= atMs && (!one.isDeleted || atMs < one.deletedAtMs);
  return schemas.versionsOf(subject, true).findLast(wasLive) ?? schemas.versionsOf(subject)[0];
}

/** The ways to decode a payload of a subject, the most likely one first. */
function readingsOf(
  schemas: TenantSchemas,
  subject: string,
  payload: Uint8Array,
  message: string | null,
  writtenAtMs: number | undefined,
): (() => Value)[] {
  const latest = latestOf(schemas, subject);
  // A Kafka record without a timestamp has a negative one.
  const current = writtenAtMs === undefined || writtenAtMs < 0 ? latest : versionAt(schemas, subject, writtenAtMs);
  // JSON and Protobuf data identify their fields, so the latest version reads them correctly.
  const first = current.type === 'avro' ? current : latest;
  const recent = schemas.versionsOf(subject, true).slice(-VERSIONS_TRIED_MAX);
  const earlier = recent.filter(({ version }) => version < first.version).reverse();
  const later = recent.filter(({ version }) => version > first.version);
  const bare = [first, ...earlier, ...later].map((version) => (): Value => {
    checkSize(payload);
    const writer = codecOf(schemas, version, message);
    if (version === latest || latest.type !== 'avro') return writer.decode(payload);
    // With the same layout, the latest version also gives renamed fields their new names.
    const reader = codecOf(schemas, latest, message);
    return (reader.hasLayoutOf?.(writer) ? reader : writer).decode(payload);
  });
  const named = prefixedVersion(schemas, subject, payload);
  if (named === undefined) return bare;
  const prefixed = (): Value => {
    checkSize(payload);
    const { codec, body } = openPrefixed(schemas, named, payload, message);
    return codec.decode(body);
  };
  return [prefixed, ...bare];
}

/** @throws BadValue with the reason of the first attempt if all fail, or UnusableSchema if that attempt could not be made. */
function firstOf<T>(attempts: readonly (() => T)[]): T {
  let first: unknown;
  for (const attempt of attempts) {
    try {
      return attempt();
    } catch (error) {
      first ??= error;
      if (first instanceof UnusableSchema) throw first;
    }
  }
  throw new BadValue(reasonOf(first));
}
