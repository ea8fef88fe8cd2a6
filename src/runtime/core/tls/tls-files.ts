import { BrokerError, describeError } from '../../../base/errors.js';
import type { Logger } from '../../../base/logger.js';
import { WatchedFiles } from '../../../base/watched-files.js';
import { HTTP_TAG, isTlsKind, type ListenerDefinition, MANAGEMENT_TAG } from '../../../settings/listeners.js';
import type { GrpcTlsSettings } from '../../../settings/metadata-schema.js';
import type { TlsEngineChoice } from '../../../transport/tls/choose-engine.js';
import type { KeyPair, TlsMaterial } from '../../../transport/tls/material.js';
import { type CertificateTerm, termsOf, warnOf } from './certificate-terms.js';
import { checkMaterial } from './check-material.js';
import { authorityPathOf, developmentPair, renewalOf } from './development-authority.js';
import type { FileFlaw } from './file-flaws.js';
import { type PeerFiles, readMaterial, readPeerFiles } from './read-material.js';
import type { TicketSecret } from './ticket-secret.js';

/** Name of the listener in `reload` and metrics. */
const GRPC = 'grpc.tls';
/** A change of one of these settings gives a listener new material, and with it new ticket keys, so that no old session is resumed. */
const MATERIAL_KEYS = [
  'name',
  'tag',
  'cert',
  'key',
  'chain',
  'ca',
  'crl',
  'crl_scope',
  'psk_file',
  'sni',
  'verify',
  'version_min',
  'version_max',
  'ciphers',
] as const;
const NO_FILES: GrpcTlsSettings = { cert: '', key: '', ca: '' };

/** What a look at the files of one listener came to. */
export interface TlsReload {
  readonly listener: string;
  /** Null: they are in force. */
  readonly fault: BrokerError | null;
}

interface Entry {
  readonly definition: ListenerDefinition;
  readonly files: WatchedFiles;
  material: TlsMaterial | null;
  /** Expiry of the material: alarms look at it each second. */
  terms: readonly CertificateTerm[];
  /** The flaws of the files in use; null before the first are read. */
  flaws: readonly FileFlaw[] | null;
}

/**
 * The files of all TLS listeners and of gRPC, on the main thread: read at the start, at `reload`, and when they changed. What is not good is
 * refused as a whole, and what was in force before stays.
 */
export class TlsFiles {
  /** New material is in force; the shards are to be told. */
  onChanged: (tag: number, material: TlsMaterial) => void = () => {};
  /** Resolves when each shard has carried out its orders. A shard that is down starts with the material in force. */
  untilShardsApplied: () => Promise<unknown> = async () => {};
  /** Resolves when the metadata thread has carried out its orders. */
  untilPeersApplied: () => Promise<unknown> = async () => {};
  readonly #dataPath: string;
  readonly #log: Logger;
  readonly #engine: TlsEngineChoice['kind'];
  /** Without it, each listener has random ticket keys and nothing is written. */
  readonly #tickets: TicketSecret | null;
  #entries: readonly Entry[];
  readonly #peers: WatchedFiles | null;
  #peerTerms: readonly CertificateTerm[] = [];
  #peerFlaws: readonly FileFlaw[] | null = null;
  #peerFiles: PeerFiles | null = null;
  #onPeersChanged: (files: PeerFiles) => void = () => {};
  /** The pair of the development authority; null until it is needed and there. */
  #development: KeyPair | null = null;
  /** Whether the listeners have yet to load that pair. */
  #isDevelopmentNew = false;
  #preparing: Promise<void> | null = null;
  /** A client has come for that pair. If it could not be made then, `look` tries again. */
  #hasMetClient = false;

  /** @throws BrokerError RMQ-1038 if a file that the settings name is not good. */
  constructor(
    definitions: readonly ListenerDefinition[],
    dataPath: string,
    log: Logger,
    grpc: GrpcTlsSettings = NO_FILES,
    engine: TlsEngineChoice['kind'] = 'node',
    tickets: TicketSecret | null = null,
  ) {
    this.#tickets = tickets;
    this.#engine = engine;
    this.#dataPath = dataPath;
    this.#log = log;
    this.#entries = [];
    this.prepare(definitions)();
    this.#peers = grpc.cert === '' ? null : new WatchedFiles([grpc.cert, grpc.key, grpc.ca], () => this.#loadPeers(grpc));
    this.#peers?.load();
  }

  /**
   * Reads the files of other listeners. @returns what puts them in force. Shards are given `all` then.
   * @throws BrokerError RMQ-1038 if a file that the settings name is not good: then nothing has changed.
   */
  prepare(definitions: readonly ListenerDefinition[]): () => void {
    const entries = definitions
      .filter(({ kind }) => isTlsKind(kind))
      .map((definition): Entry => {
        const known = this.#entries.find((entry) => isSameTls(entry.definition, definition));
        if (known !== undefined) return known;
        const entry = this.#entryOf(definition);
        if (definition.cert !== '' || this.#development !== null) entry.files.load();
        else readMaterial(definition, { cert: '', key: '' }); // The other files are looked at now.
        return entry;
      });
    return () => {
      this.#entries = entries;
    };
  }

  /** Certificates and keys, by tag; without those that are still being made. */
  get all(): ReadonlyMap<number, TlsMaterial> {
    return new Map(this.#entries.flatMap(({ definition, material }) => (material === null ? [] : [[definition.tag, material]])));
  }

  /** Calls `onFiles` with the files of `grpc.tls` that are in use, now and after each renewal. */
  followPeerFiles(onFiles: (files: PeerFiles) => void): void {
    this.#onPeersChanged = onFiles;
    if (this.#peerFiles !== null) onFiles(this.#peerFiles);
  }

  /** Where the development authority is; empty: it is not needed. */
  get authorityPath(): string {
    return this.#needsDevelopment ? authorityPathOf(this.#dataPath) : '';
  }

  /** Expiry of all certificates and revocation lists that are in force. */
  get expiries(): readonly CertificateTerm[] {
    return [...this.#entries.flatMap(({ terms }) => terms), ...this.#peerTerms];
  }

  /**
   * Whether a start makes the development certificate, whose authority a script may read at once. If only listeners with optional TLS use it,
   * as in the broker of a test, it is made for their first connection or at the first `look`.
   */
  get needsDevelopmentAtStart(): boolean {
    return this.#entries.some(({ definition }) => definition.cert === '' && definition.takesPlainText !== true);
  }

  /** Main has accepted connections for this listener. TLS clients wait until it has a certificate. */
  onAccepted(tag: number): void {
    if (this.#development !== null || this.#hasMetClient) return;
    this.#hasMetClient = this.#entries.some(({ definition }) => definition.tag === tag && definition.cert === '');
    if (this.#hasMetClient) void this.provideDevelopment(Date.now());
  }

  /** Reads or makes the certificate for the listeners that have none, and renews it near its end. It does not reject. */
  prepareDevelopment(nowMs: number): Promise<void> {
    const isGood = this.#development !== null && nowMs < renewalOf(this.#development);
    if (!this.#needsDevelopment || isGood) return Promise.resolve();
    this.#preparing ??= developmentPair(this.#dataPath, nowMs)
      .then((pair) => {
        this.#development = pair;
        this.#isDevelopmentNew = true;
      })
      .catch((error: unknown) => this.#onNoDevelopment(error))
      .finally(() => {
        this.#preparing = null;
      });
    return this.#preparing;
  }

  /** Prepares that certificate, and puts it in force. It does not reject. */
  async provideDevelopment(nowMs: number): Promise<void> {
    await this.prepareDevelopment(nowMs);
    if (!this.#isDevelopmentNew) return;
    this.#isDevelopmentNew = false;
    try {
      for (const { definition, files } of this.#entries) if (definition.cert === '') files.load();
    } catch (error) {
      this.#onNoDevelopment(error);
    }
  }

  /** Reads the files that changed, and resolves when the shards and the gRPC port use them. */
  async reload(): Promise<readonly TlsReload[]> {
    const reloads = this.#renewable.flatMap(([name, files]) => (files.haveChanged ? [this.#renew(name, files)] : []));
    // The wait is needed even without a changed file: new settings or an automatic renewal may just have sent material.
    await Promise.all([this.untilShardsApplied(), this.#peers === null ? null : this.untilPeersApplied()]);
    return reloads;
  }

  /** Every few seconds. Files that changed are read when they have rested from one look to the next: they are written one by one. */
  look(nowMs: number): void {
    for (const [name, files] of this.#renewable) if (files.look()) this.#renew(name, files);
    void this.provideDevelopment(nowMs);
    if (this.#tickets?.maybeRotate(nowMs) !== true) return;
    for (const entry of this.#entries) if (entry.material !== null) this.#use(entry, entry.material, nowMs);
  }

  #use(entry: Entry, material: TlsMaterial, nowMs: number): void {
    const { definition } = entry;
    entry.material = this.#tickets?.applyTo(material, sessionRulesOf(definition), nowMs) ?? material;
    if (this.#entries.includes(entry)) this.onChanged(definition.tag, entry.material); // Else the shards do not know the listener yet.
  }

  #onNoDevelopment(error: unknown): void {
    this.#log.error('tls.development', 'no development certificate: TLS listeners without a certificate refuse all connections', { error });
  }

  get #needsDevelopment(): boolean {
    return this.#entries.some(({ definition }) => definition.cert === '');
  }

  get #renewable(): readonly (readonly [name: string, files: WatchedFiles])[] {
    const own = this.#entries.flatMap(({ definition, files, material }) => (material === null ? [] : [[definition.name, files] as const]));
    return this.#peers === null ? own : [...own, [GRPC, this.#peers]];
  }

  #renew(listener: string, files: WatchedFiles): TlsReload {
    try {
      files.load();
      this.#log.info('tls.reloaded', 'certificates and keys were reloaded', { listener });
      return { listener, fault: null };
    } catch (cause) {
      // No content of a file may end a running broker, even if the checks did not foresee it.
      const error = cause instanceof BrokerError ? cause : new BrokerError('RMQ-1038', `(${listener}: ${describeError(cause)})`, { cause });
      this.#log.error('tls.refused', 'new certificates or keys are invalid; the previous ones stay in use', { listener, error });
      return { listener, fault: error };
    }
  }

  #entryOf(definition: ListenerDefinition): Entry {
    const { cert, key, chain, ca, crl, psk_file, sni } = definition;
    const paths = [cert, key, chain, ca, crl, psk_file, ...sni.flatMap((pair) => [pair.cert, pair.key])];
    const entry: Entry = { definition, files: new WatchedFiles(paths, () => this.#load(entry)), material: null, terms: [], flaws: null };
    return entry;
  }

  #load(entry: Entry): void {
    const { definition } = entry;
    const flaws: FileFlaw[] = [];
    const material = readMaterial(definition, this.#development, flaws);
    const isHttp = definition.tag === HTTP_TAG || definition.tag === MANAGEMENT_TAG;
    checkMaterial(definition, material, isHttp ? 'node' : this.#engine);
    this.#judgeFlaws(flaws, entry.flaws);
    entry.terms = termsOf(definition.name, material);
    entry.flaws = flaws;
    warnOf(entry.terms, Date.now(), this.#log);
    this.#use(entry, material, Date.now());
  }

  #loadPeers(settings: GrpcTlsSettings): void {
    const flaws: FileFlaw[] = [];
    const files = readPeerFiles(settings, flaws);
    if (files === null) return;
    this.#judgeFlaws(flaws, this.#peerFlaws);
    this.#peerTerms = termsOf(GRPC, files);
    this.#peerFiles = files;
    this.#peerFlaws = flaws;
    warnOf(this.#peerTerms, Date.now(), this.#log);
    this.#onPeersChanged(files);
  }

  /** @throws BrokerError RMQ-1038 if a file has a severe flaw, and the file that it would replace has none. */
  #judgeFlaws(flaws: readonly FileFlaw[], inUse: readonly FileFlaw[] | null): void {
    const wasSound = (setting: string): boolean => inUse?.every((flaw) => !flaw.isSevere || flaw.setting !== setting) ?? false;
    const added = flaws.find(({ setting, isSevere }) => isSevere && wasSound(setting));
    if (added !== undefined) throw new BrokerError('RMQ-1038', `(${added.sentence})`);
    for (const { sentence } of flaws) this.#log.warn('tls.flawed', sentence);
  }
}

/** The tag is left out, because a restart may give a listener another one. */
function sessionRulesOf(definition: ListenerDefinition): unknown[] {
  return MATERIAL_KEYS.filter((key) => key !== 'tag').map((key) => definition[key]);
}

function isSameTls(one: ListenerDefinition, other: ListenerDefinition): boolean {
  return MATERIAL_KEYS.every((key) => JSON.stringify(one[key]) === JSON.stringify(other[key]));
}
