import type { PartitionExtent } from '../../broker/queues/connectors/ports.js';
import type { ConnectorPlan, ConnectorReport } from '../control/ports.js';
import { filterCovers } from './filters.js';
import { type Cursor, placeOfCursor } from './log-reader.js';
import { PartitionPages } from './partition-pages.js';
import type { ConnectorSite, InputStream } from './ports.js';
import type { Selection } from './selection.js';

/** The limits of one measurement. A sink that moves gets only a sample, because its counts are soon out of date. */
const STANDING_BYTES = 2 * 1024 * 1024;
const MOVING_BYTES = 128 * 1024;
const RECORDS_MAX = 20_000;

/** The records of a partition that a sink has not written: from the cursor's `next` to its `stop`. */
export interface Backlog extends Pick<PartitionExtent, 'timestampMs'> {
  readonly cursor: Cursor;
}

/** The number of wanted records between two offsets. */
interface Tally {
  readonly from: number;
  to: number;
  count: number;
  /** The share of wanted records in the last sample. */
  share: number;
  /** The time of the first wanted record, or else of the last one that was examined. */
  timestampMs: number | null;
}

/**
 * Counts the unwritten records that match a sink's filters. Where a stream also has other topics, each measurement examines some more
 * records and estimates the rest, so the lag of a sink that stands still becomes exact.
 */
export class LagMeter {
  readonly #site: ConnectorSite;
  readonly #plan: ConnectorPlan;
  readonly #selection: Selection;
  #tallies = new Map<string, Tally>();

  constructor(site: ConnectorSite, plan: ConnectorPlan, selection: Selection) {
    this.#site = site;
    this.#plan = plan;
    this.#selection = selection;
  }

  async measure(backlogs: readonly Backlog[]): Promise<Pick<ConnectorReport, 'lag' | 'lagMs'>> {
    const waiting = backlogs.filter(({ cursor }) => cursor.next < cursor.stop);
    const tallies = await this.#count(waiting.map(({ cursor }) => cursor).filter(({ stream }) => !this.#wantsAllOf(stream)));
    const nowMs = Date.now();
    let lag = 0;
    let lagMs = 0;
    let isExact = true;
    for (const { cursor, timestampMs } of waiting) {
      const tally = tallies.get(cursor.key);
      const unseen = cursor.stop - (tally?.to ?? cursor.next);
      lag += tally === undefined ? unseen : tally.count + unseen * tally.share;
      if (unseen > 0) isExact = false;
      if (unseen > 0 || tally?.count !== 0) lagMs = Math.max(lagMs, nowMs - (tally?.timestampMs ?? timestampMs ?? nowMs));
    }
    // Scripts wait for a lag of 0, so an estimate never says that.
    return { lag: Math.max(Math.round(lag), isExact ? 0 : 1), lagMs };
  }

  #wantsAllOf({ name, filters, ownTopic }: InputStream): boolean {
    if (this.#plan.definition.untilMs !== null) return false;
    const { input } = this.#selection;
    const isWanted = (held: string): boolean => input.filters.some((filter) => filterCovers(filter, held));
    // Every stream also holds the topic of its name, but one that has filters is not meant for that topic.
    const bound = filters.filter((held) => held !== name && held !== ownTopic);
    return input.streams.includes(name) || (bound.length > 0 ? bound.every(isWanted) : ownTopic !== null && isWanted(ownTopic));
  }

  /** Two measurements can overlap, so each works on copies of the tallies. */
  async #count(cursors: readonly Cursor[]): Promise<Map<string, Tally>> {
    const tallies = new Map<string, Tally>();
    const open: (readonly [Cursor, Tally])[] = [];
    let bytesMax = STANDING_BYTES;
    for (const cursor of cursors) {
      const { key, next, stop } = cursor;
      const known = this.#tallies.get(key);
      const isValid = known?.from === next && known.to <= stop;
      const tally = isValid ? { ...known } : { from: next, to: next, count: 0, share: known?.share ?? 1, timestampMs: null };
      if (!isValid) bytesMax = MOVING_BYTES;
      if (tally.to < stop) open.push([{ ...cursor, next: tally.to }, tally]);
      tallies.set(key, tally);
    }
    if (open.length > 0) {
      const places = open.map(([cursor]) => placeOfCursor(cursor));
      const pageBytesMax = Math.ceil(bytesMax / open.length);
      const read = await this.#site.ask('read', { tenant: this.#plan.tenant, places, bytesMax, pageBytesMax });
      for (const [at, [cursor, tally]] of open.entries()) {
        const page = read[at];
        if (page === null || page.from < cursor.next) continue;
        const pages = new PartitionPages(this.#site, cursor);
        pages.add(page);
        this.#examine(pages, tally, RECORDS_MAX / open.length);
      }
    }
    this.#tallies = tallies;
    return tallies;
  }

  #examine(pages: PartitionPages, tally: Tally, recordsMax: number): void {
    const untilMs = this.#plan.definition.untilMs ?? Number.POSITIVE_INFINITY;
    for (let left = recordsMax; left > 0; left -= 1) {
      const record = pages.next();
      if (record === null) break;
      if (tally.count === 0) tally.timestampMs = record.timestampMs;
      if (record.timestampMs < untilMs && this.#selection.matches(record)) tally.count += 1;
    }
    tally.to = pages.cursor.next;
    if (tally.to > tally.from) tally.share = tally.count / (tally.to - tally.from);
  }
}
