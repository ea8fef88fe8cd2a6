import { randomBytes } from 'node:crypto';
import { createReadStream, lstatSync, statSync } from 'node:fs';
import { open, rm } from 'node:fs/promises';
import { lengthOf } from '../../../base/byte-pieces.js';
import { renameDurably } from '../../../base/durable-file.js';
import { BrokerError } from '../../../base/errors.js';
import type { BackupDraft, BackupLocation } from './ports.js';

/** The file may share its disk with the broker, whose commits would wait behind one long flush. */
const FLUSH_BYTES = 2 ** 20;
const WRITE_BYTES = 64 * 1024;
const READ_BYTES = 256 * 1024;

export function fileLocation(path: string): BackupLocation {
  return {
    read: () => readFile(path),
    exists: async () => isFile(path),
    readTail: (length) => readTail(path, length),
    create: (overwrites) => createDraft(path, overwrites),
    close: () => {},
  };
}

function isFile(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.isFile() === true;
}

async function readTail(path: string, length: number): Promise<Buffer | null> {
  if (!isFile(path)) return null;
  const file = await open(path);
  try {
    const { size } = await file.stat();
    return size < length ? null : (await file.read(Buffer.alloc(length), 0, length, size - length)).buffer;
  } finally {
    await file.close();
  }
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
  const waiting: Uint8Array[] = [];
  let [waitingBytes, unflushedBytes] = [0, 0];
  const writeWaiting = async (): Promise<void> => {
    await file.appendFile(Buffer.concat(waiting.splice(0)));
    unflushedBytes += waitingBytes;
    waitingBytes = 0;
  };
  return {
    write: async (pieces) => {
      waiting.push(...pieces);
      waitingBytes += lengthOf(pieces);
      if (waitingBytes >= WRITE_BYTES) await writeWaiting();
      if (unflushedBytes < FLUSH_BYTES) return;
      unflushedBytes = 0;
      await file.datasync();
    },
    finish: async () => {
      await writeWaiting();
      await file.sync();
      await file.close();
      return readFile(draftPath);
    },
    publish: async () => renameDurably(draftPath, path),
    discard: () => file.close().finally(() => rm(draftPath, { force: true })),
  };
}
