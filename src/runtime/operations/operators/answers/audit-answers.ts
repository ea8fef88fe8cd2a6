import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { AUDIT_LIST, type AuditListAsk, type AuditPage, type AuditRow } from '../../../../admin/questions/audit.js';
import { BrokerError } from '../../../../base/errors.js';
import { matchesGlob } from '../../../../base/glob.js';
import { type AuditWords, wordsOfEntry } from '../../../../telemetry/audit/audit-actions.js';
import { entriesOfLines } from '../../../../telemetry/audit/audit-entries.js';
import { type AuditPlace, latestRecords } from '../../../../telemetry/audit/latest-records.js';
import { type Answerer, type AskedNode, answerer } from './answerer.js';
import { cursorOf, partsOf } from './pages.js';

/** Of an answer: who looks for something rare goes on from there. */
const ANSWER_MS_MAX = 1000;

type Found = Omit<AuditRow, 'entry' | keyof AuditWords> & { readonly line: string };

async function listAudit({ about, clock }: AskedNode, { after, limit, match, event }: AuditListAsk): Promise<AuditPage> {
  const directory = join(about().settings.data_path, 'audit');
  if (!existsSync(directory)) throw new BrokerError('RMQ-1023', '(this node has no audit log)', { cure: 'Set audit.enabled = true' });
  const text = match.toLowerCase();
  const endsAtMs = clock.nowMs() + ANSWER_MS_MAX;
  const found: Found[] = [];
  let scanned = 0;
  for await (const { text: line, place } of latestRecords(directory, placeOf(after))) {
    scanned += 1;
    const row = rowOf(line);
    const isWanted = row !== null && (event === '' || matchesGlob(event, row.event)) && (text === '' || hasText(row, text));
    if (isWanted) found.push(row);
    if (found.length >= limit || clock.nowMs() >= endsAtMs)
      return { items: withEntries(found), next: cursorOf(String(place.file), String(place.offset)), scanned, silent: [] };
  }
  return { items: withEntries(found), next: null, scanned, silent: [] };
}

/** @param found the newest first. */
function withEntries(found: readonly Found[]): AuditRow[] {
  const entries = entriesOfLines(found.map(({ line }) => line).reverse());
  return found.map(({ line: _line, ...row }, at) => {
    const { time: _time, ...entry } = entries[found.length - 1 - at];
    return { ...row, entry, ...wordsOfEntry(row.event, entry, 'ask' in row.fields) };
  });
}

/** @throws BrokerError RMQ-1036. */
function placeOf(after: string): AuditPlace | null {
  if (after === '') return null;
  const [file, offset] = partsOf(after, 2).map(Number);
  if (Number.isSafeInteger(file) && Number.isSafeInteger(offset) && offset >= 0) return { file, offset };
  throw new BrokerError('RMQ-1036', '(after: must be the `next` value of a page of this list)');
}

/** Null: the line is damaged, which `robust-ctl audit verify` tells. */
function rowOf(line: string): Found | null {
  let parsed: unknown;
  try {
    parsed = JSON.parse(line);
  } catch {
    return null;
  }
  if (typeof parsed !== 'object' || parsed === null) return null;
  const { seq, time, event, previous: _previous, hash: _hash, ...fields } = parsed as Readonly<Record<string, unknown>>;
  const atMs = Date.parse(String(time));
  return typeof seq === 'number' && typeof event === 'string' && !Number.isNaN(atMs) ? { seq, atMs, event, fields, line } : null;
}

/** Searches the record, and the words in which it is shown. */
function hasText(found: Found, text: string): boolean {
  const [{ event, fields, entry, action, result }] = withEntries([found]);
  return [event, JSON.stringify(fields), entry.who, `${action} ${entry.about} ${result}`].some((part) => part.toLowerCase().includes(text));
}

export const AUDIT_ANSWERS: readonly Answerer[] = [answerer(AUDIT_LIST, listAudit)];
