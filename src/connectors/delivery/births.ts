import { setImmediate as nextTurn } from 'node:timers/promises';
import { BadValue } from '../../base/values.js';
import type { MemoryChange } from '../../broker/queues/connectors/ports.js';
import { isBirth } from '../../rules/input.js';
import type { DecoderMemory } from '../../rules/ports.js';
import { TrackedMemory } from './decoder-memory.js';
import { answersOfAll, type Cursor, LogReader, placeOfCursor } from './log-reader.js';
import type { ConnectorSite } from './ports.js';
import type { Progress } from './progress.js';
import type { Selection } from './selection.js';

/* Sparkplug's data cannot be decoded without its birth, which may lie long before the first record that a sink or a dry run reads. */

const SINK_SEARCH_MS = 30_000;
const TURN_MS = 10;
/** The search goes backwards in windows of this many offsets. */
const WINDOW = 8192;
const BIRTHS_BYTES_MAX = 32 * 1024 * 1024;
const BIRTH_OVERHEAD_BYTES = 256;
const SAVE_BYTES = 512 * 1024;

export interface BirthSearch {
  readonly site: ConnectorSite;
  readonly tenant: string;
  readonly selection: Selection;
  /** The records before each cursor's `next` are searched. */
  readonly cursors: readonly Cursor[];
  /** The topics of the births that are needed. Null means all that the selection reads. */
  readonly wanted: ReadonlySet<string> | null;
  readonly isOver: () => boolean;
}

interface Birth {
  readonly payload: Uint8Array;
  readonly timestampMs: number;
  /** The key of its partition's cursor. */
  readonly partition: string;
}

/** Notes the newest birth of each node and device in `memory`. @returns false if a limit ended the search. */
export async function recallBirths(search: BirthSearch, memory: DecoderMemory): Promise<boolean> {
  const births = new Map<string, Birth>();
  const isComplete = await findBirths(search, births);
  const schemas = search.site.schemasOf(search.tenant);
  for (const [topic, { payload }] of births) {
    try {
      schemas.decodeSparkplug(topic, payload, memory);
    } catch (error) {
      // The data that follows an unusable birth is refused with its own reason.
      if (!(error instanceof BadValue)) throw error;
    }
    await nextTurn();
  }
  return isComplete;
}

/** Gives a sink the births before its offsets: once at its beginning, and again after a reset or a change of its input. */
export async function recallBirthsOfSink(
  input: Omit<BirthSearch, 'wanted' | 'isOver'>,
  progress: Progress,
  stopping: AbortSignal,
): Promise<void> {
  const { state } = progress;
  if (input.selection.rule?.needsBirths !== true) {
    delete state.recalled;
    return;
  }
  const isContinued = state.recalled?.resets === state.resets;
  if (isContinued && state.recalled?.input === state.input) return;

  // After a reset, the remembered births belong to another place in the log.
  const forgotten = isContinued ? [] : [...progress.memory.keys()].map((key): MemoryChange => [key, null]);
  const memory = new TrackedMemory(isContinued ? progress.memory : []);
  const cursors = input.cursors.map((cursor) => ({ ...cursor, next: state.offsets[cursor.key] }));
  const endMs = performance.now() + SINK_SEARCH_MS;
  const isComplete = await recallBirths(
    { ...input, cursors, wanted: null, isOver: () => stopping.aborted || performance.now() > endMs },
    memory,
  );
  stopping.throwIfAborted();
  if (!isComplete)
    input.site.log.warn('connector.births-missing', 'the search for earlier Sparkplug births reached its limit', { tenant: input.tenant });

  let bytes = 0;
  for (const [key, text] of [...forgotten, ...memory.takeChanges()]) {
    progress.remember([[key, text]]);
    bytes += BIRTH_OVERHEAD_BYTES + key.length + (text?.length ?? 0);
    if (bytes < SAVE_BYTES) continue;
    await progress.save();
    bytes = 0;
  }
  state.recalled = { resets: state.resets, input: state.input };
  await progress.save();
}

async function findBirths(search: BirthSearch, births: Map<string, Birth>): Promise<boolean> {
  const { site, tenant, cursors, wanted } = search;
  const places = cursors.map((cursor) => placeOfCursor({ ...cursor, next: 0 }));
  const extents = await answersOfAll(() => site.ask('measure', { tenant, places }));
  const waiting = cursors.map((cursor, at) => ({ cursor, start: extents[at].start, stop: Math.min(cursor.next, extents[at].end) }));
  let bytes = 0;
  // The partitions take turns: one that has older records goes to the end of the list.
  for (const { cursor, start, stop } of waiting) {
    if (start >= stop || births.size === wanted?.size) continue;
    const next = Math.max(start, stop - WINDOW);
    const found = await birthsInWindow(search, { ...cursor, next, stop }, BIRTHS_BYTES_MAX - bytes);
    if (found === null) return false;
    for (const [topic, birth] of found) {
      const known = births.get(topic);
      if (known !== undefined && (known.partition === birth.partition || known.timestampMs >= birth.timestampMs)) continue;
      bytes += put(births, topic, birth);
    }
    waiting.push({ cursor, start, stop: next });
  }
  return true;
}

/** @returns null if a limit was reached. A part of a window is of no use, because a newer birth may follow in the rest. */
async function birthsInWindow(search: BirthSearch, window: Cursor, bytesMax: number): Promise<Map<string, Birth> | null> {
  const { site, tenant, selection, wanted, isOver } = search;
  const reader = new LogReader(site, tenant, [window]);
  const births = new Map<string, Birth>();
  let bytes = 0;
  let turnEndMs = 0;
  while (!reader.isDone && !reader.isCaughtUp) {
    if (isOver()) return null;
    await reader.fill();
    for (let record = reader.next(); record !== null; record = reader.next()) {
      const { topic, value, timestampMs } = record;
      if (topic !== null && value !== null && (wanted?.has(topic) ?? isBirth(topic)) && selection.matches(record)) {
        bytes += put(births, topic, { payload: new Uint8Array(value), timestampMs, partition: window.key });
        if (bytes > bytesMax) return null;
      }
      if (performance.now() < turnEndMs) continue;
      await nextTurn();
      turnEndMs = performance.now() + TURN_MS;
    }
  }
  return births;
}

/** @returns by how many bytes the births have grown. */
function put(births: Map<string, Birth>, topic: string, birth: Birth): number {
  const replaced = births.get(topic);
  births.set(topic, birth);
  return birth.payload.length + (replaced === undefined ? BIRTH_OVERHEAD_BYTES + topic.length : -replaced.payload.length);
}
