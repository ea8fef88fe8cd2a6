import type { Codec } from './codecs.js';
import { KafkaWriter } from './kafka-writer.js';

/**
 * A list of a response whose elements are encoded as they are added, so that a long response can be built over several turns. It takes
 * the place of an array in a draft, but holds no elements: only the list codec can read it, so it must not pass through `Spread.join`.
 */
export class EncodedList<Element> extends Array<Element> {
  readonly writer: KafkaWriter = new KafkaWriter();
  count = 0;
  readonly #codec: Codec;

  constructor(codec: Codec) {
    super();
    this.#codec = codec;
  }

  add(element: Element): void {
    this.#codec.write(this.writer, element as never);
    this.count += 1;
  }
}
