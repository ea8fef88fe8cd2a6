import { encryptionKeyIdOf } from '../../base/encrypted-text.js';
import { damagedSecretsText, missingKeyText } from '../../base/key-trial.js';
import { hasSecretKeys } from '../../base/secret-keys.js';
import type { Catalogue } from '../catalogue/catalogue.js';
import type { Command, CommandEnvelope } from '../catalogue/commands.js';
import type { ChangesDelta, Delta } from '../catalogue/delta.js';
import type { Change } from '../catalogue/resource-tables.js';
import type { ResourceKind, ResourceRecord } from '../catalogue/resources.js';
import { keyIdsOf, liveNodes, putKeyIds } from '../cluster-records.js';
import { faultOfFeature } from '../feature-level.js';
import type { EncryptionStatus } from '../ports.js';
import { generatedKeyOf, putGeneratedKey } from './generated-key.js';
import { KeyRing } from './key-ring.js';
import { contextOf, kindOf, mapSecrets, plainLengthMaxOf, type SecretHolder, secretsIn } from './secret-fields.js';

/** Limits of one step of re-encryption: records, and characters of their secrets. */
const STEP_RECORDS_MAX = 500;
const STEP_LENGTH_MAX = 256 * 1024;

type Stored = ResourceRecord<'secret' | 'user'>;

/** The records that have secrets. */
interface Inventory {
  /** The records that this node can read, by the id of their key. Null stands for plain text. */
  readonly readable: Map<string | null, Stored[]>;
  /** The other records, by the id of the key that they need. */
  readonly unreadable: Map<string | null, Stored[]>;
  readonly keys: Keys;
  /** The only revision for which it holds. Null if deltas tell when it is out of date. */
  readonly revision: number | null;
}

/** All keys that a node has. */
interface Keys {
  readonly ring: KeyRing;
  /** The ids of the keys in the settings. Only these are announced to the other nodes. */
  readonly configuredIds: readonly string[];
  readonly fileIds: readonly string[];
  readonly generated: string | null;
  readonly generatedId: string | null;
}

/**
 * Encrypts secrets before they enter the Raft log, and decrypts them for the other threads. It prefers a key that the settings of all
 * nodes have, and uses the generated key otherwise.
 */
export class SecretEncryption {
  readonly #catalogue: Catalogue;
  readonly #nodeId: number;
  #configuredKeys: readonly string[] = [];
  #formerKeys: readonly string[] = [];
  #fileKeys: readonly string[] = [];
  /** Null after a change of the three lists above. */
  #derivedKeys: Keys | null = null;
  #decrypted = new WeakMap<Stored, Stored>();
  /** Null after a change of users or secrets. */
  #inventory: Inventory | null = null;

  constructor(catalogue: Catalogue, nodeId: number) {
    this.#catalogue = catalogue;
    this.#nodeId = nodeId;
  }

  /** @param formerKeys have left the settings since the node started (former-keys.ts). */
  setKeys(keys: readonly string[], formerKeys: readonly string[] = []): void {
    this.#configuredKeys = keys;
    this.#formerKeys = formerKeys;
    this.#derivedKeys = null;
  }

  /** Takes the keys of the file in the data directory. The first becomes the generated key if the catalogue has none. */
  setFileKeys(keys: readonly string[]): void {
    this.#fileKeys = keys;
    this.#derivedKeys = null;
  }

  get hasUnreadableSecrets(): boolean {
    return this.#takeInventory().unreadable.size > 0;
  }

  onDelta(delta: Delta): void {
    if (delta.type === 'reset' || delta.changes.some(({ kind }) => kind === 'secret' || kind === 'user')) this.#inventory = null;
  }

  /** The command that must be applied first, because these have secrets and the cluster has yet to generate its key. */
  keyCommandFor(envelopes: readonly CommandEnvelope[]): Command | null {
    const isDue = envelopes.some(({ command }) => holderIn(command) !== null) && this.#writeKeyId() === null && this.#needsGeneratedKey();
    return isDue ? putGeneratedKey(this.#fileKeys.at(0)) : null;
  }

  /** @returns the commands as they may be stored, or the reason for refusing all of them. */
  encrypt(envelopes: readonly CommandEnvelope[]): readonly CommandEnvelope[] | string {
    const holders = envelopes.flatMap(({ command }) => holderIn(command) ?? []);
    if (holders.length === 0) return envelopes;
    const keyId = this.#writeKeyId();
    for (const holder of holders) {
      const fault = this.#faultOfWrite(holder, keyId);
      if (fault !== null) return `${kindOf(holder)} "${holder.name}": ${fault}`;
    }
    if (keyId === null) return envelopes;
    return envelopes.map(({ command, requestId }) => {
      const holder = holderIn(command);
      if (holder === null || !('expected' in command)) return { command, requestId };
      const put = this.#encryptedPut(holder, keyId, command.expected);
      return { command: command.kind === 'put-access' && put.kind === 'put-user' ? { ...command, user: put.value } : put, requestId };
    });
  }

  /** A secret that cannot be decrypted stays as it is, and its users must check for that (base/encrypted-text.ts). */
  decryptRecord<K extends ResourceKind>(kind: K, record: ResourceRecord<K>): ResourceRecord<K> {
    if (kind !== 'secret' && kind !== 'user') return record;
    return { ...record, ...this.#decrypt(record as Stored) }; // The kind says what the record is.
  }

  decryptDelta(delta: ChangesDelta): ChangesDelta {
    const changes = delta.changes.map((change): Change => {
      if (change.record === null) return change;
      if (change.kind === 'user') return { ...change, record: this.decryptRecord('user', change.record) };
      return change.kind === 'secret' ? { ...change, record: this.decryptRecord('secret', change.record) } : change;
    });
    return { ...delta, changes };
  }

  /**
   * The commands that are due, ready to be stored. Each node announces the ids of its keys, any node may propose the generated key, and
   * the leader re-encrypts. A follower re-encrypts the secrets whose key some node lacks, because that node may be the leader.
   */
  nextCommands(isLeader: boolean): Command[] {
    const { configuredIds } = this.#keys;
    const announced = keyIdsOf(this.#catalogue.reader, this.#nodeId);
    const isAnnouncing = announced !== null || this.#nodes().some(({ keyIds }) => keyIds?.length);
    if (isAnnouncing && announced?.join() !== configuredIds.join()) return [putKeyIds(this.#nodeId, configuredIds)];
    if (this.#needsGeneratedKey()) return [putGeneratedKey(this.#fileKeys.at(0))];
    const keyId = this.#writeKeyId();
    if (keyId === null || this.#nodesWithout(keyId).length > 0) return [];
    return this.#reencryptSome(keyId, (id) => isLeader || (id !== null && this.#nodesWithout(id).length > 0));
  }

  status(): EncryptionStatus {
    const { readable, unreadable } = this.#takeInventory();
    const keyId = this.#writeKeyId();
    const countOf = (id: string | null): number => (readable.get(id)?.length ?? 0) + (unreadable.get(id)?.length ?? 0);
    const announced = this.#nodes().flatMap(({ keyIds }) => keyIds ?? []);
    const ids = new Set([...this.#keys.configuredIds, ...announced, ...this.#usedKeyIds(), ...(keyId === null ? [] : [keyId])]);
    const keys = [...ids].map((id) => ({ id, secrets: countOf(id), missingOn: this.#nodesWithout(id) }));
    return { keyId, plainSecrets: countOf(null), keys, fault: this.#fault(keyId) };
  }

  /** The generated key comes with the catalogue, also while that reports no deltas. */
  get #keys(): Keys {
    const generated = generatedKeyOf(this.#catalogue.reader);
    if (this.#derivedKeys?.generated === generated) return this.#derivedKeys;
    const generatedKeys = generated === null ? [] : [generated];
    this.#decrypted = new WeakMap();
    this.#derivedKeys = {
      ring: new KeyRing([...this.#configuredKeys, ...this.#formerKeys, ...generatedKeys, ...this.#fileKeys]),
      configuredIds: new KeyRing(this.#configuredKeys).ids,
      fileIds: new KeyRing(this.#fileKeys).ids,
      generated,
      generatedId: new KeyRing(generatedKeys).ids.at(0) ?? null,
    };
    return this.#derivedKeys;
  }

  #fault(writeKeyId: string | null): string | null {
    const { ring, configuredIds, fileIds, generatedId } = this.#keys;
    const { readable, unreadable } = this.#takeInventory();
    const faults = [...unreadable].map(([id, { length }]) =>
      id !== null && ring.ids.includes(id) ? damagedSecretsText(id, length) : missingKeyText(String(id), length),
    );
    for (const [id, { length }] of readable)
      if (id !== null && id !== generatedId && !configuredIds.includes(id) && !fileIds.includes(id))
        faults.push(
          `stored secrets (${length}) need the key ${id}, which is no longer in encryption.key or encryption.key_file; ` +
            'do not restart this node, which has the key only in memory, until you have put it back or the secrets have moved to another key',
        );
    if (faults.length > 0) return faults.join('; ');
    if (configuredIds.length === 0 || (writeKeyId !== null && configuredIds.includes(writeKeyId))) return null;
    const why = 'the nodes have no encryption.key in common';
    return writeKeyId === null
      ? `secrets are not encrypted yet: ${why}`
      : `secrets are encrypted with the key ${writeKeyId}, because ${why}`;
  }

  /** `keyIds` is null for a node that has not announced its keys yet. */
  #nodes(): { readonly name: string; readonly keyIds: readonly string[] | null }[] {
    const { reader } = this.#catalogue;
    const { configuredIds } = this.#keys;
    return liveNodes(reader).map(({ id, name }) => ({ name, keyIds: id === this.#nodeId ? configuredIds : keyIdsOf(reader, id) }));
  }

  /** Names the nodes that are not known to have a key. */
  #nodesWithout(id: string): string[] {
    if (id === this.#keys.generatedId) return [];
    return this.#nodes().flatMap(({ name, keyIds }) => (keyIds?.includes(id) ? [] : [name]));
  }

  #needsGeneratedKey(): boolean {
    if (this.#keys.generated !== null || faultOfFeature(this.#catalogue.reader, 'generated-key') !== null) return false;
    return this.#fileKeys.length > 0 || this.#operatorKeyId() === null;
  }

  /** Null if this node lacks the key that is due. */
  #writeKeyId(): string | null {
    const { ring, generatedId } = this.#keys;
    const id = this.#operatorKeyId() ?? generatedId;
    return id !== null && ring.ids.includes(id) ? id : null;
  }

  /**
   * Chooses the first key that the settings of all nodes have. Without a generated key, nodes that have announced nothing count as having
   * it, so that a new cluster encrypts from its first command. Failing that it chooses a key in use that the settings of some node have:
   * the operator keeps that key off the disks, and one node that has lost it must not move the secrets to a key that is on them.
   */
  #operatorKeyId(): string | null {
    const { ring, configuredIds, fileIds, generatedId } = this.#keys;
    const nodes = this.#nodes();
    const shared = configuredIds.find((id) => nodes.every(({ keyIds }) => keyIds?.includes(id) ?? generatedId === null));
    if (shared !== undefined) return shared;
    const isKeptOffDisk = (id: string): boolean =>
      id !== generatedId && !fileIds.includes(id) && nodes.some(({ keyIds }) => keyIds?.includes(id));
    const used = this.#usedKeyIds().filter(isKeptOffDisk);
    return ring.ids.find((id) => used.includes(id)) ?? used.at(0) ?? null;
  }

  #faultOfWrite(holder: SecretHolder, keyId: string | null): string | null {
    const stored = this.#catalogue.reader.get(kindOf(holder), holder);
    for (const text of secretsIn(holder)) {
      if (encryptionKeyIdOf(text) !== null) {
        // A node without the key may change the other fields of a record, and then writes the ciphertext back.
        if (stored === null || !secretsIn(stored).includes(text)) return 'the value has the reserved form of an encrypted secret';
      } else if (keyId === null) {
        const needed = this.#usedKeyIds().find((id) => id !== this.#keys.generatedId);
        if (needed !== undefined) return `it cannot be encrypted without the key ${needed} in encryption.key or encryption.key_file`;
      } else if (text.length > plainLengthMaxOf(holder)) return 'the secret is too long';
    }
    return null;
  }

  #reencryptSome(keyId: string, isDue: (id: string | null) => boolean): Command[] {
    const commands: Command[] = [];
    let length = 0;
    for (const [id, records] of this.#takeInventory().readable) {
      if (id === keyId || !isDue(id)) continue;
      for (const record of records) {
        // The expected revision lets a concurrent change by an operator win.
        commands.push(this.#encryptedPut(this.#decrypt(record), keyId, record.revision));
        length += secretsIn(record).join('').length;
        if (commands.length >= STEP_RECORDS_MAX || length >= STEP_LENGTH_MAX) return commands;
      }
    }
    return commands;
  }

  #encryptedPut(holder: SecretHolder, keyId: string, expected: number | null): Command {
    const value = mapSecrets(holder, (text) =>
      encryptionKeyIdOf(text) === null ? this.#keys.ring.encrypt(keyId, text, contextOf(holder)) : text,
    );
    return 'scram' in value ? { kind: 'put-user', value, expected } : { kind: 'put-secret', value, expected };
  }

  #decrypt(record: Stored): Stored {
    if (keyIdOf(record) === null) return record;
    const { ring } = this.#keys;
    const decrypted = this.#decrypted.get(record) ?? mapSecrets(record, (text) => ring.decrypt(text, contextOf(record)) ?? text);
    this.#decrypted.set(record, decrypted);
    return decrypted;
  }

  #usedKeyIds(): string[] {
    const { readable, unreadable } = this.#takeInventory();
    return [...readable.keys(), ...unreadable.keys()].filter((id) => id !== null);
  }

  #takeInventory(): Inventory {
    const keys = this.#keys;
    const { reader, isReporting } = this.#catalogue;
    const known = this.#inventory;
    if (known?.keys === keys && (known.revision ?? reader.revision) === reader.revision) return known;
    const inventory: Inventory = { readable: new Map(), unreadable: new Map(), keys, revision: isReporting ? null : reader.revision };
    for (const record of [...this.#catalogue.recordsOf('secret'), ...reader.access.usersWithSecretKeys()]) {
      const missing = keyIdOf(this.#decrypt(record));
      const byKey = missing === null ? inventory.readable : inventory.unreadable;
      const id = missing ?? keyIdOf(record);
      const records = byKey.get(id) ?? [];
      records.push(record);
      byKey.set(id, records);
    }
    this.#inventory = inventory;
    return inventory;
  }
}

/** Returns the record with secrets that a command writes, or null. An empty value is left as it is, for the catalogue to refuse. */
function holderIn(command: Command): SecretHolder | null {
  if (command.kind === 'put-secret') return command.value.value === '' ? null : command.value;
  const user = command.kind === 'put-user' ? command.value : command.kind === 'put-access' ? command.user : undefined;
  return user !== undefined && hasSecretKeys(user) ? user : null;
}

function keyIdOf(holder: SecretHolder): string | null {
  const ids = secretsIn(holder).map(encryptionKeyIdOf);
  return ids.find((id) => id !== null) ?? null;
}
