import { statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { describeError } from '../../base/errors.js';
import { faultOfTrial, type KeyTrial, type SecretName } from '../../base/key-trial.js';
import { RECORDS_MAX } from '../../metadata/catalogue/limits.js';
import { generatedKeyOf } from '../../metadata/encryption/generated-key.js';
import { tryKeys } from '../../metadata/encryption/try-keys.js';
import { readStoredCatalogue } from '../../metadata/store/stored-catalogue.js';
import { encryptionKeysIn } from '../../settings/encryption-schema.js';
import type { Settings } from '../../settings/schema.js';
import { TABLE_FILE } from '../../storage/lmdb/names.js';
import { keyFileOf, readKeyFile } from '../core/data-directory/key-file.js';

/*
  Decrypts the secrets of the data directory with its own and the configured keys, as the next start would. It reads the files also
  while a server runs, because that server may have other keys than these settings.
*/

/** A running server can reuse pages of the file while it is read. The checksums then fail, and it is read again. */
const READS_MAX = 5;
const READ_PAUSE_MS = 50;
const NAMES_SHOWN = 20;

type Finding = readonly [path: string, what: string, severity?: 'note'];

export async function findingsOfEncryption({ data_path, encryption }: Settings, isRunning: boolean): Promise<Finding[]> {
  const configured = encryptionKeysIn(encryption.key);
  const path = encryption.key_file === '' ? 'encryption.key' : 'encryption.key_file';
  const trials = await tryStoredSecrets(data_path, configured, isRunning ? READS_MAX : 1);
  if (typeof trials === 'string') return [['data_path', `the stored secrets in ${data_path} cannot be checked: ${trials}`]];
  if (trials.length === 0 && configured.length > 0) return [[path, 'No secret is stored encrypted yet, so the key was not tried.', 'note']];
  return trials.map((trial): Finding => {
    const fault = faultOfTrial(trial);
    if (fault === null) return [path, `Decrypted the stored secrets (${trial.secrets}) with the key ${trial.id}.`, 'note'];
    return [path, `${fault}; ${trial.hasKey ? '' : 'add that key, or '}set these again: ${namesText(trial.unreadable)}`];
  });
}

function namesText(names: readonly SecretName[]): string {
  const shown = names.slice(0, NAMES_SHOWN).map(({ kind, tenant, name }) => `${kind} ${JSON.stringify(name)} (tenant ${tenant})`);
  return shown.join(', ') + (names.length > NAMES_SHOWN ? ` and ${names.length - NAMES_SHOWN} more` : '');
}

/** @returns the results, or the reason why the catalogue or the key file cannot be read. */
async function tryStoredSecrets(dataPath: string, configured: readonly string[], readsMax: number): Promise<KeyTrial[] | string> {
  const directory = join(dataPath, 'metadata');
  for (let reads = 1; ; reads += 1) {
    try {
      const keys = [...configured, ...(readKeyFile(keyFileOf(dataPath)) ?? [])];
      if (statSync(join(directory, TABLE_FILE), { throwIfNoEntry: false }) === undefined) return [];
      const catalogue = readStoredCatalogue(directory);
      const generated = generatedKeyOf(catalogue);
      const holders = [...catalogue.list('secret', { limit: RECORDS_MAX.secret }), ...catalogue.access.usersWithSecretKeys()];
      return tryKeys(holders, generated === null ? keys : [...keys, generated]);
    } catch (error) {
      if (reads >= readsMax) return describeError(error);
    }
    await delay(READ_PAUSE_MS);
  }
}
