import { readdirSync, readFileSync, truncateSync } from 'node:fs';
import { type FileHandle, open, unlink } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { BoundedQueue } from '../../base/bounded-queue.js';
import type { Clock } from '../../base/clock.js';
import { flushPath, makeDurableDirectory } from '../../base/durable-file.js';
import { describeError } from '../../base/errors.js';
import type { Logger } from '../../base/logger.js';
import { finishInTurns, type Task, takeSteps } from '../../base/task.js';
import { type AuditFault, type AuditLink, checkChain, lineOf } from './chain.js';
import { END_MISSING, endPathOf, reachesEnd, readEnd, writeEnd } from './chain-end.js';
import { checkFile } from './file-check.js';

export interface AuditOptions {
  readonly directory: string;
  /** When a file has reached this size, the next write starts a new file. */
  readonly fileBytesMax: number;
  /** The oldest files beyond this number are deleted. The remaining files still form a valid hash chain. */
  readonly filesMax: number;
  /** The maximum number of records that may wait to be written. */
  readonly queueMax: number;
  readonly clock: Clock;
  readonly log: Logger;
}

interface Waiting {
  readonly timeMs: number;
  readonly event: string;
  readonly fields: object;
}

const FILE = /^audit-(\d{6,})\.jsonl$/;
/** The maximum number of lines in one write. An import of users records a thousand at a time, and the log must keep up with it. */
const BATCH_MAX = 2048;
const RETRY_MS = 1000;

/**
 * Records security-relevant events in append-only files. The main thread of one process writes them. Records wait for the disk in a bounded
 * queue. If the queue is full they are dropped and counted, and an `audit.missing` line later says how many were lost.
 */
export class AuditLog {
  readonly #options: AuditOptions;
  readonly #queue: BoundedQueue<Waiting>;
  #number: number;
  #bytes = 0;
  #last: AuditLink | null = null;
  /** The remaining steps of the check of the newest file, or null if none are waiting. Nothing is written until the check ends. */
  #resuming: Task | null = null;
  /** The faults that the check has found. They are written before the records that were queued during the check. */
  readonly #findings: Waiting[] = [];
  #missing = 0;
  /** Whether the file with the end of the chain exists. */
  #hasEnd = false;
  #file: FileHandle | null = null;
  #writing: Promise<void> | null = null;
  #isClosed = false;

  /** Checks the newest file. That takes several turns if the file is large, and records wait in the queue meanwhile. */
  constructor(options: AuditOptions) {
    this.#options = options;
    this.#queue = new BoundedQueue(options.queueMax);
    makeDurableDirectory(options.directory, 0o700);
    this.#number = Math.max(1, ...auditFiles(options.directory).map(({ number }) => number));
    const resuming = this.#resume();
    if (takeSteps(resuming).done !== true) this.#resuming = resuming;
    if (this.#resuming !== null || this.#findings.length > 0) this.#writing = this.#write();
  }

  /** Finds the end of the chain. A line that a crash cut off is removed and reported. */
  *#resume(): Task {
    const { directory, clock, log } = this.#options;
    const path = this.#path();
    const end = readEnd(directory);
    this.#hasEnd = end !== null;
    const { last, fault: damage, lines, wholeBytes, cutBytes } = yield* checkFile(path);
    if (cutBytes > 0) truncateSync(path, wholeBytes);
    const before = auditFiles(directory).findLast(({ number }) => number < this.#number);
    this.#bytes = wholeBytes;
    this.#last = last ?? (before === undefined ? null : (yield* checkFile(join(directory, before.name))).last);
    if (cutBytes > 0) this.#findings.push({ timeMs: clock.nowMs(), event: 'audit.cut-off', fields: { bytes: cutBytes } });
    if (end === null && this.#last !== null) this.#findings.push({ timeMs: clock.nowMs(), event: 'audit.end-unknown', fields: {} });
    const isShort = damage === null && end !== null && !reachesEnd(this.#last, end);
    // The chain continues from its true end, so that the gap stays visible.
    if (isShort) this.#last = end;
    const fault = isShort ? { line: lines + 1, why: END_MISSING } : damage;
    if (fault === null) return;
    // The damaged file is left unchanged as evidence, and the chain continues in a new file.
    this.#number += 1;
    this.#bytes = 0;
    log.error('audit.damaged', 'the audit log was modified or is damaged', { path, ...fault });
    this.#findings.push({ timeMs: clock.nowMs(), event: 'audit.damaged', fields: { file: path, ...fault } });
  }

  async #finishResuming(resuming: Task): Promise<void> {
    this.#resuming = null;
    try {
      await finishInTurns(resuming);
    } catch (error) {
      const path = this.#path();
      this.#number += 1;
      this.#bytes = 0;
      this.#options.log.error('audit.damaged', 'the audit log cannot be read', { path, error: describeError(error) });
      this.#findings.push({
        timeMs: this.#options.clock.nowMs(),
        event: 'audit.damaged',
        fields: { file: path, why: describeError(error) },
      });
    }
  }

  /** @param fields plain data, without secrets. */
  record(event: string, fields: object): void {
    if (this.#isClosed) return;
    if (this.#queue.isFull) this.#missing += 1;
    else this.#queue.push({ timeMs: this.#options.clock.nowMs(), event, fields });
    this.#writing ??= this.#write();
  }

  /** Accepts no further records, and waits until the queued ones are on the disk or their write has failed. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#writing;
    await this.#file?.close();
    this.#file = null;
  }

  async #write(): Promise<void> {
    await Promise.resolve(); // Records of the same turn share one write.
    if (this.#resuming !== null) await this.#finishResuming(this.#resuming);
    while (!this.#queue.isEmpty || this.#missing > 0 || this.#findings.length > 0) {
      let last = this.#last;
      const lines: string[] = [];
      const add = (timeMs: number, event: string, fields: object): void => {
        const line = lineOf(last, timeMs, event, fields);
        lines.push(line.text);
        last = line.link;
      };
      for (const { timeMs, event, fields } of this.#findings.splice(0)) add(timeMs, event, fields);
      for (let taken = this.#queue.shift(); taken !== undefined; taken = lines.length < BATCH_MAX ? this.#queue.shift() : undefined)
        add(taken.timeMs, taken.event, taken.fields);
      if (this.#queue.isEmpty && this.#missing > 0) {
        add(this.#options.clock.nowMs(), 'audit.missing', { lines: this.#missing });
        this.#missing = 0;
      }
      if (!this.#hasEnd) await this.#noteEnd();
      if (!(await this.#append(`${lines.join('\n')}\n`))) break;
      this.#last = last;
      await this.#noteEnd();
    }
    this.#writing = null;
  }

  /** A failure does not hold up the log, and the next write tries again. */
  async #noteEnd(): Promise<void> {
    const { directory, log } = this.#options;
    try {
      await writeEnd(directory, this.#last, !this.#hasEnd);
      this.#hasEnd = true;
    } catch (error) {
      log.error('audit.unwritten', 'the end of the audit log cannot be noted', { path: endPathOf(directory), error: describeError(error) });
    }
  }

  /** Retries until the text is written, or returns false once the log is closed. New records wait in the queue meanwhile. */
  async #append(text: string): Promise<boolean> {
    const bytes = Buffer.from(text);
    let isNew = false;
    if (this.#bytes >= this.#options.fileBytesMax) {
      await this.#file?.close();
      this.#file = null;
      this.#number += 1;
      this.#bytes = 0;
      isNew = true;
    }
    for (;;) {
      try {
        if (isNew) await this.#dropOldest();
        isNew = false;
        this.#file ??= await open(this.#path(), 'a', 0o600);
        if (this.#bytes === 0) flushPath(this.#options.directory); // This makes the name of a new file durable.
        await this.#file.truncate(this.#bytes); // This removes any bytes of a failed attempt.
        await this.#file.appendFile(bytes);
        await this.#file.datasync();
        this.#bytes += bytes.length;
        return true;
      } catch (error) {
        this.#options.log.error('audit.unwritten', 'the audit log cannot be written', { path: this.#path(), error: describeError(error) });
        if (this.#isClosed) return false;
        await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
      }
    }
  }

  /** Deletes the oldest files, so that there is room for one more. */
  async #dropOldest(): Promise<void> {
    const { directory, filesMax } = this.#options;
    const files = auditFiles(directory);
    for (const { name } of files.slice(0, Math.max(0, files.length + 1 - filesMax))) await unlink(join(directory, name));
  }

  #path(): string {
    return join(this.#options.directory, `audit-${String(this.#number).padStart(6, '0')}.jsonl`);
  }
}

export interface AuditCheck {
  readonly files: number;
  readonly lines: number;
  /** The first line that fails the check, or null if all pass. */
  readonly fault: (AuditFault & { readonly file: string }) | null;
}

/**
 * Checks that the files of a directory are unmodified and form one hash chain up to its noted end. The chain may begin in a file that has
 * been deleted. An incomplete last line is ignored, because a running broker may be writing it.
 */
export function verifyAudit(directory: string): AuditCheck {
  let lines = 0;
  let last: AuditLink | null = null;
  let linesOfFile = 0;
  const end = readEnd(directory); // It is read first, because a running broker writes it last.
  const files = auditFiles(directory);
  const failed = (file: string, line: number, why: string): AuditCheck => ({ files: files.length, lines, fault: { file, line, why } });
  for (const [index, { name }] of files.entries()) {
    const text = readFileSync(join(directory, name), 'utf8');
    const check = checkChain(index === files.length - 1 ? text.slice(0, text.lastIndexOf('\n') + 1) : text, last);
    lines += check.lines;
    if (check.fault !== null) return failed(name, check.fault.line, check.fault.why);
    if (last === null && reportsMissingEnd(text)) return failed(name, 1, 'all earlier lines were deleted');
    last = check.last;
    linesOfFile = check.lines;
  }
  const endName = basename(endPathOf(directory));
  if (end === null && last !== null) return failed(endName, 1, 'the file is missing or invalid; a start of the broker writes it');
  if (end !== null && !reachesEnd(last, end)) return failed(files.at(-1)?.name ?? endName, linesOfFile + 1, END_MISSING);
  return { files: files.length, lines, fault: null };
}

/** A broker that finds its whole log deleted begins with that finding. No earlier line is left to show the gap. @param text has valid lines. */
function reportsMissingEnd(text: string): boolean {
  const first = /^.+\n/.exec(text);
  const { event, why } = first === null ? { event: '', why: '' } : JSON.parse(first[0]);
  return event === 'audit.damaged' && why === END_MISSING;
}

/** Returns the stored lines of the last `count` records, oldest first. */
export function latestAudit(directory: string, count: number): readonly string[] {
  let lines: string[] = [];
  for (const { name } of [...auditFiles(directory)].reverse()) {
    const text = readFileSync(join(directory, name), 'utf8');
    const whole = text
      .slice(0, text.lastIndexOf('\n') + 1)
      .split('\n')
      .filter((line) => line !== '');
    lines = [...whole.slice(-(count - lines.length)), ...lines];
    if (lines.length >= count) break;
  }
  return lines;
}

export function auditFiles(directory: string): readonly { readonly name: string; readonly number: number }[] {
  return readdirSync(directory)
    .flatMap((name) => {
      const number = FILE.exec(name)?.[1];
      return number === undefined ? [] : [{ name, number: Number(number) }];
    })
    .sort((left, right) => left.number - right.number);
}
