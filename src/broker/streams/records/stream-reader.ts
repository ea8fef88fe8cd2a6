import { assert } from '../../../base/assert.js';
import { BatchError } from '../../../journal/batch/batch-error.js';
import { BatchView } from '../../../journal/batch/batch-view.js';
import type { GroupId, Offset } from '../../../journal/ports.js';
import { isTopicNameBytes } from '../../../wire/frame/properties.js';
import type { RequestKind } from '../../core/peers/ports.js';
import type { StreamPosition } from '../../topics/clients/ports.js';
import type { ShardContext } from '../../topics/context.js';
import { readRecord } from '../../topics/messages/record-fields.js';
import { isTrusted } from '../../topics/publish/trusted-batch.js';
import { TopicTrie } from '../../topics/routes/topic-trie.js';
import type { Streams, StreamTopic } from '../../topics/streams/ports.js';
import type { PartitionName } from '../committed-reader.js';
import type { ReaderEvents, ReadRecord, ReadStart, RecordReader } from './ports.js';
import { LOCATE, READ } from './serve-reads.js';

/** A reader has so many pages at hand or under way. With more partitions than that, it probes them before it reads. */
const PAGES_MAX = 4;

interface Position {
  readonly name: PartitionName;
  readonly group: GroupId;
  /** Everything before it has been returned. */
  offset: Offset;
  hasMore: boolean;
}

interface HeldPage {
  readonly position: Position;
  readonly batches: Uint8Array[];
  readonly next: Offset;
}

/** Pulls the batches of a stream from the leaders of its partitions. */
export class StreamReader implements RecordReader {
  readonly #context: ShardContext;
  readonly #streams: Streams;
  readonly #tenant: string;
  readonly #events: ReaderEvents;
  readonly #followsAll: boolean;
  readonly #onClosed: () => void;
  readonly #positions: Position[] = [];
  /** The positions that have neither an open request nor a page. They take turns. */
  readonly #idle = new Set<Position>();
  readonly #pages: HeldPage[] = [];
  readonly #tickets = new Set<number>();
  #stream: StreamTopic;
  #topics: TopicTrie<true>;
  /** The batch that is being read. It is the one before the batches of the first page. */
  #batch: BatchView | null = null;
  #isTrusted = false;
  #reads = 0;
  #isStarted = false;
  #isWaking = false;
  #isClosed = false;

  constructor(
    parts: { readonly context: ShardContext; readonly streams: Streams; readonly onClosed: () => void },
    tenant: string,
    stream: StreamTopic,
    partition: number | null,
    events: ReaderEvents,
  ) {
    this.#context = parts.context;
    this.#streams = parts.streams;
    this.#onClosed = parts.onClosed;
    this.#tenant = tenant;
    this.#stream = stream;
    this.#topics = topicsOf(stream);
    this.#events = events;
    this.#followsAll = partition === null;
    if (partition === null) this.#addNewPartitions();
    else this.#addPartition(partition);
  }

  get stream(): StreamTopic {
    return this.#stream;
  }

  positions(): readonly StreamPosition[] {
    return this.#positions.map(({ name, offset }) => ({ topic: name.stream, stream: name.streamId, partition: name.partition, offset }));
  }

  start(start: ReadStart): void {
    this.#locate(start, (offsets) => {
      for (const [position, offset] of offsets) position.offset = offset;
      this.#isStarted = true;
      // The caller has the reader by then.
      this.#context.later(() => {
        if (!this.#isClosed) this.#events.onStarted();
      });
    });
  }

  next(): ReadRecord | null {
    for (let page = this.#pages.at(0); page !== undefined; page = this.#pages.at(0)) {
      const { position, batches } = page;
      const batch = this.#batch;
      if (batch !== null && this.#advance(batch, position)) {
        position.offset = batch.offset + 1;
        return readRecord(batch, position.name.partition, this.#isTrusted, this.#topicOf);
      }
      this.#batch = null;
      const bytes = batches.shift();
      if (bytes === undefined) {
        this.#pages.shift();
        position.offset = page.next;
        this.#idle.add(position);
        continue;
      }
      this.#batch = new BatchView();
      this.#batch.reset(bytes, 0, bytes.length);
      this.#isTrusted = isTrusted(bytes);
    }
    if (this.#isStarted && !this.#isClosed) this.#fetch();
    return null;
  }

  markEnd(done: (isReached: () => boolean) => void): void {
    this.#locate('next', (ends) => done(() => ends.every(([position, end]) => position.offset >= end)));
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    for (const ticket of this.#tickets) this.#context.peers.forget(ticket);
    this.#pages.length = 0;
    this.#batch = null;
    this.#onClosed();
  }

  onTick(): void {
    const stream = this.#streams.find(this.#tenant, this.#stream.name);
    if (!this.#isStarted) return;
    if (stream?.topicId !== this.#stream.topicId) {
      this.close();
      this.#events.onDeleted();
      return;
    }
    if (stream !== this.#stream) {
      this.#stream = stream;
      this.#topics = topicsOf(stream);
      if (this.#followsAll) this.#addNewPartitions();
      this.#wake();
    }
    this.#events.onTick();
  }

  /** Moves to the next record that was not returned yet. Earlier versions stored compressed batches unread, so one may be damaged. */
  #advance(batch: BatchView, { offset, name }: Position): boolean {
    try {
      while (batch.next()) {
        if (batch.offset < offset) continue;
        batch.checkHeaders();
        return true;
      }
    } catch (error) {
      if (!(error instanceof BatchError)) throw error;
      this.#context.log.warn('stream.unreadable', 'the rest of a damaged batch was skipped', { stream: name.stream, offset });
    }
    return false;
  }

  #fetch(): void {
    const mayWaitInRead = this.#positions.length <= PAGES_MAX;
    for (const position of [...this.#idle]) {
      const isProbe = !mayWaitInRead && !position.hasMore;
      if (!isProbe && this.#reads + this.#pages.length >= PAGES_MAX) continue;
      this.#idle.delete(position);
      if (!isProbe) this.#reads += 1;
      this.#ask(READ, position, { ...position.name, from: position.offset, isProbe }, ({ batches, next, hasMore }) => {
        if (!isProbe) this.#reads -= 1;
        position.hasMore = hasMore;
        if (next < position.offset) position.offset = 0;
        this.#pages.push({ position, batches: [...batches], next });
        this.#wake();
      });
    }
  }

  #wake(): void {
    if (this.#isWaking) return;
    this.#isWaking = true;
    this.#context.later(() => {
      this.#isWaking = false;
      if (!this.#isClosed) this.#events.onReadable();
    });
  }

  #locate(start: ReadStart, done: (offsets: readonly (readonly [Position, Offset])[]) => void): void {
    const positions = [...this.#positions];
    const offsets: (readonly [Position, Offset])[] = [];
    for (const position of positions)
      this.#ask(LOCATE, position, { ...position.name, start }, ({ offset }) => {
        if (offsets.push([position, offset]) === positions.length) done(offsets);
      });
  }

  #ask<Request, Answer>(kind: RequestKind<Request, Answer>, { group }: Position, request: Request, done: (answer: Answer) => void): void {
    let isAnswered = false;
    let ticket = 0;
    ticket = this.#context.peers.ask(kind, group, request, (answer) => {
      assert(answer !== null, 'the request is repeated until it is answered');
      isAnswered = true;
      this.#tickets.delete(ticket);
      if (!this.#isClosed) done(answer);
    });
    if (!isAnswered) this.#tickets.add(ticket);
  }

  #addNewPartitions(): void {
    while (this.#positions.length < this.#stream.partitionCount) this.#addPartition(this.#positions.length);
  }

  #addPartition(partition: number): void {
    const target = this.#streams.logOf(this.#tenant, this.#stream, partition);
    assert(target !== null, 'the stream has just been found');
    const name = { tenant: this.#tenant, stream: this.#stream.name, streamId: target.stream, partition };
    const position = { name, group: target.group, offset: 0, hasMore: false };
    this.#positions.push(position);
    this.#idle.add(position);
  }

  readonly #topicOf = (name: Uint8Array): string | null => {
    if (name.length === 0 || !isTopicNameBytes(name, 0, name.length)) return null;
    const topic = Buffer.from(name.buffer, name.byteOffset, name.length).toString();
    let isHeld = false;
    this.#topics.match(topic, () => {
      isHeld = true;
    });
    return isHeld ? topic : null;
  };
}

function topicsOf({ filters }: StreamTopic): TopicTrie<true> {
  const topics = new TopicTrie<true>(0);
  for (const filter of filters) topics.set(filter, true);
  return topics;
}
