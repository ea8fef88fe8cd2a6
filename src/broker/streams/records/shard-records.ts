import type { Identity } from '../../../auth/ports.js';
import { partitionOfKey } from '../../../base/murmur2.js';
import { routingName } from '../../../base/tenant-names.js';
import type { Writes } from '../../core/writes/ports.js';
import type { Session } from '../../topics/clients/session.js';
import type { ShardContext } from '../../topics/context.js';
import { intakeOn } from '../../topics/intake/ports.js';
import { withOrigin } from '../../topics/messages/origin.js';
import { copyOfRecord } from '../../topics/messages/record-fields.js';
import { isTopicName } from '../../topics/names/topic-syntax.js';
import type { Route } from '../../topics/ports.js';
import { APPENDED } from '../../topics/publish/appended.js';
import { routeOf } from '../../topics/routes/route.js';
import type { Streams } from '../../topics/streams/ports.js';
import type { StreamResolver } from '../../topics/streams/stream-resolver.js';
import { isStreamName } from '../../topics/streams/topic-name.js';
import { IdentityGrants } from './grants.js';
import { OpenBatches, type Place, type RecordPlaces } from './open-batches.js';
import type { AppendOutcome, Destination, Grants, NewRecord, ReaderEvents, ReadStart, RecordReader, Records } from './ports.js';
import { RecordWrites } from './record-writes.js';
import { LOCATE } from './serve-reads.js';
import { StreamReader } from './stream-reader.js';

/** The records of a topic name it themselves. */
const OF_TOPICS = { own: null, hasOthers: true } as const;
const LONE_SURROGATE = /\p{Surrogate}/u;
/** A batch that has never left is sent again when its partition has a leader. */
const PRODUCER = { isOpen: true, phase: 'connected' } as const;

/** The records port of one shard. The leaders of partitions answer its reads in serve-reads.ts. */
export class ShardRecords implements Records, RecordPlaces {
  readonly #context: ShardContext;
  readonly #streams: Streams;
  readonly #resolver: Pick<StreamResolver, 'streamOf' | 'resolve'>;
  readonly #batches: OpenBatches<(outcome: AppendOutcome) => void>;
  /** The batches of `append`, which become ordered writes. */
  readonly #orderedBatches: OpenBatches<(outcome: AppendOutcome) => void>;
  readonly #recordWrites: RecordWrites;
  readonly #readers = new Set<StreamReader>();
  readonly #grants = new WeakMap<Identity, Grants>();
  /** The records that wait for their checks. Later ones wait behind them, so that unbinding a schema keeps the order. */
  #unchecked = 0;

  constructor(context: ShardContext, streams: Streams, resolver: Pick<StreamResolver, 'streamOf' | 'resolve'>, writes: Writes) {
    this.#context = context;
    this.#streams = streams;
    this.#resolver = resolver;
    this.#batches = new OpenBatches((request, receipts) =>
      streams.append(
        request,
        ({ outcome }) => {
          for (const done of receipts) done(outcome === APPENDED.durable ? 'stored' : 'failed');
        },
        PRODUCER,
      ),
    );
    this.#recordWrites = new RecordWrites(context, writes);
    this.#orderedBatches = new OpenBatches((request, receipts) =>
      this.#recordWrites.add(request, (outcome) => {
        for (const done of receipts) done(outcome);
      }),
    );
    context.extensions.push({
      onTick: () => {
        for (const reader of this.#readers) reader.onTick();
      },
      endTurn: () => {
        if (this.#batches.isEmpty && this.#orderedBatches.isEmpty) return false;
        this.flush();
        return true;
      },
    });
  }

  isStreamName(name: string): boolean {
    return isStreamName(name);
  }

  isPlainTopic(name: string): boolean {
    return isTopicName(name) && !name.startsWith('$') && !LONE_SURROGATE.test(name);
  }

  isHeard(tenant: string, topic: string): boolean | null {
    const route = this.#routeOf(tenant, Buffer.from(topic));
    if (route === null || route.log === null) return false;
    return !route.isUnheard || route.log.takesQos0 || this.#context.routes.hasUnlisted(tenant, topic);
  }

  findHeard(tenant: string, topic: string, done: (isHeard: boolean) => void): void {
    this.#context.routes.findUnlisted(tenant, topic, () => done(this.isHeard(tenant, topic) !== false));
  }

  streamOfTopic(tenant: string, topic: string): string | null {
    return this.#resolver.streamOf(tenant, topic)?.name ?? null;
  }

  withQueues(destination: Destination): Destination {
    const { kind, name } = destination;
    return kind === 'log' || !this.#context.features.has('fed-queues') ? destination : { kind, name, feedsQueues: true };
  }

  grantsOf(identity: Identity): Grants {
    const known = this.#grants.get(identity);
    if (known !== undefined) return known;
    const grants = new IdentityGrants(this.#context, this.#streams, identity);
    this.#grants.set(identity, grants);
    return grants;
  }

  append(tenant: string, destination: Destination, record: NewRecord, done: (outcome: AppendOutcome) => void, publisher?: Identity): void {
    const place = this.placeOf(tenant, destination, record.key);
    if (place === null) done('no-stream');
    else if (place.target.intake === undefined && this.#unchecked === 0) this.#appendInOrder(place, record, done);
    else {
      const hasOrigin = publisher !== undefined && place.target.intake?.storesOrigin === true;
      this.#appendChecked(place, destination, copyOfRecord(hasOrigin ? withOrigin(record, publisher) : record), done);
    }
  }

  /** Like `append`, without the check of a schema. It fails when the disk is full or the leader changes. */
  appendAt(place: Place, record: NewRecord, done: (outcome: AppendOutcome) => void): void {
    this.#batches.add(place, record, this.#context.nowMs, done);
  }

  #appendInOrder(place: Place, record: NewRecord, done: (outcome: AppendOutcome) => void): void {
    this.#orderedBatches.add(place, record, this.#context.nowMs, done);
  }

  #appendChecked(
    { tenant, target: { intake } }: Place,
    destination: Destination,
    record: NewRecord,
    done: (outcome: AppendOutcome) => void,
  ): void {
    const checks = intakeOn(this.#context);
    this.#unchecked += 1;
    checks.check(intake, [record.value], ([fault]) => {
      this.#unchecked -= 1;
      const place = this.placeOf(tenant, destination, record.key); // The streams may have changed meanwhile.
      if (place === null) done('no-stream');
      else if (fault === null || intake === undefined) this.#appendInOrder(place, record, done);
      else if (intake.binding?.action === 'refuse') {
        checks.countRefused(1);
        done('invalid');
      } else {
        const topic = destination.kind === 'topic' ? destination.name : null;
        checks.divert(intake, record, topic, fault, (isStored) => done(isStored ? 'stored' : 'failed'));
      }
    });
  }

  flush(): void {
    this.#batches.flush();
    this.#orderedBatches.flush();
    this.#recordWrites.flush();
  }

  count(tenant: string, stream: string, done: (records: number) => void): void {
    let open = this.#streams.find(tenant, stream)?.partitionCount ?? 0;
    let sum = 0;
    if (open === 0) done(0);
    for (let partition = open - 1; partition >= 0; partition -= 1) {
      const target = this.#streams.logOf(tenant, { name: stream }, partition);
      if (target === null) return;
      this.#context.peers.ask(
        { ...LOCATE, failsWhenDown: true },
        target.group,
        { tenant, stream, streamId: target.stream, partition, start: 'first' },
        (located) => {
          sum += located?.count ?? 0;
          open -= 1;
          if (open === 0) done(sum);
        },
      );
    }
  }

  read(tenant: string, name: string, partition: number | null, start: ReadStart, events: ReaderEvents): RecordReader | null {
    const stream = this.#streams.find(tenant, name);
    if (stream === null) return null;
    const parts = { context: this.#context, streams: this.#streams, onClosed: () => void this.#readers.delete(reader) };
    const reader: StreamReader = new StreamReader(parts, tenant, stream, partition, events);
    this.#readers.add(reader);
    reader.start(start);
    return reader;
  }

  later(run: () => void): void {
    this.#context.later(run);
  }

  placeOf(tenant: string, { kind, name, feedsQueues }: Destination, key: Uint8Array | null): Place | null {
    if (kind === 'topic') {
      const topic = Buffer.from(name);
      const target = this.#context.transport.internTopic(topic) < 0 ? null : this.#resolver.resolve(routingName(tenant, name));
      return target === null ? null : { tenant, kind, target, topics: OF_TOPICS, topic, feedsQueues };
    }
    const stream = this.#streams.find(tenant, name);
    if (stream === null || stream.isInternal) return null;
    const target = this.#streams.logOf(tenant, stream, key === null ? 0 : partitionOfKey(key, stream.partitionCount));
    return target === null ? null : { tenant, kind, target, topics: stream.records, topic: null, feedsQueues };
  }

  #routeOf(tenant: string, topicBytes: Uint8Array): Route<Session> | null {
    const context = this.#context;
    const topic = context.transport.internTopic(topicBytes);
    return topic < 0 ? null : routeOf(context, context.tenantOf(tenant), topicBytes);
  }
}
