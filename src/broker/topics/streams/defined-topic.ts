import { RETAINED, type StreamDefinition } from './definition.js';
import { type HeldTopics, heldTopics, ownTopicOf } from './held-topics.js';
import type { StreamTopic } from './ports.js';

/** The MQTT topics of a stream are costly to derive from its name, and a list of all topics is made in one turn, so they are lazy. */
export class DefinedTopic implements StreamTopic {
  readonly name: string;
  readonly topicId: string;
  readonly partitionCount: number;
  readonly settings: StreamTopic['settings'];
  readonly topicConfigs: StreamTopic['topicConfigs'];
  readonly intake: StreamTopic['intake'];
  readonly #boundFilters: readonly string[];
  #held: HeldTopics | null = null;
  #records: StreamTopic['records'] | null = null;

  constructor({ name, partitions, filters, settings, topicConfigs, intake }: StreamDefinition, topicId: string) {
    this.name = name;
    this.topicId = topicId;
    this.partitionCount = partitions;
    this.settings = settings;
    this.topicConfigs = topicConfigs;
    this.intake = intake;
    this.#boundFilters = filters;
  }

  get isInternal(): boolean {
    return this.name === RETAINED;
  }

  get filters(): readonly string[] {
    this.#held ??= heldTopics(this.name, this.#boundFilters);
    return this.#held.filters;
  }

  get records(): StreamTopic['records'] {
    if (this.#records === null) {
      const own = ownTopicOf(this.name);
      this.#records = { own, hasOthers: this.#boundFilters.length > 0 || own !== this.name };
    }
    return this.#records;
  }
}
