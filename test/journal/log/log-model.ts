import assert from 'node:assert/strict';
import type { PartitionSettings } from '../../../src/journal/ports.js';
import { SETTINGS } from './rig.js';

export interface Transaction {
  readonly producerId: number;
  /** The step that ended it; infinite: it is under way. */
  end: number;
  isCommitted: boolean;
}

export interface ModelRecord {
  readonly offset: number;
  readonly key: string;
  /** Null: a tombstone. */
  readonly value: string | null;
  readonly timeMs: number;
  readonly transaction: Transaction | null;
  readonly step: number;
}

/** What a reader finds. */
export interface FoundRecord {
  readonly offset: number;
  readonly key: string;
  readonly value: string | null;
  /** Certain, and not aborted. */
  readonly isVisible: boolean;
}

export interface FoundLog {
  readonly records: readonly FoundRecord[];
  readonly logStart: number;
  readonly stableEnd: number;
  readonly nextOffset: number;
}

const RETENTION_MS = 60_000;
const TOMBSTONE_MS = 20_000;
const PACE = { segmentMs: 0, segmentBytes: 0, lagMsMin: 0, lagMsMax: 10_000, dirtyShare: 0.3 };

/** One partition, as a list of all that was ever written to it. */
export class PartitionModel {
  readonly settings: PartitionSettings;
  records: ModelRecord[] = [];
  transactions: Transaction[] = [];
  /** Steps at which somebody deleted the records before an offset. */
  truncations: { readonly step: number; readonly offset: number }[] = [];

  constructor(kind: 'plain' | 'expiring' | 'compacted' | 'transactional') {
    const isCompacted = kind === 'compacted' || kind === 'transactional';
    const retention = { ...SETTINGS.retention, timeMs: kind === 'expiring' ? RETENTION_MS : 0 };
    this.settings = { ...SETTINGS, retention, isCompacted, tombstoneMs: TOMBSTONE_MS, pace: kind === 'transactional' ? PACE : undefined };
  }

  /** The group was reopened: the records after this step were never there. Truncations stay. */
  loseAfter(step: number): void {
    this.records = this.records.filter((record) => record.step <= step);
  }

  /** The process ended, and what came after this step was not on the disk. */
  rewind(step: number): void {
    this.loseAfter(step);
    this.truncations = this.truncations.filter((it) => it.step <= step);
    for (const transaction of this.transactions) if (transaction.end > step) transaction.end = Number.POSITIVE_INFINITY;
    this.transactions = this.transactions.filter((it) => this.records.some(({ transaction }) => transaction === it));
  }

  check(found: FoundLog, nowMs: number): void {
    const { records, logStart, stableEnd, nextOffset } = found;
    const known = new Map(this.records.map((record) => [record.offset, record]));
    let last = -1;
    for (const { offset, key, value } of records) {
      assert.ok(offset > last, 'offsets rise');
      last = offset;
      const { key: wantedKey, value: wantedValue } = known.get(offset) ?? {};
      assert.deepEqual([key, value], [wantedKey, wantedValue], `offset ${offset} has what was written there`);
    }
    assert.ok(nextOffset > (this.records.at(-1)?.offset ?? -1), `offsets go on: ${nextOffset}`);
    this.#checkStart(logStart, nowMs);
    const open = this.transactions.filter(({ end }) => end === Number.POSITIVE_INFINITY);
    const first = this.records.find(({ transaction }) => transaction !== null && open.includes(transaction));
    if (first !== undefined) assert.ok(stableEnd <= first.offset, 'what is not certain is not shown');
    const wanted = this.records.filter(({ offset }) => offset >= logStart);
    if (!this.settings.isCompacted)
      assert.deepEqual(
        records.map(({ offset }) => offset),
        wanted.map(({ offset }) => offset),
      );
    else {
      const visible = wanted.filter(({ offset, transaction }) => offset < stableEnd && (transaction?.isCommitted ?? true));
      assert.deepEqual(latest(records.filter(({ isVisible }) => isVisible)), latest(visible));
    }
  }

  #checkStart(logStart: number, nowMs: number): void {
    const truncated = this.truncations.reduce((most, { offset }) => Math.max(most, offset), 0);
    assert.ok(logStart >= truncated, 'what was deleted stays deleted');
    const { timeMs } = this.settings.retention;
    for (const record of this.records)
      if (record.offset >= truncated && record.offset < logStart)
        assert.ok(timeMs > 0 && record.timeMs < nowMs - timeMs, `record ${record.offset} is gone: the log begins at ${logStart}`);
  }
}

/** The last value of each key, with its offset. */
function latest(records: readonly Pick<ModelRecord, 'offset' | 'key' | 'value'>[]): [string, string][] {
  const values = new Map<string, string>();
  for (const { offset, key, value } of records) {
    if (value === null) values.delete(key);
    else values.set(key, `${offset}: ${value}`);
  }
  return [...values].sort(([a], [b]) => (a < b ? -1 : 1));
}
