import { BatchError } from '../../../journal/batch/batch-error.js';
import type { GroupLog, Offset, Sequence } from '../../../journal/ports.js';
import type { Call, RequestKind } from '../../core/peers/ports.js';
import { isTurnSpent } from '../../core/turn-budget.js';
import { isCommitted, readableRangeOf } from '../committed-reader.js';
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
  const { context, reader } = directory;
  const { peers } = context;
  const kinds: FetchKinds<Message> = {
    fetch: { name: 'partition-fetch', whenLeadEnds: 'ask-again', failsWhenDown: true },
    range: { name: 'partition-range', whenLeadEnds: 'ask-again', failsWhenDown: true },
    offsetAt: { name: 'partition-offset-at', whenLeadEnds: 'ask-again', failsWhenDown: true },
    lookUp: { name: 'partition-look-up', whenLeadEnds: 'ask-again', failsWhenDown: true },
  };
  peers.serve(kinds.fetch, (request, call) => serveFetch(directory, pages, request, call));
  peers.serve(kinds.range, (address, call) =>
    directory.serve(address, call, (log) => reader.range(call, log, (range) => call.answer(range))),
  );
  peers.serve(kinds.offsetAt, ({ address, timeMs }, call) =>
    directory.serve(address, call, (log) => reader.locate(call, log, { timeMs }, (offset) => call.answer(offset))),
  );
  peers.serve(kinds.lookUp, ({ tenant, sequence }, call) =>
    reader.serveRecords(call, () => call.answer(findRecord(directory, pages, call.log, tenant, sequence))),
  );
  return kinds;
}

function serveFetch<Message extends PlacedMessage>(
  directory: PartitionDirectory,
  pages: MessagePages<Message>,
  request: FetchRequest,
  call: Call<FetchedMessages<Message> | null>,
): void {
  const { context, reader } = directory;
  const { address, from, filter, countMax, bytesMax } = request;
  directory.serveMessages(address, call, (log) => {
    const { start, end } = readableRangeOf(log);
    const messages: Message[] = [];
    let next = reader.resumeAt(log, from);
    if (next !== from) {
      reader.range(call, log, (range) => call.answer({ ...range, messages, next, isOutOfRange: true }));
      return;
    }
    const matches = pages.codec.matcherOf(filter);
    let bytes = 0;
    for (let pagesLeft = PAGES_MAX; pagesLeft > 0 && next < end && messages.length < countMax; pagesLeft -= 1) {
      const page = pages.at(address, log, next);
      if (page === null && next === from) {
        pages.load(call, address, log, from, () => serveFetch(directory, pages, request, call));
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
    if (address === null || partition === undefined || !isCommitted(partition, batch)) return false;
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
