import { constants, existsSync, readFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { dirname } from 'node:path';
import { flushPath } from '../../base/durable-file.js';
import { type AuditLink, FIRST_HASH } from './chain.js';

/*
  A hash chain without its last lines is still a valid chain. So the sequence number and the hash of the last line are also kept beside the
  log's folder, in `audit.end`:

    0000000000000007 <hash of line 7>

  The file has a fixed length and is overwritten in place, after the lines are on the disk. A crash may leave it behind the log, never ahead.
*/

const SEQ_DIGITS = 16;
const END = /^(\d{16}) ([0-9a-f]{64})\n$/;

export const END_MISSING = 'the last lines were deleted or replaced';

export function endPathOf(directory: string): string {
  return `${directory}.end`;
}

/** Returns null if the file is missing or has another content. The end of an empty log has the sequence number 0. */
export function readEnd(directory: string): AuditLink | null {
  const path = endPathOf(directory);
  const match = existsSync(path) ? END.exec(readFileSync(path, 'latin1')) : null;
  return match === null ? null : { seq: Number(match[1]), hash: match[2] };
}

/** @param isNew makes the file and its name durable, replacing whatever it has. */
export async function writeEnd(directory: string, last: AuditLink | null, isNew: boolean): Promise<void> {
  const file = await open(endPathOf(directory), constants.O_WRONLY | constants.O_CREAT | (isNew ? constants.O_TRUNC : 0), 0o600);
  try {
    await file.writeFile(`${String(last?.seq ?? 0).padStart(SEQ_DIGITS, '0')} ${last?.hash ?? FIRST_HASH}\n`);
    if (!isNew) return;
    await file.datasync();
    flushPath(dirname(directory));
  } finally {
    await file.close();
  }
}

/** Whether a chain with this last line has all the lines that were written when `end` was noted. */
export function reachesEnd(last: AuditLink | null, end: AuditLink): boolean {
  return last === null ? end.seq === 0 : last.seq > end.seq || last.hash === end.hash;
}
