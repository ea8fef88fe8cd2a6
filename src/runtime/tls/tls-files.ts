import { BrokerError } from '../../base/errors.js';
import type { Logger } from '../../base/logger.js';
import { WatchedFiles } from '../../base/watched-files.js';
import { isTlsKind, type ListenerDefinition } from '../../settings/listeners.js';
import type { GrpcTlsSettings } from '../../settings/metadata-schema.js';
import { checkMaterial, type KeyPair, type TlsMaterial, type TlsRules } from '../../transport/tls/material.js';
import { type CertificateTerm, termsOf, warnOf } from './certificate-terms.js';
import { authorityPathOf, developmentPair, renewalOf } from './development-authority.js';
import { type PeerFiles, readMaterial, readPeerFiles } from './read-material.js';

/** Name of the listener in `reload` and metrics. */
const GRPC = 'grpc.tls';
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
}

export function rulesOf(definition: ListenerDefinition): TlsRules {
  const { verify, version_min, version_max, ciphers } = definition;
  return { verify, versionMin: version_min, versionMax: version_max, ciphers };
}

/**
 * The files of all TLS listeners and of gRPC, on the main thread: read at the start, at `reload`, and when they changed. What is not good is
 * refused as a whole, and what was in force before stays.
 */
export class TlsFiles {
  /** New material is in force; the shards are to be told. */
  onChanged: (tag: number, material: TlsMaterial) => void = () => {};
  /** Called when files of the port changed by which nodes reach each other: for the metadata thread. */
  onPeersChanged: (files: PeerFiles) => void = () => {};
  readonly #dataPath: string;
  readonly #log: Logger;
  #entries: readonly Entry[];
  readonly #peers: WatchedFiles | null;
  #peerTerms: readonly CertificateTerm[] = [];
  /** The pair of the development authority; null until it is needed and there. */
  #development: KeyPair | null = null;

  /** @throws BrokerError RMQ-1038 if a file that the settings name is not good. */
  constructor(definitions: readonly ListenerDefinition[], dataPath: string, log: Logger, grpc: GrpcTlsSettings = NO_FILES) {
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

  /** Where the development authority is; empty: it is not needed. */
  get authorityPath(): string {
    return this.#needsDevelopment ? authorityPathOf(this.#dataPath) : '';
  }

  /** Expiry of all certificates and revocation lists that are in force. */
  get expiries(): readonly CertificateTerm[] {
    return [...this.#entries.flatMap(({ terms }) => terms), ...this.#peerTerms];
  }

  /** Has a certificate made, or read, for the listeners that have none, and made anew when it nears its end. */
  provideDevelopment(nowMs: number): void {
    const isGood = this.#development !== null && nowMs < renewalOf(this.#development);
    if (!this.#needsDevelopment || isGood) return;
    try {
      this.#development = developmentPair(this.#dataPath, nowMs);
      for (const { definition, files } of this.#entries) if (definition.cert === '') files.load();
    } catch (error) {
      this.#log.error('tls.development', 'no development certificate: TLS listeners without a certificate refuse all connections', {
        error,
      });
    }
  }

  /** Reads what changed, at once. */
  reload(): readonly TlsReload[] {
    return this.#renewable.flatMap(([name, files]) => (files.haveChanged ? [this.#renew(name, files)] : []));
  }

  /** Every few seconds. Files that changed are read when they have rested from one look to the next: they are written one by one. */
  look(nowMs: number): void {
    for (const [name, files] of this.#renewable) if (files.look()) this.#renew(name, files);
    this.provideDevelopment(nowMs);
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
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error;
      this.#log.error('tls.refused', 'new certificates or keys are invalid; the previous ones stay in use', { listener, error });
      return { listener, fault: error };
    }
  }

  #entryOf(definition: ListenerDefinition): Entry {
    const { cert, key, ca, crl, psk_file, sni } = definition;
    const paths = [cert, key, ca, crl, psk_file, ...sni.flatMap((pair) => [pair.cert, pair.key])];
    const entry: Entry = { definition, files: new WatchedFiles(paths, () => this.#load(entry)), material: null, terms: [] };
    return entry;
  }

  #load(entry: Entry): void {
    const { definition } = entry;
    const material = readMaterial(definition, this.#development);
    checkMaterial(material, rulesOf(definition), definition.name);
    entry.material = material;
    entry.terms = termsOf(definition.name, material);
    warnOf(entry.terms, Date.now(), this.#log);
    if (this.#entries.includes(entry)) this.onChanged(definition.tag, material); // Else the shards do not know the listener yet.
  }

  #loadPeers(settings: GrpcTlsSettings): void {
    const files = readPeerFiles(settings);
    if (files === null) return;
    this.#peerTerms = termsOf(GRPC, files);
    warnOf(this.#peerTerms, Date.now(), this.#log);
    this.onPeersChanged(files);
  }
}

function isSameTls(one: ListenerDefinition, other: ListenerDefinition): boolean {
  const partsOf = ({
    name,
    tag,
    cert,
    key,
    ca,
    crl,
    psk_file,
    sni,
    verify,
    version_min,
    version_max,
    ciphers,
  }: ListenerDefinition): string =>
    JSON.stringify([name, tag, cert, key, ca, crl, psk_file, sni, verify, version_min, version_max, ciphers]);
  return partsOf(one) === partsOf(other);
}
