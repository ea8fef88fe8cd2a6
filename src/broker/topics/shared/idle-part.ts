import type { GroupLog, Sequence } from '../../../journal/ports.js';

/*
  A wildcard has a part of its queue in every log group that may get messages for it, and most of those parts have none. A cursor for each
  would make subscriptions cost many kilobytes times the number of log groups. So a part without messages is only its row `q`.

  The rows of a part, in the table `shared` of its log group:

    <number>.q                QueueRow as JSON
    <number>.t                tail, a 64-bit float (queue-part.ts)
    <number>.h, .c.., .d..    the cursor's journal
*/
export const PARTS_TABLE = 'shared';
/** The value of `from` until the index has a record for the part. */
export const NOT_KNOWN = -1;

/** It is part of the data format. */
export interface QueueRow {
  readonly key: string;
  /** The queue has no unsettled record before this sequence. */
  readonly start: Sequence;
}

/** A part of a queue that has no cursor. The records of its filter's index from `floor` on are its messages. */
export class IdlePart {
  readonly log: GroupLog;
  readonly number: number;
  readonly key: string;
  readonly filter: string;
  readonly floor: Sequence;
  /** The first sequence that the queue takes, or `NOT_KNOWN`. */
  readonly from: Sequence;

  constructor(log: GroupLog, number: number, filter: string, { key, start }: QueueRow, from: Sequence) {
    this.log = log;
    this.number = number;
    this.key = key;
    this.filter = filter;
    this.floor = start;
    this.from = from;
  }

  /** Begins with what is published from now on. @param number is not used by any row of the log group. */
  static create(log: GroupLog, number: number, key: string, filter: string): IdlePart {
    const part = new IdlePart(log, number, filter, { key, start: log.nextSequence }, NOT_KNOWN);
    part.write();
    return part;
  }

  /** Whether the index has committed records for the part, or has lost some. */
  get hasRecords(): boolean {
    const index = this.log.index(this.filter);
    return index !== undefined && (index.last >= this.floor || index.countLost(this.floor, Number.POSITIVE_INFINITY) > 0);
  }

  write(): void {
    const row: QueueRow = { key: this.key, start: this.floor };
    this.log.table(PARTS_TABLE).put(`${this.number}.q`, Buffer.from(JSON.stringify(row)));
  }

  remove(): void {
    this.log.table(PARTS_TABLE).delete(`${this.number}.q`);
  }
}

/** Reads all rows of the log group, so call it once for each lead. @returns 0 if there is no part. */
export function lastPartNumber(log: GroupLog): number {
  let last = 0;
  for (const [name] of log.table(PARTS_TABLE).entries()) last = Math.max(last, Number(name.slice(0, name.indexOf('.'))));
  return last;
}
