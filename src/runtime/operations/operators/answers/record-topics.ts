import { plainName, routingName } from '../../../../base/tenant-names.js';
import { HEADER } from '../../../../broker/topics/messages/header-names.js';
import { CATCH_ALL, RETAINED, type StreamDefinition } from '../../../../broker/topics/streams/definition.js';
import { StreamResolver } from '../../../../broker/topics/streams/stream-resolver.js';
import { topicOfDottedName } from '../../../../broker/topics/streams/topic-name.js';
import type { PageRecord } from '../../../serving/shard/questions.js';
import type { AskedNode } from './answerer.js';
import { requireFeature } from './require-feature.js';

/** Where partitions are does not matter here. */
const ANYWHERE = { groupOf: () => 0 };

/** A node of the previous release would ignore the filter, and answer with all records. @throws BrokerError RMQ-1036. */
export function checkedFilter(node: AskedNode, filter: string): string {
  if (filter !== '') requireFeature(node, 'record-filters', 'filter');
  return filter;
}

/** Topics of records, as broker/topics/publish/hand-out.ts has them. */
export class RecordTopics {
  readonly #resolver: StreamResolver;

  constructor(streams: readonly StreamDefinition[]) {
    this.#resolver = new StreamResolver(ANYWHERE, streams);
  }

  /** Null: the record is no message of a topic. */
  of(stream: StreamDefinition, { key, headers, topicHeader }: PageRecord): string | null {
    if (typeof topicHeader === 'string') return topicHeader;
    const isNamed = typeof key === 'string' && key !== '';
    if (stream.name === RETAINED) return isNamed ? plainName(key) : null;
    // Clients of MQTT said so, even if the topic goes elsewhere by now.
    if (isNamed && (headers.some(({ name }) => name === HEADER.order) || this.#isIn(stream, key))) return key;
    const own = stream.name === CATCH_ALL ? null : (topicOfDottedName(stream.name) ?? stream.name);
    return own !== null && this.#isIn(stream, own) ? own : null;
  }

  #isIn({ tenant, id }: StreamDefinition, topic: string): boolean {
    return !topic.startsWith('$') && this.#resolver.resolve(routingName(tenant, topic))?.stream === id;
  }
}
