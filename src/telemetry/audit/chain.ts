import { createHash } from 'node:crypto';
import { checkJsonBounds } from '../../base/bounded-json.js';

/*
  Lines of the audit log. Each is a JSON object on one line, and its last two fields tie it to the line before:

    {"seq":7,"time":"2026-03-01T12:00:00.000Z","event":"ban.added",...,"previous":"<hash of line 6>","hash":"<hash of this line>"}

  The hash is SHA-256, in hex, of the line as it would be without `hash`. So a later hash reveals any line that was changed, added or
  removed before it. chain-end.ts stores the last hash separately, which reveals lines that were deleted at the end.
*/

/** What is before the first line. */
export const FIRST_HASH: string = '0'.repeat(64);

const NOT_WRITABLE = '(not shown: nested too deeply, or not JSON)';

export interface AuditLink {
  readonly seq: number;
  readonly hash: string;
}

export interface AuditFault {
  /** From 1. */
  readonly line: number;
  readonly why: string;
}

export interface ChainCheck {
  readonly lines: number;
  /** Of the last line that is well; null: there is none. */
  readonly last: AuditLink | null;
  readonly fault: AuditFault | null;
}

/** @param fields plain data; none is called seq, time, event, previous or hash. */
export function lineOf(
  before: AuditLink | null,
  timeMs: number,
  event: string,
  fields: object,
): { readonly text: string; readonly link: AuditLink } {
  const seq = (before?.seq ?? 0) + 1;
  const writable = Object.fromEntries(Object.entries(fields).map(([name, value]) => [name, isWritable(value) ? value : NOT_WRITABLE]));
  const body = { seq, time: new Date(timeMs).toISOString(), event, ...writable, previous: before?.hash ?? FIRST_HASH };
  const json = JSON.stringify(body);
  const hash = hashOf(json);
  return { text: `${json.slice(0, -1)},"hash":"${hash}"}`, link: { seq, hash } };
}

/** Fields come from requests, also from refused ones, so no value may make the writer or a later reader of the log throw. */
function isWritable(value: unknown): boolean {
  try {
    checkJsonBounds(JSON.stringify(value) ?? '', Number.POSITIVE_INFINITY);
    return true;
  } catch {
    return false;
  }
}

/** @param before the last line of the file before; null: whatever the first line says is taken for it. */
export function checkChain(text: string, before: AuditLink | null): ChainCheck {
  let last = before;
  let lines = 0;
  for (const line of text.split('\n')) {
    if (line === '') continue;
    lines += 1;
    const link = linkOf(line, last);
    if (typeof link === 'string') return { lines, last, fault: { line: lines, why: link } };
    last = link;
  }
  return { lines, last, fault: null };
}

/** The line's place in the chain, or what is wrong with it. */
function linkOf(line: string, before: AuditLink | null): AuditLink | string {
  let parsed: unknown;
  try {
    parsed = JSON.parse(line);
  } catch {
    return 'invalid JSON: the line was modified or is incomplete';
  }
  if (typeof parsed !== 'object' || parsed === null) return 'not an audit record';
  const { hash, ...body } = parsed as Readonly<Record<string, unknown>>;
  if (typeof hash !== 'string' || typeof body.seq !== 'number') return 'the fields of the hash chain are missing';
  if (hashOf(JSON.stringify(body)) !== hash) return 'hash mismatch: the record was modified';
  if (before !== null && body.previous !== before.hash) return 'the previous line was replaced or removed';
  if (before !== null && body.seq !== before.seq + 1) return 'the sequence number is out of order';
  return { seq: body.seq, hash };
}

function hashOf(text: string): string {
  return createHash('sha256').update(text).digest('hex');
}
