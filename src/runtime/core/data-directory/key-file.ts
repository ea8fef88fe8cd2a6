import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { makeDurableDirectory, writeDurableFile } from '../../../base/durable-file.js';
import { BrokerError, systemCodeOf } from '../../../base/errors.js';
import { encryptionKeysIn, isEncryptionKey } from '../../../settings/encryption-schema.js';

/*
  data_path/secrets/encryption-key is the operator's copy of the generated key (metadata/encryption/generated-key.ts), and the place where
  a restored node gets the key back. It has the form of `encryption.key`, newest key first. No key is ever removed from it, because earlier
  backups may need that key.
*/

export function keyFileOf(dataPath: string): string {
  return join(dataPath, 'secrets', 'encryption-key');
}

/** @returns null if the file does not exist. @throws BrokerError RMQ-1005. */
export function readKeyFile(path: string): string[] | null {
  let text: string;
  try {
    text = readFileSync(path, 'utf8');
  } catch (error) {
    if (systemCodeOf(error) === 'ENOENT') return null;
    throw new BrokerError('RMQ-1005', `${path}: ${systemCodeOf(error)}`, { cause: error });
  }
  const keys = encryptionKeysIn(text.trim());
  if (keys.every(isEncryptionKey)) return keys;
  throw new BrokerError('RMQ-1005', `${path}: not a valid encryption key`, {
    cure: 'Put a copy of secrets/encryption-key there, or separate several keys with commas',
  });
}

/** Adds keys to the file of a data directory. @returns all its keys. @throws BrokerError RMQ-1005. */
export function keepKeys(dataPath: string, keys: readonly string[]): string[] {
  const path = keyFileOf(dataPath);
  const kept = readKeyFile(path) ?? [];
  if (keys.every((key) => kept.includes(key))) return kept;
  const all = [...new Set([...keys, ...kept])];
  try {
    makeDurableDirectory(dirname(path));
    writeDurableFile(path, `${all.join(',')}\n`);
  } catch (error) {
    throw new BrokerError('RMQ-1005', `${path}: ${systemCodeOf(error)}`, { cause: error });
  }
  return all;
}
