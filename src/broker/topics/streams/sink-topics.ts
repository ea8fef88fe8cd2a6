import type { RuleInput } from '../../../rules/ports.js';
import { ByteTrie } from '../routes/byte-trie.js';

/** The topics that the sinks of one tenant read. A sink reads only stored records, so these topics are stored with any QoS. */
export class SinkTopics {
  readonly #filters = new ByteTrie<true>(0);
  readonly #streams: ReadonlySet<string>;

  constructor(inputs: readonly RuleInput[]) {
    for (const { filters } of inputs) for (const filter of filters) this.#filters.set(filter, true);
    this.#streams = new Set(inputs.flatMap(({ streams }) => streams));
  }

  /** @param stream the name of the stream that stores the topic. */
  has(stream: string, topic: Uint8Array, from: number, to: number): boolean {
    return this.#filters.match(topic, from, to) > 0 || (this.#streams.size > 0 && this.#streams.has(stream));
  }
}
