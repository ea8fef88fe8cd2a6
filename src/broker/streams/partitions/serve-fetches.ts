import { BatchError } from '../../../journal/batch/batch-error.js';
import type { GroupLog, Offset, Sequence } from '../../../journal/ports.js';
import { unlessBusy } from '../../../storage/ports.js';
import type { Call, RequestKind } from '../../core/peers/ports.js';
import { readLater } from '../../core/read-later.js';
import { isTurnSpent } from '../../core/turn-budget.js';
import type { PartitionReader } from '../../topics/streams/ports.js';
import type { MessagePages } from './message-pages.js';
import type { PartitionDirectory } from './partition-directory.js';
import type { FetchedMessages, FetchLimits, FoundMessage, OffsetRange, PartitionAddress, PlacedMessage } from './ports.js';
import { positionOf } from './positions.js';

/* The side of a partition's leader. It keeps nothing about a reader, so every request can be repeated. */

/** One fetch looks at so many pages, however few messages its filter accepts. */
const PAGES_MAX = 4;

export interface FetchRequest extends FetchLimits {
  readonly address: PartitionAddress;
  readonly from: Offset;
}

export interface FetchKinds<Message> {
  readonly fetch: RequestKind<FetchRequest, FetchedMessages<Message> | null>;
  readonly range: RequestKind<PartitionAddress, OffsetRange | null>;
  readonly offsetAt: RequestKind<{ readonly address: PartitionAddress; readonly timeMs: number }, Offset | null>;
  readonly lookUp: RequestKind<{ readonly tenant: string; readonly sequence: Sequence }, FoundMessage<Message> | null>;
}

export function serveFetches<Message extends PlacedMessage>(
  directory: PartitionDirectory,
  pages: MessagePages<Message>,
): FetchKinds<Message> {
  const { context } = directory;
  const { peers } = context;
  const kinds: FetchKinds<Message> = {
    fetch: { name: 'partition-fetch', whenLeadEnds: 'ask-again' },
    range: { name: 'partition-range', whenLeadEnds: 'ask-again' },
    offsetAt: { name: 'partition-offset-at', whenLeadEnds: 'ask-again' },
    lookUp: { name: 'partition-look-up', whenLeadEnds: 'ask-again' },
  };
  peers.serve(kinds.fetch, (request, call) => serveFetch(directory, pages, request, call));
  peers.serve(kinds.range, (address, call) =>
    directory.serve(address, call, (log) => context.whenLeadConfirmed(call.log.onDisk, () => call.answer(readableRangeOf(log)))),
  );
  peers.serve(kinds.offsetAt, ({ address, timeMs }, call) =>
    directory.serve(address, call, (log) => {
      const { start, end } = readableRangeOf(log);
      call.answer(Math.max(start, Math.min(end, log.offsetForTimestamp(timeMs)?.offset ?? end)));
    }),
  );
  peers.serve(kinds.lookUp, ({ tenant, sequence }, call) => {
    const lookUp = (): void => {
      if (!call.isOpen) return;
      const found = unlessBusy(() => findRecord(directory, pages, call.log, tenant, sequence), 'busy');
      if (found === 'busy') readLater(context, lookUp);
      else call.answer(found);
    };
    directory.whenAnswerFits(call, lookUp);
  });
  return kinds;
}

export function readableRangeOf({ logStart, stableEnd }: PartitionReader): OffsetRange {
  return { start: logStart, end: Math.max(logStart, stableEnd) };
}

function serveFetch<Message extends PlacedMessage>(
  directory: PartitionDirectory,
  pages: MessagePages<Message>,
  request: FetchRequest,
  call: Call<FetchedMessages<Message> | null>,
): void {
  const { context } = directory;
  const { address, from, filter, countMax, bytesMax } = request;
  directory.serveMessages(address, call, (log) => {
    const { start, end } = readableRangeOf(log);
    const messages: Message[] = [];
    if (from < start || from > log.highWatermark) {
      // A stream in memory begins again with its shard. A deposed leader must not move a consumer back to its own, old end.
      const next = from < start || context.journal.isVolatile(call.log.id) ? start : end;
      context.whenLeadConfirmed(call.log.onDisk, () => call.answer({ start, end, messages, next, isOutOfRange: true }));
      return;
    }
    const matches = pages.codec.matcherOf(filter);
    let next = from;
    let bytes = 0;
    for (let pagesLeft = PAGES_MAX; pagesLeft > 0 && next < end && messages.length < countMax; pagesLeft -= 1) {
      const page = pages.at(address, log, next);
      if (page === null && next === from) {
        pages.load(address, log, from, () => serveFetch(directory, pages, request, call));
        return;
      }
      if (page === null) break;
      let stop = page.to;
      for (const message of page.messages.values()) {
        if (message.offset < next || !matches(message)) continue;
        bytes += pages.codec.sizeOf(message);
        if (messages.length >= countMax || (bytes > bytesMax && messages.length > 0)) {
          stop = message.offset;
          break;
        }
        messages.push(message);
      }
      next = stop;
      if (stop < page.to || bytes > bytesMax || (!page.isSmall && isTurnSpent(context))) break;
    }
    call.answer({ start, end, messages, next, isOutOfRange: false });
  });
}

/** It finds only what a fetch would return. @throws StoreError busy. */
function findRecord<Message extends PlacedMessage>(
  directory: PartitionDirectory,
  pages: MessagePages<Message>,
  log: GroupLog,
  tenant: string,
  sequence: Sequence,
): FoundMessage<Message> | null {
  if (sequence < 1 || sequence >= log.nextSequence) return null;
  let found: FoundMessage<Message> | null = null;
  log.readRecords(Float64Array.of(sequence), 0, 1, 1, (_sequence, key, batch) => {
    const address = directory.addressOf(tenant, key);
    const partition = log.find(key);
    if (address === null || partition === undefined || batch.isControl || partition.transactions.isAborted(batch)) return false;
    if (batch.offset < partition.logStart || batch.offset >= partition.stableEnd) return false;
    try {
      found = { address, message: pages.convert(address, batch, positionOf(directory.context.journal, log.id, sequence)) };
    } catch (error) {
      if (!(error instanceof BatchError)) throw error;
    }
    return false;
  });
  return found;
}
