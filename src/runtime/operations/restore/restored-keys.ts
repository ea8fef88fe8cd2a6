import { existsSync } from 'node:fs';
import { encryptionKeysIn } from '../../../settings/encryption-schema.js';
import type { Settings } from '../../../settings/schema.js';
import { keyFileOf, readKeyFile } from '../../core/data-directory/key-file.js';
import { refusal } from './find-checkpoints.js';

export interface RestoredKeys {
  /** The keys of `--key-file`, which the restore puts into the data directory. A key of the settings stays off that disk. */
  readonly given: readonly string[];
  /** All keys that the restored broker will have. */
  readonly all: readonly string[];
}

/** @throws BrokerError RMQ-1005, RMQ-1042. */
export function readRestoredKeys({ data_path, encryption }: Settings, keyFile: string | null): RestoredKeys {
  const given = keyFile === null ? [] : (readKeyFile(keyFile) ?? []);
  if (keyFile !== null && given.length === 0)
    throw refusal(`${keyFile} is missing or empty`, 'Name a copy of secrets/encryption-key from the data directory of the original');
  // A dry run may name the data directory of another account, in which the file does not appear to exist.
  const kept = existsSync(keyFileOf(data_path)) ? (readKeyFile(keyFileOf(data_path)) ?? []) : [];
  const configured = encryptionKeysIn(encryption.key);
  return { given: given.filter((key) => !configured.includes(key)), all: [...configured, ...given, ...kept] };
}
