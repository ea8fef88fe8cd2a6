import { type FileHandle, open } from 'node:fs/promises';
import { join } from 'node:path';
import { auditFiles } from './audit-log.js';

/*
  The audit log from its end to its beginning, a block at a time:

    audit-000007.jsonl   ...|{"seq":41,...}\n{"seq":42,...}\n    <-- block, block, block      lines that begin in a block before are put together
    audit-000006.jsonl   ...
*/

/** Behind the next record that is read: the number of its file, and an offset in it. */
export interface AuditPlace {
  readonly file: number;
  readonly offset: number;
}

export interface AuditLine {
  readonly text: string;
  /** Where the record before it ends. */
  readonly place: AuditPlace;
}

const BLOCK_BYTES = 65_536;
const LINE_FEED = 0x0a;

/** Lines before a place, the newest first. Files that were deleted meanwhile are passed over. @param from null: all. */
export async function* latestRecords(directory: string, from: AuditPlace | null): AsyncGenerator<AuditLine, void, undefined> {
  for (const { name, number } of [...auditFiles(directory)].reverse()) {
    if (from !== null && number > from.file) continue;
    const file = await openIfThere(join(directory, name));
    if (file === null) continue;
    try {
      const end = from?.file === number ? from.offset : (await file.stat()).size;
      yield* linesBefore(file, number, end);
    } finally {
      await file.close();
    }
  }
}

async function* linesBefore(file: FileHandle, number: number, end: number): AsyncGenerator<AuditLine, void, undefined> {
  /** The part of a line that was read, from its end on. Behind the last line feed is a line that is being written. */
  let rest: Buffer = Buffer.alloc(0);
  let isWhole = false;
  for (let to = end; to > 0;) {
    const at = Math.max(0, to - BLOCK_BYTES);
    const { buffer, bytesRead } = await file.read(Buffer.alloc(to - at), 0, to - at, at);
    const block = Buffer.concat([buffer.subarray(0, bytesRead), rest]);
    let lineEnd = block.length;
    for (let feed = block.lastIndexOf(LINE_FEED); feed >= 0; feed = feed === 0 ? -1 : block.lastIndexOf(LINE_FEED, feed - 1)) {
      if (isWhole && lineEnd > feed + 1)
        yield { text: block.toString('utf8', feed + 1, lineEnd), place: { file: number, offset: at + feed + 1 } };
      isWhole = true;
      lineEnd = feed;
    }
    rest = block.subarray(0, lineEnd);
    to = at;
  }
  if (isWhole && rest.length > 0) yield { text: rest.toString('utf8'), place: { file: number, offset: 0 } };
}

async function openIfThere(path: string): Promise<FileHandle | null> {
  try {
    return await open(path);
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'ENOENT') return null;
    throw error;
  }
}
