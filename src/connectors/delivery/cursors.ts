import type { ConnectorPlan } from '../control/ports.js';
import { deadLetterStreamOf } from './dead-letters.js';
import { answersOfAll, type Cursor, cursorOf, placeOfCursor } from './log-reader.js';
import type { ConnectorSite, InputStream } from './ports.js';
import type { Progress, ProgressState } from './progress.js';
import type { Selection } from './selection.js';
import { digestOfSelection } from './selection-digest.js';

/* Keeps the offsets of a connector in step with its definition and with the streams that exist. */

/** A stream that a changed rule adds is read from shortly before the sink has noticed the change. */
const CHANGE_MS = 5000;
const DISCARDED_RANGES_MAX = 32;

export function cursorsOfStream(stream: InputStream): Cursor[] {
  return Array.from({ length: stream.partitions }, (_, partition) => cursorOf(stream, partition, 0));
}

/** The streams of a sink. One that it has begun to read stays among them, with its earlier filters, because it may have unread records. */
export function streamsOfSink(all: readonly InputStream[], selection: Selection, { filters }: ProgressState): InputStream[] {
  return all
    .filter((stream) => stream.id in filters || selection.reads(stream))
    .map((stream) => ({ ...stream, filters: [...new Set([...(filters[stream.id] ?? []), ...stream.filters])] }));
}

/** Gives each partition of a sink an offset, and forgets those that it no longer reads. @returns their cursors. */
export async function followStreams(
  site: ConnectorSite,
  plan: ConnectorPlan,
  selection: Selection,
  { state }: Progress,
): Promise<Cursor[]> {
  const { tenant, definition } = plan;
  const input = JSON.stringify([selection.input.filters, selection.input.streams]);
  const isBeginning = state.input === null || state.resets !== definition.resets;
  const isChanged = isBeginning || state.input !== input;
  const streams = streamsOfSink(site.streamsOf(tenant), selection, isChanged ? { ...state, filters: {} } : state);
  const cursors = streams.flatMap(cursorsOfStream);
  const added = cursors.filter(({ key }) => isBeginning || !(key in state.offsets));
  const timeMs = isBeginning ? definition.fromMs : isChanged ? Date.now() - CHANGE_MS : 0;
  const starts = await startsOf(site, tenant, added, timeMs);
  if (isBeginning) Object.assign(state, { gapEnds: {}, refused: [], pending: null, finishedMs: null } satisfies Partial<ProgressState>);
  const digest = digestOfSelection(definition);
  // The pending batch may have reached the target with the former rule.
  if (isBeginning || state.selection?.digest !== digest)
    state.selection = { digest, since: isBeginning ? {} : { ...state.offsets, ...state.pending?.ends } };
  for (const [at, { key }] of added.entries()) {
    state.firsts[key] = starts[at];
    state.offsets[key] = starts[at];
  }
  const keys = new Set(cursors.map(({ key }) => key));
  for (const key of Object.keys(state.firsts))
    if (!keys.has(key)) for (const offsets of [state.firsts, state.offsets, state.gapEnds]) delete offsets[key];
  state.filters = Object.fromEntries(streams.map(({ id, filters }) => [id, filters]));
  state.input = input;
  state.resets = definition.resets;
  return cursors;
}

async function startsOf(site: ConnectorSite, tenant: string, cursors: readonly Cursor[], timeMs: number): Promise<number[]> {
  const places = cursors.map(placeOfCursor);
  if (timeMs > 0) return await answersOfAll(() => site.ask('locate', { tenant, places, timeMs }));
  return (await answersOfAll(() => site.ask('measure', { tenant, places }))).map(({ start }) => start);
}

/** The dead letters that wait begin at this cursor, and those before its stop are to be tried again. Null if there is no such stream. */
export function deadLetterCursor(site: ConnectorSite, plan: ConnectorPlan, state: ProgressState): Cursor | null {
  const stream = deadLetterStreamOf(site, plan);
  if (stream === undefined) return null;
  const { key } = cursorOf(stream, 0, 0);
  const { discardBelow, retryBelow } = plan.definition;
  const next = Math.max(state.offsets[key] ?? 0, discardBelow === state.discardBelow ? 0 : discardBelow);
  return cursorOf(stream, 0, next, retryBelow === state.retryBelow ? (state.retryEnds[key] ?? 0) : retryBelow);
}

/** Takes over an operator's order to skip a record. The order concerns only the batch that is pending now. */
export function followSkips({ definition: { skips = 0 } }: ConnectorPlan, { state }: Progress): void {
  if (skips > (state.skips ?? 0)) state.isSkipping = state.pending !== null;
  state.skips = skips;
}

/** Takes over an operator's order to retry or discard. A new connector leaves out the dead letters of an earlier one with its name. */
export async function followDeadLetters(site: ConnectorSite, plan: ConnectorPlan, progress: Progress): Promise<void> {
  const { state, isNew } = progress;
  const cursor = deadLetterCursor(site, plan, state);
  if (cursor === null) return;
  const [{ start, end }] = await answersOfAll(() => site.ask('measure', { tenant: plan.tenant, places: [placeOfCursor(cursor)] }));
  if (!isNew) progress.noteGap(cursor, start);
  const next = isNew ? end : Math.max(start, Math.min(cursor.next, end));
  const before = state.offsets[cursor.key];
  if (before === undefined) state.discarded = [];
  if (!isNew && next > (before ?? 0))
    state.discarded = [...(state.discarded ?? []), [before ?? 0, next] as const].slice(-DISCARDED_RANGES_MAX);
  state.offsets[cursor.key] = next;
  if (state.pending !== null && state.pending.ends[cursor.key] < next) state.pending.ends[cursor.key] = next;
  state.retryEnds = { [cursor.key]: Math.min(cursor.stop, end) };
  state.retryBelow = plan.definition.retryBelow;
  state.discardBelow = plan.definition.discardBelow;
}
