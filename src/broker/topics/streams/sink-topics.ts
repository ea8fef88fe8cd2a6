import type { RuleInput } from '../../../rules/ports.js';
import { ByteTrie } from '../routes/byte-trie.js';

const WILDCARDS: Buffer = Buffer.from('+#');

/** The topics that the sinks of one tenant read. A sink reads only stored records, so these topics are stored with any QoS. */
export class SinkTopics {
  readonly #filters = new ByteTrie<true>(0);
  readonly #streams: ReadonlySet<string>;
  /** The bytes with which a matching topic can begin and end. They spare most other topics the walk through the trie. */
  readonly #firstBytes = new Uint8Array(256);
  readonly #lastBytes = new Uint8Array(256);

  constructor(inputs: readonly RuleInput[]) {
    for (const { filters } of inputs) for (const filter of filters) this.#add(filter);
    this.#streams = new Set(inputs.flatMap(({ streams }) => streams));
  }

  /** @param stream the name of the stream that stores the topic. */
  has(stream: string, topic: Uint8Array, from: number, to: number): boolean {
    const mayMatch = this.#firstBytes[topic[from]] === 1 && this.#lastBytes[topic[to - 1]] === 1;
    return (mayMatch && this.#filters.match(topic, from, to) > 0) || (this.#streams.size > 0 && this.#streams.has(stream));
  }

  #add(filter: string): void {
    const bytes = Buffer.from(filter);
    this.#filters.set(filter, true);
    allow(this.#firstBytes, bytes[0]);
    allow(this.#lastBytes, bytes[bytes.length - 1]);
  }
}

function allow(table: Uint8Array, byte: number): void {
  if (WILDCARDS.includes(byte)) table.fill(1);
  else table[byte] = 1;
}
