import { join } from 'node:path';
import { finishInTurns } from '../../base/task.js';
import { checkStoreFiles } from '../../storage/lmdb/directory-check.js';
import { openLmdbStore } from '../../storage/lmdb/lmdb-store.js';
import { type SegmentStore, type StateTableStore, StoreError, type TableChange } from '../../storage/ports.js';
import { VersionFile } from '../../storage/version-file.js';
import { type ChunkSums, sumSlots } from './chunk-sums.js';
import { identityRow, type NodeIdentity, readIdentity } from './identity.js';
import { bootstrapRows, type CapturedState, TableRaftStore } from './table-raft-store.js';
import { WriteQueue } from './write-queue.js';

const VERSION_FILE = 'table.version';

/**
 * How a new directory becomes a node. first-voters: of a cluster that begins with these. joins: of one that is there, which sends everything.
 */
export type Founding =
  | { readonly kind: 'first-voters'; readonly identity: NodeIdentity; readonly voters: readonly number[] }
  | { readonly kind: 'joins'; readonly identity: NodeIdentity }
  /** It goes on alone with what a cluster knew that is lost. */
  | { readonly kind: 'goes-on-alone'; readonly identity: NodeIdentity; readonly state: CapturedState };

/** The directory `data_path/metadata`, open. */
export class MetadataStore {
  /** null: the directory is new, and `found` makes it a node. */
  identity: NodeIdentity | null;
  readonly queue: WriteQueue;
  readonly #store: SegmentStore;
  readonly #table: StateTableStore;
  readonly #versionFile: VersionFile | null;
  /** The result of `checkSnapshots`, until the next write. */
  #sums: readonly ChunkSums[] | undefined;

  /** @throws StoreError. */
  static open(directory: string, flushDeadlineMs: number): MetadataStore {
    return new MetadataStore(openLmdbStore({ directory, flushDeadlineMs }), new VersionFile(join(directory, VERSION_FILE)));
  }

  /** Like `open`, but checks the table in short turns, because its rows include whole snapshots. */
  static async openInTurns(directory: string, flushDeadlineMs: number): Promise<MetadataStore> {
    const checkedFiles = await finishInTurns(checkStoreFiles(directory));
    return new MetadataStore(openLmdbStore({ directory, flushDeadlineMs, checkedFiles }), new VersionFile(join(directory, VERSION_FILE)));
  }

  /** @throws StoreError corrupt if the table was rolled back. */
  constructor(store: SegmentStore, versionFile: VersionFile | null = null) {
    this.#store = store;
    this.#table = store.table;
    this.queue = new WriteQueue(this.#table);
    this.identity = readIdentity(this.#table);
    this.#versionFile = versionFile;
    if (this.identity !== null && (this.#table.version ?? 0) < (versionFile?.version ?? 0)) {
      void this.close();
      const advice = `a node without a cluster can accept the loss by deleting metadata/${VERSION_FILE}`;
      throw new StoreError('corrupt', `metadata/table.mdb was replaced by an earlier copy and lacks confirmed changes; ${advice}`);
    }
    this.queue.onWritten = () => {
      this.#sums = undefined;
      versionFile?.write(this.#table.version ?? 0);
    };
  }

  /** Computes the checksums of the stored snapshots in short turns, which `openLog` would otherwise do in one. No log may be in use. */
  async checkSnapshots(): Promise<void> {
    this.#sums ??= await finishInTurns(sumSlots(this.#table));
  }

  /** @throws StoreError corrupt. */
  openLog(): TableRaftStore {
    return new TableRaftStore(this.#table, this.queue, this.#sums);
  }

  /** Identity and the beginning of the log, in one step. */
  async found(founding: Founding): Promise<void> {
    await this.#apply(rowsOf(founding));
    this.identity = founding.identity;
  }

  /** Becomes another node: what there was is gone, in the same step. Nothing else is written meanwhile. */
  async foundAnew(founding: Founding): Promise<void> {
    const rows: TableChange[] = [];
    this.#table.scan(new Uint8Array(0), (key) => {
      rows.push({ key: key.slice(), value: null });
      return true;
    });
    await this.#apply([...rows, ...rowsOf(founding)]);
    this.identity = founding.identity;
  }

  /** Keeps the log, and completes after all earlier writes. The node stays in the same cluster. */
  async replaceIdentity(identity: NodeIdentity): Promise<void> {
    await new Promise<void>((resolve, reject) => {
      this.queue.push([identityRow(identity)], (error) => (error === null ? resolve() : reject(error)));
    });
    this.identity = identity;
  }

  async close(): Promise<void> {
    this.queue.close();
    this.#versionFile?.close();
    await this.#store.close();
  }

  #apply(rows: readonly TableChange[]): Promise<void> {
    // A new table must not be compared with the version of a lost one.
    this.queue.onWritten();
    return new Promise((resolve, reject) => {
      this.#table.apply(rows, (error) => (error === null ? resolve() : reject(error)));
    });
  }
}

function rowsOf(founding: Founding): TableChange[] {
  const rows = [identityRow(founding.identity)];
  if (founding.kind === 'joins') return rows;
  if (founding.kind === 'first-voters') return [...rows, ...bootstrapRows(founding.voters)];
  return [...rows, ...bootstrapRows([founding.identity.nodeId], founding.state)];
}
