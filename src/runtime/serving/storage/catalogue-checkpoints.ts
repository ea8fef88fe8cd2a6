import type { Clock } from '../../../base/clock.js';
import { BrokerError } from '../../../base/errors.js';
import type { Logger } from '../../../base/logger.js';
import type { Random } from '../../../base/random.js';
import {
  type CheckpointName,
  CheckpointReader,
  deleteOlder,
  listCheckpoints,
  newCheckpointName,
  sealCheckpoint,
} from '../../../journal/checkpoints/checkpoint-object.js';
import { CheckpointPace } from '../../../journal/checkpoints/checkpoint-pace.js';
import type { CheckpointStatus } from '../../../journal/checkpoints/ports.js';
import { IntegerWriter } from '../../../journal/remote/integer-writer.js';
import type { NodeStatus } from '../../../metadata/node-status.js';
import type { CatalogueReader } from '../../../metadata/ports.js';
import { ObjectError, type RemoteStorage } from '../../../storage/objects/ports.js';
import { WireViolation } from '../../../wire/violation.js';
import type { CatalogueSnapshot } from '../metadata/orders.js';
import { CATALOGUE_FOLDER, hasTieredStream, historyOf } from './checkpoint-folders.js';
import { IDENTITY_FOLDER, lastHandOverMs } from './identity.js';

/*
  The body of the catalogue's checkpoint. Each field has its length before it.

    body => name of the cluster | chunk of metadata/catalogue/full-state.ts *
*/

export interface CatalogueCheckpoint {
  readonly clusterName: string;
  readonly chunks: readonly Uint8Array[];
}

export function encodeCatalogueCheckpoint({ clusterName, chunks }: CatalogueCheckpoint): Uint8Array[] {
  const writer = new IntegerWriter();
  return [Buffer.from(clusterName), ...chunks].map((field) => {
    writer.writeBytes(field);
    return writer.take();
  });
}

/** @param object as it is in the store. @throws WireViolation. */
export function decodeCatalogueCheckpoint(object: Uint8Array): CatalogueCheckpoint {
  const reader = new CheckpointReader(object);
  const clusterName = reader.bytes().toString();
  const chunks: Uint8Array[] = [];
  while (!reader.isAtEnd) chunks.push(reader.bytes());
  return { clusterName, chunks };
}

export interface CatalogueCheckpointsOptions {
  readonly remote: RemoteStorage;
  readonly metadata: {
    readonly catalogue: { readonly reader: CatalogueReader };
    readonly status: Pick<NodeStatus, 'revision' | 'role'> | null;
    /** It rejects with a BrokerError. */
    snapshot(): Promise<CatalogueSnapshot>;
  };
  /** 0 turns checkpoints off. */
  readonly intervalMs: () => number;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
}

/**
 * Writes the checkpoints of the catalogue, on the main thread. Any node with a store does it if no other has, because the catalogue's leader
 * may have only the role meta. That is safe: a node applies only committed commands, and the revision orders the checkpoints.
 */
export class CatalogueCheckpoints {
  readonly #options: CatalogueCheckpointsOptions;
  readonly #pace: CheckpointPace;
  /** The newest checkpoint that this node has written or read. */
  #stored: Pick<CheckpointName, 'history' | 'number'> | null = null;
  /** The former owner's checkpoints that a newer upload has replaced, and that are not deleted yet. */
  #replaced: CheckpointName[] = [];

  constructor(options: CatalogueCheckpointsOptions) {
    this.#options = options;
    this.#pace = new CheckpointPace(options.clock, options.log);
  }

  /** Undefined if checkpoints are turned off. */
  get status(): CheckpointStatus | undefined {
    return this.#options.intervalMs() === 0 ? undefined : this.#pace.status;
  }

  tick(): void {
    const intervalMs = this.#options.intervalMs();
    if (intervalMs > 0) this.#pace.maybeRun(intervalMs, () => this.#runRound());
  }

  /** A refused deletion is reported and tried again in each round, and causes no further upload. */
  async #runRound(): Promise<boolean> {
    const isWritten = await this.#write();
    while (this.#replaced.length > 0) {
      await this.#options.remote.remove(this.#replaced[0].name);
      this.#replaced.shift();
    }
    return isWritten;
  }

  async #write(): Promise<boolean> {
    const { remote, metadata, clock, random } = this.#options;
    const { reader } = metadata.catalogue;
    const cluster = reader.get('cluster', {});
    if (cluster === null || metadata.status === null) return false;
    const history = historyOf(cluster);
    // Main's copy lacks the offsets that were committed over gRPC, and the status is up to a second old.
    const revision = Math.max(reader.revision, metadata.status.revision);
    if (this.#stored?.history === history && this.#stored.number >= revision) return true;
    // Checkpoints go on after the last tiered stream is deleted, or a restore would bring back users that were removed since.
    const isTiered = hasTieredStream(reader);
    if (!isTiered && reader.count('deleted-stream') === 0) return true;
    const known = (await listCheckpoints(remote, CATALOGUE_FOLDER)).filter((name) => name.history === history);
    if (!isTiered && known.length === 0) {
      this.#stored = { history, number: revision };
      return true;
    }
    // A node with a tiered stream in its settings may still join another cluster, so this must not be the write that claims the store.
    if (known.length === 0 && (await remote.list(IDENTITY_FOLDER, null)).objects.length === 0) return true;
    const outdated = await this.#ofFormerOwner(known.filter(({ number }) => number >= revision));
    const own = known.filter((name) => !outdated.includes(name));
    const newest = own.at(0);
    const isCovered = outdated.length === 0 && newest !== undefined && newest.number >= revision && (await this.#isIntact(newest));
    if (isCovered && (newest.number === revision || metadata.status.role !== 'leader')) {
      this.#stored = { history, number: revision };
      return true;
    }
    const snapshot = await this.#snapshot();
    if (snapshot.clusterId !== cluster.id) return false;
    if (isCovered && newest.number > snapshot.revision)
      throw new ObjectError('foreign', `${newest.name} is newer than this cluster's catalogue; was data_path put back from a backup?`);
    const name = newCheckpointName(CATALOGUE_FOLDER, history, snapshot.revision, clock.nowMs(), random);
    await remote.upload(name.name, sealCheckpoint(encodeCatalogueCheckpoint({ clusterName: cluster.name, chunks: snapshot.chunks })));
    this.#stored = name;
    this.#replaced = outdated;
    await deleteOlder(remote, name, own);
    return true;
  }

  /** After a hand-over to an earlier copy of the data directory, a restore would prefer the former owner's higher revisions. */
  async #ofFormerOwner(names: readonly CheckpointName[]): Promise<CheckpointName[]> {
    if (names.length === 0) return [];
    const handOverMs = lastHandOverMs((await this.#options.remote.list(IDENTITY_FOLDER, null)).objects);
    return names.filter(({ writtenMs }) => writtenMs < handOverMs);
  }

  async #isIntact({ name }: CheckpointName): Promise<boolean> {
    const object = await this.#options.remote.read(name);
    try {
      return object !== null && decodeCatalogueCheckpoint(object).chunks.length > 0;
    } catch (error) {
      if (error instanceof WireViolation) return false;
      throw error;
    }
  }

  async #snapshot(): Promise<CatalogueSnapshot> {
    try {
      return await this.#options.metadata.snapshot();
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error;
      throw new ObjectError('unavailable', `the catalogue cannot be read: ${error.message}`, { cause: error });
    }
  }
}
