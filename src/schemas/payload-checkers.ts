import { type Clock, SystemClock } from '../base/clock.js';
import type { CatalogueReader } from '../metadata/ports.js';
import { prefixIdOf } from './confluent-prefix.js';
import type { PayloadChecker, PayloadCheckers } from './ports.js';
import { type SchemaVersion, TenantSchemas } from './tenant-schemas.js';
import { checkSize, codecOf, isCompiled, latestOf, openPrefixed, prefixedVersion, reasonOf } from './version-codecs.js';

/** One batch could name a thousand versions. So a checker compiles only this many characters of earlier versions before it pauses. */
const BURST_LENGTH_MAX = 256 * 1024;
const VERSION_LENGTH_MIN = 2048;
const PAUSE_MS = 1000;

export function payloadCheckersOf(reader: CatalogueReader, clock: Clock = new SystemClock()): PayloadCheckers {
  const tenants = new Map<string, WeakRef<TenantSchemas>>();
  return {
    checkerOf(tenant, subject, messageName) {
      const schemas = tenants.get(tenant)?.deref() ?? new TenantSchemas(reader, tenant);
      tenants.set(tenant, new WeakRef(schemas));
      return new SubjectChecker(schemas, subject, messageName, clock);
    },
  };
}

class SubjectChecker implements PayloadChecker {
  readonly #schemas: TenantSchemas;
  readonly #subject: string;
  readonly #message: string | null;
  readonly #clock: Clock;
  #burstLength = 0;
  #compiledAtMs = 0;

  constructor(schemas: TenantSchemas, subject: string, message: string | null, clock: Clock) {
    this.#schemas = schemas;
    this.#subject = subject;
    this.#message = message;
    this.#clock = clock;
  }

  fault(): string | null {
    try {
      codecOf(this.#schemas, latestOf(this.#schemas, this.#subject), this.#message);
      return null;
    } catch (error) {
      return reasonOf(error);
    }
  }

  check(payload: Uint8Array): string | null {
    // Capturing the stack would be most of the cost of a bad message.
    const { stackTraceLimit } = Error;
    Error.stackTraceLimit = 0;
    const named = prefixedVersion(this.#schemas, this.#subject, payload);
    let reason = this.#reasonAgainst(named, payload);
    // An Avro datum without a prefix can begin like one.
    if (reason !== null && named?.type === 'avro' && this.#reasonAgainst(undefined, payload) === null) reason = null;
    Error.stackTraceLimit = stackTraceLimit;
    if (reason === null || named !== undefined || prefixIdOf(payload) === 0) return reason;
    return `schema id ${prefixIdOf(payload)} is not a version of subject "${this.#subject}", and without a prefix: ${reason}`;
  }

  #reasonAgainst(named: SchemaVersion | undefined, payload: Uint8Array): string | null {
    try {
      checkSize(payload);
      const latest = latestOf(this.#schemas, this.#subject);
      if (named === undefined) {
        codecOf(this.#schemas, latest, this.#message).check(payload);
        return null;
      }
      if (named !== latest && !isCompiled(named)) this.#admit(named);
      const { codec, body } = openPrefixed(this.#schemas, named, payload, this.#message);
      codec.check(body);
      return null;
    } catch (error) {
      return reasonOf(error);
    }
  }

  #admit(version: SchemaVersion): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#compiledAtMs >= PAUSE_MS) this.#burstLength = 0;
    if (this.#burstLength >= BURST_LENGTH_MAX) throw new Error('too many different versions arrive at once; send the message again');
    const { text, imports } = this.#schemas.sourceOf(version);
    this.#burstLength += imports.reduce((sum, imported) => sum + imported.text.length, Math.max(VERSION_LENGTH_MIN, text.length));
    this.#compiledAtMs = nowMs;
  }
}
