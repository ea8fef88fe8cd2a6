import { closeSync, existsSync, openSync, readSync } from 'node:fs';
import type { Task } from '../../base/task.js';
import { type AuditFault, type AuditLink, checkChain } from './chain.js';

/** About a thousand lines, which take some 20 ms to check. */
const STEP_BYTES = 256 * 1024;
const NEWLINE = 0x0a;

export interface FileCheck {
  /** The last line before the fault; null if there is none. */
  readonly last: AuditLink | null;
  readonly fault: AuditFault | null;
  /** The number of lines up to the fault. */
  readonly lines: number;
  /** The length of the complete lines. */
  readonly wholeBytes: number;
  /** The length of an incomplete line at the end. */
  readonly cutBytes: number;
}

/** Checks the chain of one file of the audit log, and pauses after each step. A missing file counts as empty. */
export function* checkFile(path: string): Task<FileCheck> {
  let last: AuditLink | null = null;
  let fault: AuditFault | null = null;
  if (!existsSync(path)) return { last, fault, lines: 0, wholeBytes: 0, cutBytes: 0 };
  const file = openSync(path, 'r');
  try {
    const step = Buffer.alloc(STEP_BYTES);
    let rest = Buffer.alloc(0);
    let wholeBytes = 0;
    let lines = 0;
    for (let count = readSync(file, step); count > 0; count = readSync(file, step)) {
      const bytes = Buffer.concat([rest, step.subarray(0, count)]);
      const end = bytes.lastIndexOf(NEWLINE) + 1;
      rest = bytes.subarray(end);
      wholeBytes += end;
      if (fault === null) {
        const check = checkChain(bytes.toString('utf8', 0, end), last);
        last = check.last;
        if (check.fault !== null) fault = { ...check.fault, line: lines + check.fault.line };
        lines += check.lines;
      }
      if (count === STEP_BYTES) yield;
    }
    return { last, fault, lines, wholeBytes, cutBytes: rest.length };
  } finally {
    closeSync(file);
  }
}
