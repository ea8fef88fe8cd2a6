import { createHash } from 'node:crypto';
import { type CatalogueCommand, type CatalogueOutcome, type CatalogueReader, schemaLengthMax } from '../../metadata/ports.js';
import type { Inspection, SchemaTasks } from '../formats/all-formats.js';
import type { SchemaSource } from '../formats/codec.js';
import type { SchemaReference } from '../ports.js';
import { type SchemaText, type SchemaVersion, TenantSchemas } from '../tenant-schemas.js';
import { reasonOf } from '../version-codecs.js';
import { RegistryError } from './registry-error.js';

export const LATEST = -1;

/** Each lost attempt means that another registration of the subject has succeeded. */
const ATTEMPTS_MAX = 100;

export interface RegistryGround {
  readonly reader: CatalogueReader;
  /** The time to store with a change. It is 0 while the cluster has nodes that cannot store it. */
  changeTimeMs(): number;
  /** When it resolves, the reader has the change, or the change that it conflicts with. */
  propose(command: CatalogueCommand): Promise<CatalogueOutcome>;
  /** Runs a task on another thread. */
  run<N extends keyof SchemaTasks>(name: N, task: Parameters<SchemaTasks[N]>[0]): Promise<ReturnType<SchemaTasks[N]>>;
}

export interface Candidate extends SchemaText {
  /** An import chooses them. */
  readonly id?: number | undefined;
  readonly version?: number | undefined;
  /** `version` may leave a gap outside the import mode too. */
  readonly maySkipVersions?: boolean;
  /** The version is copied from another registry, whose compatibility level may have been lower at the time. */
  readonly isHistory?: boolean | undefined;
  /** A Protobuf text is stored in its normal form, unless that would drop custom options. */
  readonly isNormalized?: boolean;
}

interface Inspected extends Inspection {
  readonly source: SchemaSource;
}

/** The registry of one tenant, on the main thread. Its methods throw RegistryError. */
export class Registry {
  readonly schemas: TenantSchemas;
  readonly #ground: RegistryGround;

  constructor(ground: RegistryGround, tenant: string) {
    this.#ground = ground;
    this.schemas = new TenantSchemas(ground.reader, tenant);
  }

  versions(subject: string, withDeleted = false): readonly SchemaVersion[] {
    const versions = this.schemas.versionsOf(subject, withDeleted);
    if (versions.length === 0) throw new RegistryError('subjectNotFound', `Subject '${subject}' not found.`);
    return versions;
  }

  version(subject: string, version: number, withDeleted = false): SchemaVersion {
    const found = this.versions(subject, withDeleted).findLast((one) => version === LATEST || one.version === version);
    if (found === undefined) throw new RegistryError('versionNotFound', `Version ${version} not found.`);
    return found;
  }

  /** Finds the version that has this schema in any spelling. */
  async lookUp(subject: string, given: Candidate, withDeleted = false): Promise<SchemaVersion | undefined> {
    const schema = await this.#numbered(given);
    const versions = this.schemas.versionsOf(subject, withDeleted);
    const literal = versions.findLast((one) => isLiterally(one, schema));
    if (literal !== undefined) return literal;
    const { fingerprint } = await this.#inspect(schema, []);
    // Protobuf's custom options cannot be compared between a text and a descriptor.
    const withoutOptions = (one: SchemaVersion): boolean => one.fingerprint.split('.')[0] === fingerprint.split('.')[0];
    return (
      versions.findLast((one) => one.fingerprint === fingerprint) ??
      versions.findLast((one) => withoutOptions(one) || isWrittenOut(one, fingerprint))
    );
  }

  /** Registering a schema that the subject already has gives that version. */
  async register(subject: string, given: Candidate): Promise<SchemaVersion> {
    checkSubject(subject);
    const { tenant } = this.schemas;
    const { id = 0, version = 0 } = given;
    const schema = await this.#numbered(given);
    const existing = (isSame: (one: SchemaVersion) => boolean): SchemaVersion | undefined =>
      this.schemas.versionsOf(subject).findLast((one) => isSame(one) && [0, one.id].includes(id) && [0, one.version].includes(version));
    const literal = existing((one) => isLiterally(one, schema));
    if (literal !== undefined) return literal;
    const bindings = this.schemas.bindings().filter((binding) => binding.subject === subject);
    const { source, fingerprint, obstacle, flaw, normalText } = await this.#inspect(
      schema,
      bindings.map(({ message }) => message),
    );
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt += 1) {
      const same = existing((one) => one.fingerprint === fingerprint) ?? existing((one) => isWrittenOut(one, fingerprint));
      if (same !== undefined) return same;
      if (flaw && this.schemas.mode(subject) !== 'import') throw invalid(schema, reasonOf(flaw));
      if (obstacle !== null && bindings.length > 0)
        throw invalid(schema, `stream "${bindings[0].stream}" is bound to the subject, and ${obstacle}`);
      const { revision: expected = 0, versionLast = 0 } = this.#ground.reader.get('schema-subject', { tenant, name: subject }) ?? {};
      const taken = given.maySkipVersions ? (this.schemas.versionsOf(subject, true).at(-1)?.version ?? 0) : 0;
      if (version !== 0 && version <= taken)
        throw new RegistryError('notPermitted', `Subject '${subject}' has had a version ${taken}, so a new one needs a higher number`);
      if (given.isHistory) this.#checkWritable(subject);
      else await this.#admit(subject, source, id, version !== 0 && version !== versionLast + 1 && !given.maySkipVersions);
      if (bindings.length > 0) await this.#checkLayout(subject, source, schema, bindings[0].stream);
      const { type, text, references } = schema;
      const wish = { tenant, name: subject, type, text: given.isNormalized ? normalText : text };
      const outcome = await this.#ground.propose({
        kind: 'register-schema',
        schema: wish,
        references,
        fingerprint,
        id,
        version,
        expected,
        atMs: this.#ground.changeTimeMs(),
      });
      if (outcome.isOk) return this.version(subject, outcome.id, true);
      const hasLostRace = outcome.code === 'conflict' || outcome.code === 'exists' || (outcome.code === 'not-found' && expected !== 0);
      if (!hasLostRace) throw new RegistryError('notPermitted', outcome.detail);
    }
    throw new RegistryError('busy', `Subject '${subject}' changes too often; try again`);
  }

  /** @param against null compares with the versions that the subject's level names. @returns the reasons for a refusal. */
  async test(subject: string, given: SchemaText, against: SchemaVersion | null): Promise<string[]> {
    const { source, flaw } = await this.#inspect(this.#resolved(given), []);
    if (flaw && (await this.lookUp(subject, given)) === undefined) throw invalid(given, reasonOf(flaw));
    return await this.#incompatibilities(subject, source, against);
  }

  /** Warns if publishers that still write the preceding version to a bound stream, without a prefix, would be refused. */
  async layoutWarning({ subject, version }: SchemaVersion): Promise<string | null> {
    const { schemas } = this;
    const [before, latest] = schemas.versionsOf(subject).slice(-2);
    const binding = schemas.bindings().find((one) => one.subject === subject);
    if (binding === undefined || latest?.version !== version || latest.type !== 'avro' || before.type !== 'avro') return null;
    const task = { reader: schemas.sourceOf(latest), writer: schemas.sourceOf(before) };
    // The version is already registered, so a failed comparison must not fail the request.
    if ((await this.#ground.run('compareLayouts', task).catch(() => null)) === 'same') return null;
    return (
      `stream "${binding.stream}" now reads new messages without a prefix as version ${version}, which has another binary layout. ` +
      `Publishers that still write version ${before.version} need Confluent's prefix with id ${before.id}, or they are refused`
    );
  }

  /** A bound stream reads messages without a prefix as the latest version, and would give their values to other fields. */
  async #checkLayout(subject: string, source: SchemaSource, { type }: SchemaText, stream: string): Promise<void> {
    const latest = this.schemas.versionsOf(subject).at(-1);
    if (type !== 'avro' || latest?.type !== 'avro') return;
    const task = { reader: source, writer: this.schemas.sourceOf(latest) };
    if ((await guarded(latest, () => this.#ground.run('compareLayouts', task))) !== 'other') return;
    throw invalid(
      latest,
      `stream "${stream}" is bound to the subject, and would misread messages of version ${latest.version} that have no prefix. ` +
        'Add new fields at the end; or, if all publishers send the prefix, unbind the stream, register the version and bind it again',
    );
  }

  async textOf(version: SchemaVersion, isSerialized = false): Promise<string> {
    if (version.type !== 'protobuf' || version.text.includes(';') !== isSerialized) return version.text;
    return await guarded(version, () => this.#ground.run('render', { source: this.schemas.sourceOf(version), isSerialized }));
  }

  /** @param version 0 deletes the whole subject. @returns the versions that were deleted. */
  async delete(subject: string, version: number, isPermanent: boolean): Promise<number[]> {
    this.#checkWritable(subject);
    const isWhole = version === 0;
    const named = isWhole ? this.versions(subject, true) : [this.version(subject, version, isPermanent || version !== LATEST)];
    const live = named.filter(({ isDeleted }) => !isDeleted);
    const what = `Subject '${subject}'${isWhole ? '' : ` Version ${named[0].version}`}`;
    if (isPermanent && live.length > 0)
      throw new RegistryError(
        isWhole ? 'subjectNotSoftDeleted' : 'versionNotSoftDeleted',
        `${what} was not deleted first before being permanently deleted`,
      );
    if (!isPermanent && live.length === 0)
      throw new RegistryError(
        isWhole ? 'subjectSoftDeleted' : 'versionSoftDeleted',
        `${what} was soft deleted.${isWhole ? '' : ' '}Set permanent=true to delete permanently`,
      );
    const key = { tenant: this.schemas.tenant, name: subject, version: isWhole ? 0 : named[0].version };
    const outcome = await this.#ground.propose({ kind: 'retire-schemas', key, isPermanent, atMs: this.#ground.changeTimeMs() });
    if (outcome.isOk) return (isPermanent ? named : live).map((one) => one.version);
    const references = this.schemas
      .subjects(true)
      .flatMap((one) => this.schemas.versionsOf(one, true))
      .flatMap((one) => one.references);
    const used = references.find((one) => one.subject === subject && (isWhole || one.version === key.version));
    if (used === undefined) throw new RegistryError('notPermitted', `${what} cannot be deleted: ${outcome.detail}`);
    const place = `{magic=1,keytype=SCHEMA,subject=${subject},version=${used.version}}`;
    throw new RegistryError('referenced', `One or more references exist to the schema ${place}.`);
  }

  /** The subject '' is the tenant, and the word '' inherits. */
  async configure(subject: string, setting: 'compatibility' | 'mode', word: string): Promise<void> {
    if (subject !== '') checkSubject(subject);
    if (setting !== 'mode') this.#checkWritable(subject);
    const key = { tenant: this.schemas.tenant, name: subject };
    const outcome = await this.#ground.propose({ kind: 'configure-schemas', key, setting, word });
    if (!outcome.isOk) throw new RegistryError('notPermitted', outcome.detail);
  }

  #checkWritable(subject: string): void {
    if (this.schemas.mode(subject) !== 'readonly') return;
    throw new RegistryError('notPermitted', `${subject === '' ? 'The registry' : `Subject '${subject}'`} is in read-only mode`);
  }

  async #admit(subject: string, source: SchemaSource, id: number, choosesVersion: boolean): Promise<void> {
    this.#checkWritable(subject);
    if (this.schemas.mode(subject) === 'import') {
      if (id === 0) throw new RegistryError('notPermitted', `Subject '${subject}' is in import mode, so the schema needs an id`);
      return;
    }
    if (id !== 0 || choosesVersion) throw new RegistryError('notPermitted', `Subject '${subject}' is not in import mode`);
    const reasons = await this.#incompatibilities(subject, source, null);
    if (reasons.length === 0) return;
    const details = `${reasons.join('; ')} (compatibility: ${this.schemas.compatibility(subject).toUpperCase()})`;
    throw new RegistryError(
      'incompatible',
      `Schema being registered is incompatible with an earlier schema for subject "${subject}": ${details}`,
    );
  }

  async #incompatibilities(subject: string, source: SchemaSource, against: SchemaVersion | null): Promise<string[]> {
    const [direction, transitive] = this.schemas.compatibility(subject).split('_');
    if (direction === 'none') return [];
    for (const version of against === null ? this.schemas.versionsOf(subject).slice(transitive ? 0 : -1) : [against]) {
      const reasons = await guarded(source, async () => {
        const old = this.schemas.sourceOf(version);
        const backward = direction === 'forward' ? [] : await this.#ground.run('compare', { reader: source, writer: old });
        const forward = direction === 'backward' ? [] : await this.#ground.run('compare', { reader: old, writer: source });
        return [...backward, ...forward.map((reason) => `with version ${version.version} as the reader, ${reason}`)];
      });
      if (reasons.length > 0) return reasons.map(reasonOf);
    }
    return [];
  }

  /** A Java serializer that normalizes sends the entry types of maps, but does not count them. It therefore means the normal text. */
  async #numbered(given: Candidate): Promise<SchemaText> {
    const schema = this.#resolved(given);
    if (!given.isNormalized || schema.type !== 'protobuf' || !schema.text.includes('map_entry')) return schema;
    return { ...schema, text: (await this.#inspect(schema, [])).normalText };
  }

  /** Replaces references to the latest version by its number. */
  #resolved(schema: SchemaText): SchemaText {
    const { type, text } = schema;
    if (text.trim() === '') throw new RegistryError('invalidSchema', 'Empty schema');
    const lengthMax = schemaLengthMax(this.#ground.changeTimeMs());
    if (text.length > lengthMax) throw invalid(schema, `it has ${text.length} characters; the limit is ${lengthMax}`);
    const references = schema.references.map(({ name, subject, version }): SchemaReference => {
      const found = this.schemas.versionsOf(subject).findLast((one) => version === LATEST || one.version === version);
      if (found === undefined) throw invalid(schema, `the referenced subject "${subject}" has no version ${version}`);
      return { name, subject, version: found.version };
    });
    return { type, text: text.replace(/^\ufeff/, ''), references };
  }

  #inspect(schema: SchemaText, messages: readonly (string | null)[]): Promise<Inspected> {
    return guarded(schema, async () => {
      const source = this.schemas.sourceOf(schema);
      const inspection = await this.#ground.run('inspect', { source, messages });
      const ofReferences = schema.references.length === 0 ? '' : createHash('sha256').update(referencesText(schema)).digest('base64url');
      // A stored text keeps its fingerprint, and so its id, even if an older release computed it differently.
      const all = this.schemas.subjects(true).flatMap((subject) => this.schemas.versionsOf(subject, true));
      const stored = all.find((one) => one.fingerprint !== '' && isLiterally(one, schema));
      return { ...inspection, source, fingerprint: stored?.fingerprint ?? ofReferences + inspection.fingerprint };
    });
  }
}

export function checkSubject(subject: string): void {
  if (subject.length === 0 || subject.length > 255 || /[\p{Cc}\p{Cs}]/u.test(subject))
    throw new RegistryError('invalidSubject', 'A subject must have 1 to 255 characters and no control characters');
}

function referencesText({ references }: SchemaText): string {
  return references
    .map(({ name, subject, version }) => JSON.stringify([name, subject, version]))
    .sort()
    .join();
}

function isLiterally(one: SchemaText, other: SchemaText): boolean {
  return one.type === other.type && one.text === other.text && referencesText(one) === referencesText(other);
}

/** Java's generated classes send an Avro schema with its references written out. Its fingerprint then lacks only their hash. */
function isWrittenOut(stored: SchemaVersion, fingerprint: string): boolean {
  return stored.type === 'avro' && stored.fingerprint.endsWith(fingerprint);
}

function invalid({ type }: Pick<SchemaText, 'type'>, reason: string): RegistryError {
  return new RegistryError('invalidSchema', `Invalid ${type.toUpperCase()} schema. Error: ${reason}`);
}

async function guarded<T>(schema: Pick<SchemaText, 'type'>, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    throw error instanceof RegistryError ? error : invalid(schema, reasonOf(error));
  }
}
