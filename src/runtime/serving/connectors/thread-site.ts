import { matchesFilter } from '../../../base/filter-match.js';
import type { Logger } from '../../../base/logger.js';
import { INVALID_PREFIX } from '../../../base/stream-intake.js';
import { isRoutingName } from '../../../base/tenant-names.js';
import { readRecord } from '../../../broker/topics/messages/record-fields.js';
import { checkFilter, isTopicName } from '../../../broker/topics/names/topic-syntax.js';
import { isTrusted } from '../../../broker/topics/publish/trusted-batch.js';
import { CATCH_ALL, RETAINED, type StreamDefinition } from '../../../broker/topics/streams/definition.js';
import { heldTopics, ownTopicOf } from '../../../broker/topics/streams/held-topics.js';
import { clusterHashOf, topicIdOf } from '../../../broker/topics/streams/topic-id.js';
import { isStreamName } from '../../../broker/topics/streams/topic-name.js';
import { DEAD_LETTERS_PREFIX } from '../../../connectors/delivery/dead-letters.js';
import { republishersOf } from '../../../connectors/delivery/outgoing.js';
import type { AskBroker, ConnectorSite, InputStream, RecordDecoder } from '../../../connectors/delivery/ports.js';
import type { NewMessage } from '../../../connectors/ports.js';
import { storesOrigin } from '../../../metadata/catalogue/stream-intake.js';
import { topicIdSeedOf } from '../../../metadata/topic-id-seed.js';
import type { RecordOrigin, RuleSchemas } from '../../../rules/ports.js';
import { ruleSchemasOf } from '../../../schemas/rule-schemas.js';
import { isTopicNameBytes } from '../../../wire/frame/properties.js';
import type { ThreadCatalogue } from '../../core/threads/thread-catalogue.js';

const AUXILIARY_PREFIXES = [DEAD_LETTERS_PREFIX, INVALID_PREFIX];
const FILTER_LEVELS_MAX = 128;
const QUOTED_LENGTH_MAX = 200;

/** The broker as the connectors of one thread see it. */
export class ThreadSite implements ConnectorSite {
  readonly ask: AskBroker;
  readonly log: Logger;
  holdBytesMax = 0;
  allowed: readonly string[] = [];
  readonly #catalogue: ThreadCatalogue;
  /** Valid while the catalogue has the streams `#listed`. */
  readonly #streams = new Map<string, readonly InputStream[]>();
  #listed: readonly StreamDefinition[] = [];

  constructor(catalogue: ThreadCatalogue, ask: AskBroker, log: Logger) {
    this.#catalogue = catalogue;
    this.ask = ask;
    this.log = log;
  }

  get clusterId(): string {
    return this.#catalogue.reader.get('cluster', {})?.id ?? '';
  }

  get revision(): number {
    return this.#catalogue.reader.revision;
  }

  streamsOf(tenant: string): readonly InputStream[] {
    const { streams, reader } = this.#catalogue;
    if (streams !== this.#listed) this.#streams.clear();
    this.#listed = streams;
    const known = this.#streams.get(tenant);
    if (known !== undefined) return known;
    const hash = clusterHashOf(topicIdSeedOf(reader));
    // The retained messages of all tenants are in one stream, so no sink may read it.
    const own = streams
      .filter((stream) => stream.tenant === tenant && stream.name !== RETAINED)
      .map((stream) => inputStreamOf(stream, hash));
    this.#streams.set(tenant, own);
    return own;
  }

  schemasOf(tenant: string): RuleSchemas {
    return ruleSchemasOf(this.#catalogue.reader, tenant);
  }

  decoderOf(stream: InputStream, partition: number, bytes: Uint8Array): RecordDecoder {
    const isOfBroker = isTrusted(bytes);
    const topicOf = (name: Uint8Array): string | null => heldTopicOf(stream, name);
    return (batch) => {
      const record = readRecord(batch, partition, isOfBroker, topicOf);
      return {
        stream: stream.name,
        topicId: stream.topicId,
        partition,
        offset: record.offset,
        timestampMs: record.timestampMs,
        topic: record.topic ?? stream.ownTopic,
        key: record.key,
        value: record.value,
        qos: record.qos,
        isRetained: record.isRetained,
        expiresAtMs: record.expiresAtMs,
        contentType: record.contentType,
        responseTopic: record.responseTopic,
        correlationData: record.correlationData,
        userHeaders: record.userHeaders,
        ownHeaders: record.ownHeaders,
        origin: record.origin ?? (stream.storesOrigin ? UNKNOWN_ORIGIN : null),
        isEvent: record.isEvent,
        republishers: republishersOf(record),
      };
    };
  }

  isFilter(text: string): boolean {
    return checkFilter(text, FILTER_LEVELS_MAX) === 'ok' && !isRoutingName(text);
  }

  faultOfDestination({ kind, name }: NewMessage['destination']): string | null {
    const isValid =
      kind === 'topic'
        ? isTopicName(name) && !name.startsWith('$') && !/\p{Surrogate}/u.test(name) && checkFilter(name, FILTER_LEVELS_MAX) === 'ok'
        : isStreamName(name) && name !== RETAINED && name !== CATCH_ALL && !isAuxiliary(name);
    return isValid ? null : `${JSON.stringify(name.slice(0, QUOTED_LENGTH_MAX))} is not a ${kind} that a connector can write to`;
  }
}

/** In a stream that stores origins, a payload does not stand in for a missing one. */
const UNKNOWN_ORIGIN: RecordOrigin = { clientId: '', userName: '', address: '' };

function isAuxiliary(name: string): boolean {
  return AUXILIARY_PREFIXES.some((prefix) => name.startsWith(prefix));
}

function inputStreamOf(stream: StreamDefinition, clusterHash: string): InputStream {
  const { id, name, partitions } = stream;
  return {
    id,
    name,
    partitions,
    topicId: topicIdOf(clusterHash, id),
    filters: heldTopics(name, stream.filters).filters,
    ownTopic: ownTopicOf(name),
    isCatchAll: name === CATCH_ALL,
    isAuxiliary: isAuxiliary(name) && stream.filters.length === 0,
    isInMemory: stream.storage === 'memory',
    storesOrigin: storesOrigin(stream),
  };
}

/** A Kafka producer may name any topic, so the name counts only if the stream holds that topic. */
function heldTopicOf({ isCatchAll, filters }: InputStream, name: Uint8Array): string | null {
  if (name.length === 0 || !isTopicNameBytes(name, 0, name.length)) return null;
  const topic = (Buffer.isBuffer(name) ? name : Buffer.from(name)).toString();
  if (isCatchAll) return topic;
  for (const filter of filters) if (matchesFilter(filter, topic)) return topic;
  return null;
}
