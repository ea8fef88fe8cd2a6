import { matchesFilter } from '../../base/filter-match.js';
import type { RecordBatch } from '../../journal/ports.js';
import { unlessBusy } from '../../storage/ports.js';
import type { DelayedEntry } from '../core/observed.js';
import { readLater } from '../core/read-later.js';
import type { ShardContext } from '../topics/context.js';
import { delayedBytesOf } from '../topics/messages/append-record.js';
import { messageOf, readMessage } from '../topics/messages/record.js';
import type { DelayedFacts } from './ports.js';

/* Messages that wait on this shard to be published, as operators see and cancel them. They are looked through piece by piece, each in a turn of its own. */

/** Records that one turn reads. */
const PIECE_RECORDS = 200;
/** A count of all delayed messages spends at most this time on each store, and names this many destinations of it. */
const COUNT_MS_MAX = 500;
const DESTINATIONS_MAX = 1000;
/** Bytes of each payload in a list. */
const PAYLOAD_BYTES_MAX = 1024;

export interface DelayedMatch {
  readonly tenant: string;
  /** Selects the messages of deleted tenants of that name instead. */
  readonly isDeleted?: boolean;
  /** As clients of the tenant know it. */
  readonly filter: string;
}

export interface DelayedAsk extends DelayedMatch {
  /** The id that was seen last. */
  readonly after: string;
  readonly limit: number;
}

async function listDelayed(
  context: ShardContext,
  { after, limit, ...match }: DelayedAsk,
): Promise<{ readonly delayed: readonly DelayedFacts[]; readonly isCut: boolean }> {
  const delayed: DelayedFacts[] = [];
  await forEachPiece(context, match, after, (found) => {
    delayed.push(...found);
    return delayed.length <= limit;
  });
  return { delayed: delayed.slice(0, limit), isCut: delayed.length > limit };
}

/** The delayed messages for one destination. `dueAtMs` is the time of the earliest. */
export type DelayedSum = DelayedEntry & { readonly messages: number };

export function addDelayed(sums: Map<string, DelayedSum>, part: DelayedSum): void {
  const key = `${part.protocol} ${part.destination}`;
  const { messages = 0, dueAtMs = part.dueAtMs } = sums.get(key) ?? {};
  sums.set(key, { ...part, messages: messages + part.messages, dueAtMs: Math.min(dueAtMs, part.dueAtMs) });
}

/** Counts the delayed messages of all protocols. They are only on the disk, so this reads them. */
async function sumDelayed(
  context: ShardContext,
  { tenant }: { readonly tenant: string },
): Promise<{ readonly sums: readonly DelayedSum[]; readonly isCut: boolean }> {
  const sums = new Map<string, DelayedSum>();
  let isCut = false;
  const openCount = (): ((page: readonly DelayedEntry[] | null) => boolean) => {
    const endMs = context.clock.monotonicMs() + COUNT_MS_MAX;
    const sizeMax = sums.size + DESTINATIONS_MAX;
    return (page) => {
      for (const entry of page ?? []) if (entry.tenant === tenant) addDelayed(sums, { ...entry, messages: 1 });
      const mayGoOn = context.clock.monotonicMs() < endMs && sums.size < sizeMax;
      isCut ||= page === null || !mayGoOn;
      return mayGoOn;
    };
  };
  const countTopics = openCount();
  await forEachPiece(context, { tenant, filter: '#' }, '', (found) =>
    countTopics(found.map(({ topic, dueAtMs }) => ({ protocol: 'mqtt', tenant, destination: topic, dueAtMs }))),
  );
  for (const list of context.observed.delayed) {
    const count = openCount();
    for (const page of list()) {
      if (!count(page)) break;
      await new Promise<void>((resolve) => context.later(resolve));
    }
  }
  return { sums: [...sums.values()], isCut };
}

/** With a tenant, a message of any other tenant stays. @returns whether it was waiting here; it is gone for good. */
async function cancelDelayed(context: ShardContext, ask: { readonly id: string; readonly tenant?: string | undefined }): Promise<boolean> {
  const { id, tenant } = ask;
  const isWanted = tenant === undefined || unlessBusy(() => isOfTenant(context, id, tenant), 'busy');
  if (isWanted === 'busy') return await new Promise((resolve) => readLater(context, () => resolve(cancelDelayed(context, ask))));
  return isWanted && (await cancel(context, id));
}

/** @throws StoreError busy. */
function isOfTenant({ delayed, tenants, nowMs }: ShardContext, id: string, tenant: string): boolean {
  let isOwn = false;
  delayed.read(id, (batch) => {
    const message = messageOf(batch, nowMs);
    isOwn = message?.tenant === tenant && tenants.owns(tenant, message.tenantNumber);
  });
  return isOwn;
}

/** @returns how many were cancelled; they are gone for good. */
export async function clearDelayed(context: ShardContext, match: DelayedMatch): Promise<number> {
  let cancelled = 0;
  const pieces: Promise<void>[] = [];
  await forEachPiece(context, match, '', (found) => {
    const count = (outcomes: readonly boolean[]): void => {
      cancelled += outcomes.filter(Boolean).length;
    };
    pieces.push(Promise.all(found.map(({ id }) => cancel(context, id))).then(count));
    return true;
  });
  await Promise.all(pieces);
  return cancelled;
}

/** Cancels the message now. @returns whether it was waiting, once that is committed. A lost commit brings it back, so it is cancelled again. */
function cancel(context: ShardContext, id: string): Promise<boolean> {
  const held = unlessBusy(() => heldOf(context, id), 'busy');
  if (held === 'busy') return new Promise((resolve) => readLater(context, () => resolve(cancel(context, id))));
  const log = context.delayed.cancel(id);
  if (log !== null && held !== null) context.gate.held.remove(log, held.tenant, held.bytes);
  return new Promise((resolve) => {
    if (log === null) resolve(false);
    else
      context.leadership.whenCommitted(
        log,
        () => resolve(true),
        () => resolve(cancel(context, id)),
      );
  });
}

/** Reads how much a message counts to the storage quota of its tenant. @throws StoreError busy. */
function heldOf({ delayed }: ShardContext, id: string): { readonly tenant: string | number; readonly bytes: number } | null {
  let held: ReturnType<typeof heldOf> = null;
  delayed.read(id, (batch) => {
    const headers = readMessage(batch);
    if (headers !== null) held = { tenant: headers.tenantNumber || headers.tenant, bytes: delayedBytesOf(batch) };
  });
  return held;
}

/** @param visit gets what a piece has; returns false when it has enough. */
function forEachPiece(
  context: ShardContext,
  match: DelayedMatch,
  after: string,
  visit: (found: readonly DelayedFacts[]) => boolean,
): Promise<void> {
  return new Promise((resolve) => {
    const step = (from: string): void => {
      const found: DelayedFacts[] = [];
      let last = from;
      let left = PIECE_RECORDS;
      const read = (): boolean => {
        context.delayed.list(from, ({ id, dueMs, batch }) => {
          last = id;
          left -= 1;
          const facts = batch === null ? null : factsOf(context, match, id, dueMs, batch);
          if (facts !== null) found.push(facts);
          return left > 0;
        });
        return true;
      };
      if (!unlessBusy(read, false)) readLater(context, () => step(from));
      else if (visit(found) && left === 0) context.later(() => step(last));
      else resolve();
    };
    step(after);
  });
}

/** Null: it is another tenant's, or does not match. */
function factsOf(context: ShardContext, match: DelayedMatch, id: string, dueAtMs: number, batch: RecordBatch): DelayedFacts | null {
  const message = messageOf(batch, context.nowMs);
  if (message === null || message.tenant !== match.tenant) return null;
  if (context.tenants.owns(message.tenant, message.tenantNumber) === (match.isDeleted === true)) return null;
  const topic = Buffer.from(message.topic.buffer, message.topic.byteOffset, message.topic.length).toString();
  if (!matchesFilter(match.filter, topic)) return null;
  const { tenant, publisher, qos, retain, receivedAtMs } = message;
  const bytes = Math.max(0, batch.valueLength);
  const payload = new Uint8Array(batch.recordsBytes.subarray(batch.valueOffset, batch.valueOffset + Math.min(bytes, PAYLOAD_BYTES_MAX)));
  return { id, tenant, topic, publisher, qos, isRetained: retain === 1, bytes, receivedAtMs, dueAtMs, payload };
}

export const DELAYED_QUERIES = [
  { name: 'delayed', on: 'lanes', isRepeatable: true, run: listDelayed },
  { name: 'delayed-sums', on: 'lanes', isRepeatable: true, run: sumDelayed },
  { name: 'cancel-delayed', on: 'lanes', run: cancelDelayed },
  { name: 'clear-delayed', on: 'lanes', run: clearDelayed },
] as const;
