import type { KeyTrial } from '../../../base/key-trial.js';
import { counterOfStream } from '../../../base/stream-ids.js';
import { NewerVersion } from '../../../metadata/catalogue/forms.js';
import { capturedRecords, decodeState, encodeState, type StateHead } from '../../../metadata/catalogue/full-state.js';
import { RESOURCE_KINDS } from '../../../metadata/catalogue/record-forms.js';
import { ResourceTables } from '../../../metadata/catalogue/resource-tables.js';
import type { ClusterValue, ResourceKind, ResourceRecord } from '../../../metadata/catalogue/resources.js';
import { wasEverTiered, withTier } from '../../../metadata/catalogue/stream-tier.js';
import { isReservedSetting } from '../../../metadata/cluster-records.js';
import { tryKeys } from '../../../metadata/encryption/try-keys.js';
import { SEED_KEY, seedSetting } from '../../../metadata/topic-id-seed.js';
import { originOfBackup } from '../../core/migrations/former-sinks.js';
import { refusal } from './find-checkpoints.js';

/** The restored node is the first of its cluster, and registers itself when it starts. */
export const RESTORED_NODE_ID = 1;

/** The catalogue of a checkpoint, while it is fitted to a new cluster and to the checkpoints of the log groups. */
export class RestoredCatalogue {
  readonly tables: ResourceTables = new ResourceTables();
  #head: StateHead = { revision: 0, index: 0, atMs: 0, nodeIdNext: 0, streamIdNext: 0, memoryStreamIdNext: 0 };

  /** @param chunks have passed their checksum. @throws BrokerError RMQ-1042. */
  constructor(chunks: readonly Uint8Array[], cluster: ClusterValue) {
    const { tables } = this;
    try {
      decodeState(chunks, {
        onHead: (head) => {
          this.#head = { ...head, nodeIdNext: RESTORED_NODE_ID + 1 };
        },
        onRecord: <K extends ResourceKind>(kind: K, record: ResourceRecord<K>) => tables.put(kind, record),
        onRequest: () => {},
      });
    } catch (error) {
      if (!(error instanceof NewerVersion)) throw error;
      throw refusal(`a newer version wrote the catalogue: ${error.message}`, 'Restore with the version that the cluster ran');
    }
    for (const setting of tables.capture('setting'))
      if (setting.scope !== 0 || isReservedSetting(setting)) tables.delete('setting', setting);
    tables.put('cluster', { ...cluster, revision: this.#head.revision });
  }

  /** Keeps the old cluster's topic ids, because the journal of a backup stores offsets under them. */
  keepTopicIds(oldClusterId: string): void {
    if (this.tables.get('setting', SEED_KEY) === null)
      this.tables.put('setting', { ...seedSetting(oldClusterId), revision: this.#head.revision });
  }

  /** The first start migrates the sinks of an older backup, and must know which version made it. */
  noteVersion(version: string): void {
    for (const setting of originOfBackup(version)) this.tables.put('setting', { ...setting, revision: this.#head.revision });
  }

  /** Decrypts the secrets with the keys that the restored broker will have. */
  tryKeys(keys: readonly string[]): KeyTrial[] {
    return tryKeys([...this.tables.capture('secret'), ...this.tables.access.usersWithSecretKeys()], keys);
  }

  get head(): StateHead {
    return this.#head;
  }

  /**
   * A log group has records of this partition. Its checkpoint may be newer than the catalogue's, and then the stream is brought up to it.
   * @returns false if the catalogue has no such stream.
   */
  admit(id: number, partition: number): boolean {
    const stream = this.tables.streamOfId(id);
    this.#head = { ...this.#head, streamIdNext: Math.max(this.#head.streamIdNext, counterOfStream(id) + 1) };
    if (stream === null) return false;
    const tiered = wasEverTiered(stream)
      ? stream
      : withTier({ ...stream, settings: { ...stream.settings, isCompacted: false } }, { mode: 'behind' });
    if (tiered !== stream || partition >= stream.partitions)
      this.tables.put('stream', { ...tiered, partitions: Math.max(stream.partitions, partition + 1) });
    return true;
  }

  encode(): Uint8Array[] {
    const records = RESOURCE_KINDS.map((kind) => capturedRecords(kind, this.tables.capture(kind)));
    return [...encodeState({ head: this.#head, records, requests: [] })];
  }
}
