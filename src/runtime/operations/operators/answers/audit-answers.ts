import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { AUDIT_LIST, type AuditListAsk, type AuditPage, type AuditRow } from '../../../../admin/questions/audit.js';
import { BrokerError } from '../../../../base/errors.js';
import { matchesGlob } from '../../../../base/glob.js';
import { type AuditWords, wordsOfEntry } from '../../../../telemetry/audit/audit-actions.js';
import { entriesOfLines, hasConsequences } from '../../../../telemetry/audit/audit-entries.js';
import { type AuditLine, type AuditPlace, latestRecords } from '../../../../telemetry/audit/latest-records.js';
import { type Answerer, type AskedNode, answerer } from './answerer.js';
import { cursorOf, notACursor, partsOf } from './pages.js';

/** Of an answer: who looks for something rare goes on from there. */
const ANSWER_MS_MAX = 1000;

/** `cause` is the nearest newer line whose request may have made this change. A filter or the start of the page may leave that one out. */
type Found = Omit<AuditRow, 'entry' | keyof AuditWords> & { readonly line: string; readonly cause: string };

async function listAudit({ about, clock }: AskedNode, { after, limit, match, event }: AuditListAsk): Promise<AuditPage> {
  const directory = join(about().settings.data_path, 'audit');
  if (!existsSync(directory)) throw new BrokerError('RMQ-1023', '(this node has no audit log)', { cure: 'Set audit.enabled = true' });
  const text = match.toLowerCase();
  const endsAtMs = clock.nowMs() + ANSWER_MS_MAX;
  const found: Found[] = [];
  let scanned = 0;
  const [from, causeEnd] = placesOf(after);
  let cause = causeEnd === null ? null : await lineBefore(directory, causeEnd);
  for await (const line of latestRecords(directory, from)) {
    scanned += 1;
    const row = rowOf(line.text, cause?.text ?? '');
    if (row !== null && 'ask' in row.fields && hasConsequences(line.text)) cause = line;
    const isWanted = row !== null && (event === '' || matchesGlob(event, row.event)) && (text === '' || hasText(row, text));
    if (isWanted) found.push(row);
    if (found.length >= limit || clock.nowMs() >= endsAtMs)
      return { items: withEntries(found), next: cursorAfter(line, cause ?? line), scanned, silent: [] };
  }
  return { items: withEntries(found), next: null, scanned, silent: [] };
}

/** @param found the newest first. */
function withEntries(found: readonly Found[]): AuditRow[] {
  const entries = entriesOfLines(found.map(({ line }) => line).reverse());
  return found.map(({ line, cause, ...row }, at) => {
    const { time: _time, ...read } = entries[found.length - 1 - at];
    const entry = read.who === '' && cause !== '' ? { ...read, who: entriesOfLines([line, cause])[0].who } : read;
    return { ...row, entry, ...wordsOfEntry(row.event, entry, 'ask' in row.fields) };
  });
}

function cursorAfter({ place }: AuditLine, cause: AuditLine): string {
  return cursorOf(...[place.file, place.offset, cause.place.file, cause.place.offset + Buffer.byteLength(cause.text) + 1].map(String));
}

/** @throws BrokerError RMQ-1036. */
function placesOf(after: string): readonly [from: AuditPlace | null, causeEnd: AuditPlace | null] {
  if (after === '') return [null, null];
  const numbers = partsOf(after, 4).map(Number);
  if (!numbers.every((number) => Number.isSafeInteger(number) && number >= 0)) throw notACursor();
  const [file, offset, causeFile, causeOffset] = numbers;
  return [
    { file, offset },
    { file: causeFile, offset: causeOffset },
  ];
}

async function lineBefore(directory: string, end: AuditPlace): Promise<AuditLine | null> {
  for await (const line of latestRecords(directory, end)) return line;
  return null;
}

/** Null: the line is damaged, which `robust-ctl audit verify` tells. */
function rowOf(line: string, cause: string): Found | null {
  let parsed: unknown;
  try {
    parsed = JSON.parse(line);
  } catch {
    return null;
  }
  if (typeof parsed !== 'object' || parsed === null) return null;
  const { seq, time, event, previous: _previous, hash: _hash, ...fields } = parsed as Readonly<Record<string, unknown>>;
  const atMs = Date.parse(String(time));
  return typeof seq === 'number' && typeof event === 'string' && !Number.isNaN(atMs) ? { seq, atMs, event, fields, line, cause } : null;
}

/** Searches the record, and the words in which it is shown. */
function hasText(found: Found, text: string): boolean {
  const [{ event, fields, entry, action, result }] = withEntries([found]);
  return [event, JSON.stringify(fields), entry.who, `${action} ${entry.about} ${result}`].some((part) => part.toLowerCase().includes(text));
}

export const AUDIT_ANSWERS: readonly Answerer[] = [answerer(AUDIT_LIST, listAudit)];
