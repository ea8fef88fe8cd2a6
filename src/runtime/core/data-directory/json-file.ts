import { readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import type { z } from 'zod';
import { makeDurableDirectory, writeDurableFile } from '../../../base/durable-file.js';
import { BrokerError, systemCodeOf } from '../../../base/errors.js';

/* Small files of the data directory that say how to read the others. */

/** @returns null if there is none. @throws BrokerError RMQ-1018 if it cannot be read, or is not what the schema wants. */
export function readJsonFile<T>(path: string, schema: z.ZodType<T, unknown>): T | null {
  let text: string;
  try {
    text = readFileSync(path, 'utf8');
  } catch (error) {
    if (systemCodeOf(error) === 'ENOENT') return null;
    throw new BrokerError('RMQ-1018', `at ${path}: ${systemCodeOf(error)}`, { cause: error });
  }
  try {
    return schema.parse(JSON.parse(text));
  } catch (error) {
    const cure = 'Use the version that wrote it, or restore the file from a backup';
    throw new BrokerError('RMQ-1018', `at ${path}: the file is damaged or was written by an incompatible version`, { cause: error, cure });
  }
}

/** The new file is whole on the disk before it takes the place of the old one. @throws BrokerError RMQ-1018. */
export function writeJsonFile(path: string, value: object): void {
  try {
    makeDurableDirectory(dirname(path));
    writeDurableFile(path, `${JSON.stringify(value, null, 2)}\n`);
  } catch (error) {
    throw new BrokerError('RMQ-1018', `at ${path}: ${systemCodeOf(error)}`, { cause: error });
  }
}
