import { randomBytes } from 'node:crypto';
import { createReadStream, lstatSync } from 'node:fs';
import { open, rm } from 'node:fs/promises';
import { renameDurably } from '../../base/durable-file.js';
import { BrokerError } from '../../base/errors.js';
import type { BackupDraft, BackupLocation } from './ports.js';

/** The file may share its disk with the broker, whose commits would wait behind one long flush. */
const FLUSH_BYTES = 2 ** 20;
const READ_BYTES = 256 * 1024;

export function fileLocation(path: string): BackupLocation {
  return { read: () => readFile(path), create: (overwrites) => createDraft(path, overwrites), close: () => {} };
}

function readFile(path: string): AsyncIterable<Uint8Array> {
  return createReadStream(path, { highWaterMark: READ_BYTES });
}

async function createDraft(path: string, overwrites: boolean): Promise<BackupDraft> {
  const existing = lstatSync(path, { throwIfNoEntry: false });
  if (existing?.isFile() === false)
    throw new BrokerError('RMQ-1043', `(${path} is not a regular file)`, { cure: 'Name a new file, or - for standard output' });
  if (existing !== undefined && !overwrites)
    throw new BrokerError('RMQ-1043', `(${path} exists)`, { cure: 'Choose another name, or pass --overwrite' });
  const draftPath = `${path}.${randomBytes(4).toString('hex')}.partial`;
  const file = await open(draftPath, 'wx', 0o600);
  let unflushedBytes = 0;
  return {
    write: async (pieces) => {
      const bytes = Buffer.concat(pieces);
      await file.appendFile(bytes);
      unflushedBytes += bytes.length;
      if (unflushedBytes < FLUSH_BYTES) return;
      unflushedBytes = 0;
      await file.datasync();
    },
    finish: async () => {
      await file.sync();
      await file.close();
      return readFile(draftPath);
    },
    publish: async () => renameDurably(draftPath, path),
    discard: () => file.close().finally(() => rm(draftPath, { force: true })),
  };
}
