import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { makeDurableDirectory, writeDurableFile } from '../../../base/durable-file.js';
import { BrokerError, systemCodeOf } from '../../../base/errors.js';

const TOKEN_BYTES = 24;
const TOKEN_FORM = /^[\x21-\x7e]{16,256}$/;

/** Reads a token from the data directory, and generates it at its first use. @throws BrokerError RMQ-1005. */
export function keptToken(dataPath: string, name: 'http-token' | 'grpc-token'): string {
  const path = join(dataPath, 'secrets', name);
  try {
    const kept = readIfThere(path);
    if (kept !== null) {
      if (TOKEN_FORM.test(kept)) return kept;
      throw new BrokerError('RMQ-1005', `${path}: not a valid token`, { cure: 'Remove the file; the next start creates a new one' });
    }
    const token = randomBytes(TOKEN_BYTES).toString('base64url');
    makeDurableDirectory(join(dataPath, 'secrets'), 0o700);
    writeDurableFile(path, `${token}\n`);
    return token;
  } catch (error) {
    if (error instanceof BrokerError) throw error;
    throw new BrokerError('RMQ-1005', `${path}: ${systemCodeOf(error)}`, { cause: error });
  }
}

function readIfThere(path: string): string | null {
  try {
    return readFileSync(path, 'utf8').trim();
  } catch (error) {
    if (systemCodeOf(error) === 'ENOENT') return null;
    throw error;
  }
}
