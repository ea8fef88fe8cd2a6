import type { Scanned } from '../../../broker/streams/committed-reader.js';
import type { BatchView } from '../../../journal/batch/batch-view.js';
import { partitionKeyOf } from '../../../journal/partition-key.js';
import type { StreamId } from '../../../journal/ports.js';
import type { AskedShard, PageRecord, PartitionPage, PartitionPlace, RecordLook } from './questions.js';
import { recordOf } from './record-fields.js';
import { RecordSieve } from './record-sieve.js';

/* Records of the log as operators read them: in pages, so that no turn and no answer is long. */

/** A record that the search rejects costs less than one that is converted to JSON. */
const LOOKS_PER_BYTE = 8;

const EVERYTHING: RecordLook = { key: '', search: '', fieldBytesMax: Number.POSITIVE_INFINITY, recordsMax: Number.POSITIVE_INFINITY };

interface PagesAsk {
  readonly stream: StreamId;
  readonly from: readonly PartitionPlace[];
  readonly bytesMax: number;
  /** Null asks for all records, whole. */
  readonly look: RecordLook | null;
}

/** Reads a page of each partition until about `bytesMax` are read. The first record comes in any case. @throws StoreError busy. */
async function readPages({ journal, context, reader, replayLogs, inTurn }: AskedShard, ask: PagesAsk): Promise<readonly PartitionPage[]> {
  const look = ask.look ?? EVERYTHING;
  const sieve = look.key === '' && look.search === '' && !look.filter ? null : new RecordSieve(look);
  const pages: PartitionPage[] = [];
  let bytesLeft = ask.bytesMax;
  for (const [partition, from, until = Number.POSITIVE_INFINITY] of ask.from) {
    const log = journal.find(partitionKeyOf(ask.stream, partition));
    const source = look.filter ? replayLogs.find(partitionKeyOf(ask.stream, partition)) : null;
    const records: PageRecord[] = [];
    let status: PartitionPage['status'] = 'ok';
    let next = from;
    let scanned = 0;
    const hasRoom = (): boolean => bytesLeft > 0 && records.length < look.recordsMax;
    const take = (batch: BatchView): boolean => {
      if (from < (log?.logStart ?? 0)) return false; // Expired records are reported by a page of their own.
      sieve?.begin();
      while (hasRoom() && batch.next() && batch.offset < until) {
        if (batch.offset < next) continue;
        next = batch.offset + 1;
        scanned += 1;
        const record = sieve === null || sieve.isWanted(batch, source) ? recordOf(batch, look.fieldBytesMax) : null;
        bytesLeft -= record?.bytes ?? (batch.valueLength + batch.headersLength) / LOOKS_PER_BYTE;
        if (record !== null) records.push(record.content);
      }
      return hasRoom() && batch.lastOffset < until;
    };
    if (log !== undefined && bytesLeft > 0) {
      const call = { log: log.group, from: context.peers.self, isOpen: true };
      const [page] = await new Promise<readonly Scanned[]>((resolve) => {
        inTurn(() => reader.read(call, [{ log, from, take }], bytesLeft, resolve));
      });
      if (page.from !== from) [status, next] = ['out-of-range', page.from];
      else if (page.busy) throw page.busy;
      else if (page.isDamaged) [status, next] = ['corrupt', log.offsetAfterDamage(next)];
      else if (hasRoom()) next = Math.max(next, page.next);
    }
    pages.push({ partition, status, start: log?.logStart ?? 0, end: log?.stableEnd ?? 0, next, scanned, records });
  }
  return pages;
}

export const RECORD_QUERIES = [{ name: 'read', on: 'lanes', isRepeatable: true, run: readPages }] as const;
