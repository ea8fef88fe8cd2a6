import { setImmediate as nextTurn } from 'node:timers/promises';
import { pack, unpack } from 'msgpackr';
import { jsonOf } from '../../base/exact-json.js';
import { birthTopicOf } from '../../rules/input.js';
import type { StoredRecord } from '../../rules/ports.js';
import { type BirthSearch, recallBirths } from '../delivery/births.js';
import { weightOf } from '../delivery/collector.js';
import { cursorsOfStream } from '../delivery/cursors.js';
import { TrackedMemory } from '../delivery/decoder-memory.js';
import { textOfFault } from '../delivery/faults.js';
import { answersOfAll, type Cursor, cursorOf, LogReader, placeOfCursor } from '../delivery/log-reader.js';
import type { ConnectorSite, SinkRecord } from '../delivery/ports.js';
import { Selection } from '../delivery/selection.js';
import { unstoredRecord } from '../delivery/source-run.js';
import type { Row } from '../ports.js';
import { findingsOfInput, findingsOfMistake } from './findings.js';
import type { ConnectorPlan, DryRun, DryRunRequest, InputFindings, ShownRecord } from './ports.js';

const SEARCH_MS = 5000;
const WORK_MS_MAX = 5000;
const TURN_MS = 10;
/** Each round of the search looks so many times further back. */
const WIDENING = 8;
const PAYLOADS_BYTES_MAX = 32 * 1024 * 1024;
const ANSWER_BYTES_MAX = 2 * 1024 * 1024;
const SHOWN_BYTES = 4096;
/** Limits of what a preview or a proposed table is based on. The search is short, because every `sink create` waits for it. */
const RECENT = { records: 100, rows: 1000, bytes: 1024 * 1024, searched: 50_000 } as const;

export interface RecentRecord {
  readonly record: StoredRecord;
  readonly rows: readonly Row[];
  /** Why the payload or the rule gives no rows. */
  readonly fault: string | null;
}

export function shownRecord({ stream, partition, offset, topic, timestampMs, expiresAtMs, value }: StoredRecord): ShownRecord {
  const payload = new Uint8Array(value?.subarray(0, SHOWN_BYTES) ?? []);
  return {
    stream,
    partition,
    offset,
    topic,
    timestampMs,
    payload,
    payloadBytes: value?.length ?? 0,
    ...(expiresAtMs > 0 && { expiresAtMs }),
  };
}

/** Reads up to the stops of the cursors, or until the time is over. */
export async function* recordsAt(
  site: ConnectorSite,
  tenant: string,
  cursors: readonly Cursor[],
  endMs: number,
): AsyncGenerator<SinkRecord> {
  const reader = new LogReader(site, tenant, cursors);
  while (!reader.isDone && !reader.isCaughtUp && performance.now() < endMs) {
    await reader.fill();
    for (let record = reader.next(); record !== null && performance.now() < endMs; record = reader.next()) yield record;
  }
}

/** Shows the rows that a sink would write. */
export async function dryRun(site: ConnectorSite, request: DryRunRequest): Promise<DryRun> {
  let selection: Selection;
  let findings: InputFindings;
  try {
    selection = new Selection(request);
    findings = findingsOfInput(site, request.tenant, selection);
  } catch (error) {
    return { ...findingsOfMistake(error), results: [] };
  }
  const notes = [...findings.notes];
  const records = await recordsOf(site, request, selection, notes);
  const environment = { schemas: site.schemasOf(request.tenant), memory: new TrackedMemory() };
  if (selection.rule?.needsBirths && !(await recallBirths(birthSearchOf(site, request, selection, records), environment.memory)))
    notes.push("The search for Sparkplug's births did not reach the oldest records. A sink searches for longer.");
  const results: DryRun['results'][number][] = [];
  // The turns of other connectors do not count, so a busy thread shows the same records.
  let workedMs = 0;
  let turnEndMs = TURN_MS;
  let bytes = 0;
  for (const record of records) {
    if (bytes > ANSWER_BYTES_MAX || workedMs > WORK_MS_MAX) break;
    const beganMs = performance.now();
    const result = {
      ...shownRecord(record),
      ...outcomeOf(() => selection.rowsOf(record, environment, false).map(({ fields }) => jsonOf(fields))),
    };
    results.push(result);
    bytes += weightOf(result);
    workedMs += performance.now() - beganMs;
    if (workedMs < turnEndMs) continue;
    turnEndMs = workedMs + TURN_MS;
    await nextTurn();
  }
  if (results.length < records.length)
    notes.push(`Only ${results.length} of ${records.length} records are shown, because of their size or cost.`);
  return { ...findings, notes, results };
}

/** The newest records of a sink's input with their rows, oldest first. Records that its rule does not select are left out. */
export async function recentRecords(site: ConnectorSite, { tenant, definition }: ConnectorPlan): Promise<RecentRecord[]> {
  const selection = new Selection(definition);
  const streams = site.streamsOf(tenant).filter((stream) => selection.reads(stream));
  const partitions = streams.flatMap(cursorsOfStream);
  const records = await newestRecords(site, tenant, partitions, selection, RECENT.records, performance.now() + SEARCH_MS, RECENT.searched);
  const environment = { schemas: site.schemasOf(tenant), memory: new TrackedMemory() };
  if (selection.rule?.needsBirths)
    await recallBirths(birthSearchOf(site, { tenant, on: { last: RECENT.records } }, selection, records), environment.memory);
  const recent: RecentRecord[] = [];
  const endMs = performance.now() + WORK_MS_MAX;
  const bytesOf = (rows: readonly Row[]): number => rows.reduce((sum, { fields }) => sum + weightOf(fields), 0);
  let rowCount = 0;
  let bytes = 0;
  for (const record of records) {
    const { rows, fault } = outcomeOf(() => selection.rowsOf(record, environment, false).slice(0, RECENT.rows));
    if (rows.length > 0 || fault !== null) recent.push({ record, rows, fault });
    rowCount += rows.length;
    bytes += bytesOf(rows);
    while (recent.length > 1 && (rowCount > RECENT.rows || bytes > RECENT.bytes)) {
      const [oldest] = recent.splice(0, 1);
      rowCount -= oldest.rows.length;
      bytes -= bytesOf(oldest.rows);
    }
    if (performance.now() > endMs) break;
    await nextTurn();
  }
  return recent;
}

/** Searches before the first record of each partition. A sample comes after everything that is stored. */
function birthSearchOf(
  site: ConnectorSite,
  { tenant, on }: Pick<DryRunRequest, 'tenant' | 'on'>,
  selection: Selection,
  records: readonly StoredRecord[],
): BirthSearch {
  const streams = site.streamsOf(tenant).filter((stream) => selection.reads(stream));
  const cursors = streams.flatMap(cursorsOfStream).flatMap((cursor) => {
    if ('sample' in on) return [{ ...cursor, next: Number.POSITIVE_INFINITY }];
    const first = records.find(({ stream, partition }) => stream === cursor.stream.name && partition === cursor.partition);
    return first === undefined ? [] : [{ ...cursor, next: first.offset }];
  });
  const wanted = new Set<string>();
  const seen = new Set<string | null>();
  for (const { topic } of records) {
    seen.add(topic);
    const birth = birthTopicOf(topic);
    if (birth !== null && !seen.has(birth)) wanted.add(birth);
  }
  const endMs = performance.now() + SEARCH_MS;
  return { site, tenant, selection, cursors, wanted, isOver: () => performance.now() > endMs };
}

function outcomeOf<T>(run: () => T[]): { readonly rows: readonly T[]; readonly fault: string | null } {
  try {
    return { rows: run(), fault: null };
  } catch (error) {
    return { rows: [], fault: textOfFault(error) };
  }
}

async function recordsOf(
  site: ConnectorSite,
  { tenant, on }: DryRunRequest,
  selection: Selection,
  notes: string[],
): Promise<StoredRecord[]> {
  if ('sample' in on) {
    const { topic, payload: value, clientId, userName } = on.sample;
    const stream = selection.input.streams.at(0) ?? '';
    const record = unstoredRecord(topic, {
      stream,
      value,
      origin: { clientId, userName, address: '' },
      isEvent: topic.startsWith('$events/'),
    });
    return selection.matches(record) ? [record] : [];
  }
  const streams = site.streamsOf(tenant).filter((stream) => selection.reads(stream));
  const endMs = performance.now() + SEARCH_MS;
  if ('last' in on) {
    const records = await newestRecords(site, tenant, streams.flatMap(cursorsOfStream), selection, on.last, endMs);
    if (performance.now() >= endMs) notes.push(`The search for matching records ended after ${SEARCH_MS / 1000} s.`);
    return records;
  }
  const { stream: name, partition, offset } = on.place;
  const cursors = streams
    .filter((one) => one.name === name && partition < one.partitions)
    .map((one) => cursorOf(one, partition, offset, offset + 1));
  for await (const record of recordsAt(site, tenant, cursors, endMs))
    if (record.offset === offset && selection.matches(record)) return [record];
  return [];
}

/** Searches backwards from the ends of the partitions. @returns the records with the oldest first. */
async function newestRecords(
  site: ConnectorSite,
  tenant: string,
  partitions: readonly Cursor[],
  selection: Selection,
  count: number,
  endMs: number,
  searchedMax: number = Number.POSITIVE_INFINITY,
): Promise<StoredRecord[]> {
  if (count === 0) return [];
  const extents = await answersOfAll(() => site.ask('measure', { tenant, places: partitions.map(placeOfCursor) }));
  let stops = extents.map(({ end }) => end);
  let found: StoredRecord[] = [];
  let addedBytes = 0;
  let searched = 0;
  for (let width = count; found.length < count && performance.now() < endMs; width *= WIDENING) {
    const cursors = partitions.map((cursor, at) => ({ ...cursor, next: Math.max(extents[at].start, stops[at] - width), stop: stops[at] }));
    if (cursors.every(({ next, stop }) => next >= stop)) break;
    searched += cursors.reduce((sum, { next, stop }) => sum + Math.max(0, stop - next), 0);
    if (searched > searchedMax && found.length > 0) break;
    stops = cursors.map(({ next }) => next);
    for await (const record of recordsAt(site, tenant, cursors, endMs)) {
      if (!selection.matches(record)) continue;
      found.push(unpack(pack(record)) as StoredRecord); // A copy does not keep its whole page in memory.
      addedBytes += weightOf({ ...record, origin: null });
      if (found.length < 2 * count && addedBytes < PAYLOADS_BYTES_MAX) continue;
      found = newestOf(found, count);
      addedBytes = 0;
    }
  }
  return newestOf(found, count);
}

function newestOf(records: StoredRecord[], count: number): StoredRecord[] {
  const newest: StoredRecord[] = [];
  let bytes = 0;
  for (const record of records.sort((a, b) => b.timestampMs - a.timestampMs || b.offset - a.offset)) {
    bytes += weightOf({ ...record, origin: null });
    if (newest.push(record) === count || bytes >= PAYLOADS_BYTES_MAX) break;
  }
  return newest.reverse();
}
