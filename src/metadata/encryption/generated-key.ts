import { randomBytes } from 'node:crypto';
import type { Command } from '../catalogue/commands.js';
import type { ResourceKey } from '../catalogue/resources.js';
import type { CatalogueReader } from '../ports.js';

/*
  The key of a broker whose settings have none. It is a record of the catalogue, so Raft gives all nodes the same key, and gives it to each
  of them before the first secret that needs it. It needs feature level 13, because older nodes would copy the record into their backups.

    setting   scope 0, key "formation.encryption-key"   the key as a JSON string

  The record must never leave the nodes: backups and checkpoints omit reserved settings, and gRPC omits its value.
*/

const KEY_BYTES = 32;
const RECORD: ResourceKey<'setting'> = { scope: 0, key: 'formation.encryption-key' };

export function isGeneratedKeyRecord({ key }: ResourceKey<'setting'>): boolean {
  return key === RECORD.key;
}

export function generatedKeyOf(reader: Pick<CatalogueReader, 'get'>): string | null {
  const record = reader.get('setting', RECORD);
  return record === null ? null : String(JSON.parse(record.value));
}

/** The command is refused if another node was first. */
export function putGeneratedKey(key: string = randomBytes(KEY_BYTES).toString('hex')): Command {
  return { kind: 'put-setting', value: { ...RECORD, value: JSON.stringify(key) }, expected: 0 };
}
