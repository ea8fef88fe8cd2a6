import { partitionOfKey } from '../../../base/murmur2.js';
import type { KeyTemplate, LogTarget } from '../../core/model.js';
import { ByteTrie } from '../routes/byte-trie.js';
import type { StreamDefinition } from './definition.js';
import { CATCH_ALL } from './definition.js';
import { EDGE_NODE_KEY, isOfEdgeNode } from './edge-node.js';
import { KeyBuilder, parseTemplate, WHOLE_TOPIC } from './key-template.js';
import type { SinkTopics } from './sink-topics.js';
import { topicOfDottedName } from './topic-name.js';

/** A stream as one of its filters or names selects it. Among several that match a topic, the lowest `order` wins. */
interface Choice {
  readonly order: number;
  readonly stream: StreamDefinition;
  readonly template: KeyTemplate | undefined;
  /** Two for each partition, filled on demand. The second one takes QoS 0. */
  readonly targets: (LogTarget | undefined)[];
}

type MakeTarget = (stream: StreamDefinition, partition: number, template: KeyTemplate | undefined, takesQos0: boolean) => LogTarget;

const key = new KeyBuilder();

/** Finds the partition of a topic from its bytes, among the streams of one tenant. The topics of a partition share their targets. */
export class TopicLogs {
  readonly #choices = new ByteTrie<Choice>(0);
  readonly #catchAll: Choice | null;
  readonly #makeTarget: MakeTarget;
  #orderLast = 0;

  constructor(streams: readonly StreamDefinition[], makeTarget: MakeTarget) {
    this.#makeTarget = makeTarget;
    const catchAll = streams.find(({ name }) => name === CATCH_ALL);
    this.#catchAll = catchAll === undefined ? null : { order: Number.MAX_SAFE_INTEGER, stream: catchAll, template: undefined, targets: [] };
    for (const stream of streams) for (const filter of stream.filters) this.#add(filter, stream, stream.key);
    const named = streams.filter(({ origin }) => origin !== 'system');
    for (const stream of named) this.#add(stream.name, stream, WHOLE_TOPIC);
    const names = new Set(streams.map(({ name }) => name));
    for (const stream of named) {
      // Only an underscore needs decoding, which is slow enough to matter with thousands of streams.
      const topic = stream.name.includes('_') ? topicOfDottedName(stream.name) : stream.name.replaceAll('.', '/');
      if (topic !== null && !names.has(topic)) this.#add(topic, stream, WHOLE_TOPIC);
    }
  }

  find(topic: Uint8Array, from: number, to: number, sinks: SinkTopics | null = null): LogTarget | null {
    const choices = this.#choices;
    let choice = this.#catchAll;
    for (let at = this.#orderLast === 0 ? -1 : choices.match(topic, from, to) - 1; at >= 0; at -= 1)
      if (choice === null || choices.matched[at].order < choice.order) choice = choices.matched[at];
    if (choice === null) return null;
    const { stream, template, targets } = choice;
    const partition = partitionOfTopic(stream, template, topic, from, to);
    const takesQos0 = stream.takesQos0 || sinks?.has(stream.name, topic, from, to) === true;
    const slot = 2 * partition + (takesQos0 ? 1 : 0);
    targets[slot] ??= this.#makeTarget(stream, partition, template, takesQos0);
    return targets[slot];
  }

  #add(filter: string, stream: StreamDefinition, template: string): void {
    if (this.#choices.get(filter) !== undefined) return;
    this.#orderLast += 1;
    const parsed = template === WHOLE_TOPIC ? undefined : parseTemplate(template);
    this.#choices.set(filter, { order: this.#orderLast, stream, template: parsed, targets: [] });
  }
}

function partitionOfTopic(
  stream: StreamDefinition,
  template: KeyTemplate | undefined,
  topic: Uint8Array,
  from: number,
  to: number,
): number {
  // Compaction needs all records of a key in one partition, also those of Kafka producers and of earlier versions.
  const hashed = template ?? (isOfEdgeNode(topic, from, to) && !stream.settings.isCompacted ? EDGE_NODE_KEY : undefined);
  if (hashed === undefined) return partitionOfKey(topic, stream.partitions, from, to);
  key.build(hashed, topic, from, to);
  return partitionOfKey(key.bytes, stream.partitions, 0, key.length);
}
