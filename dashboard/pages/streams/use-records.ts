import { useEffect, useRef, useState } from 'preact/hooks';
import type { RecordPage, RecordRow } from '../../../src/admin/questions/stream-records.js';
import { ask, Problem } from '../../api/ask.js';
import { numberIn } from '../../parts/form.js';
import { withZone } from '../../parts/numbers.js';
import { type Direction, RecordWindow } from './record-window.js';

/*
  Records of a stream, in both directions. An answer ends after a second, whatever it has found: a search goes on by itself until a page is full, and says how far
  it is.

    older rows <- previous [ rows ] next -> newer rows
*/

export interface RecordsWish {
  readonly tenant: string;
  readonly name: string;
  readonly partition: string;
  readonly from: string;
  readonly key: string;
  readonly search: string;
}

export interface Records {
  /** The oldest first. */
  readonly rows: readonly RecordRow[];
  /** Records that were looked at. */
  readonly scanned: number;
  /** Records that were passed over to keep up with the stream. */
  readonly skipped: number;
  readonly isBusy: boolean;
  readonly hasOlder: boolean;
  readonly problem: Problem | null;
  readonly silent: readonly number[];
  readonly silentNames?: readonly string[] | undefined;
}

export interface RecordsControl extends Records {
  readonly older: () => void;
  readonly newer: () => void;
  readonly stop: () => void;
  /** Reads the same wish again from its beginning. */
  readonly again: () => void;
}

const ROWS = 50;
const TAIL_MS = 1000;
/** Following a stream shows at most this many new records at a time. */
const TAIL_ROWS = 250;
const NONE: Records = { rows: [], scanned: 0, skipped: 0, isBusy: true, hasOlder: false, problem: null, silent: [] };

/**
 * @param wish null: not known yet.
 * @param isTailing asks each second for what came since.
 * @param answersMax a search that found too little ends after so many.
 */
export function useRecords(wish: RecordsWish | null, isTailing: boolean, answersMax: number = Number.POSITIVE_INFINITY): RecordsControl {
  const [records, setRecords] = useState<Records>(NONE);
  const shown = useRef(new RecordWindow());
  const asking = useRef<AbortController | null>(null);
  const [round, setRound] = useState(0);
  const key = JSON.stringify([wish, round]);

  /** @param direction null: from the beginning of what is wanted. */
  const read = async (direction: Direction | 'newest' | null): Promise<void> => {
    if (wish === null) return;
    const stop = new AbortController();
    asking.current?.abort();
    asking.current = stop;
    setRecords((before) => ({ ...before, isBusy: true, problem: null }));
    const onPage = ({ scanned, silent, silentNames }: RecordPage, skipped = 0): void => {
      const { rows, previous } = shown.current;
      setRecords((before) => ({
        ...before,
        rows,
        scanned: before.scanned + scanned,
        skipped: before.skipped + skipped,
        hasOlder: previous !== null,
        silent,
        silentNames,
      }));
    };
    try {
      if (direction === 'newest') await readNewest(wish, shown.current, stop.signal, onPage);
      else await readPages(wish, direction, answersMax, shown.current, stop.signal, onPage);
    } catch (error) {
      if (stop.signal.aborted) return;
      setRecords((before) => ({ ...before, problem: error instanceof Problem ? error : new Problem(1, String(error)) }));
    }
    if (asking.current !== stop) return;
    asking.current = null;
    setRecords((before) => ({ ...before, isBusy: false }));
  };

  useEffect(() => {
    setRecords(NONE);
    shown.current = new RecordWindow();
    void read(null);
    return () => asking.current?.abort();
  }, [key]);
  useEffect(() => {
    if (!isTailing) return;
    const timer = setInterval(() => {
      if (!document.hidden && asking.current === null && shown.current.next !== '') void read('newest');
    }, TAIL_MS);
    return () => clearInterval(timer);
  }, [key, isTailing]);

  const stop = (): void => {
    asking.current?.abort();
    asking.current = null;
    setRecords((before) => ({ ...before, isBusy: false }));
  };
  return { ...records, older: () => void read('older'), newer: () => void read('newer'), stop, again: () => setRound(round + 1) };
}

function readPage(
  { tenant, name, key, search, partition }: RecordsWish,
  place: { readonly from?: string; readonly before?: string; readonly after?: string },
  limit: number,
  signal: AbortSignal,
): Promise<RecordPage> {
  return ask('stream-record-list', { tenant, name, key, search, ...place, partition: numberIn(partition), limit }, signal);
}

/** Adds the records that have arrived. If one response cannot hold them, the newest replace all rows. @throws Problem. */
async function readNewest(
  wish: RecordsWish,
  shown: RecordWindow,
  signal: AbortSignal,
  onPage: (page: RecordPage, skipped: number) => void,
): Promise<void> {
  const following = await readPage(wish, { after: shown.next }, TAIL_ROWS, signal);
  const page = following.isEnd ? following : await readPage(wish, { from: 'latest' }, TAIL_ROWS, signal);
  const skipped = following.isEnd ? 0 : Math.max(0, page.position - shown.position - page.items.length);
  if (!following.isEnd) shown.clear();
  shown.add(page, 'newer');
  onPage(page, skipped);
}

/** Answers until there are rows for a page, or nothing is left. @throws Problem. */
async function readPages(
  wish: RecordsWish,
  direction: Direction | null,
  answersMax: number,
  shown: RecordWindow,
  signal: AbortSignal,
  onPage: (page: RecordPage) => void,
): Promise<void> {
  const towards = direction ?? (wish.from === 'latest' ? 'older' : 'newer');
  let found = 0;
  for (let answers = 1; ; answers += 1) {
    const isFirst = direction === null && answers === 1;
    const place = isFirst ? { from: withZone(wish.from) } : towards === 'older' ? { before: shown.previous ?? '' } : { after: shown.next };
    const page = await readPage(wish, place, ROWS, signal);
    if (signal.aborted) return;
    shown.add(page, towards);
    found += page.items.length;
    onPage(page);
    if (found >= ROWS || answers >= answersMax || (towards === 'older' ? page.previous === null : page.isEnd)) return;
  }
}
