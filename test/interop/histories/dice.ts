import { SeededRandom } from '../../../src/base/random.js';
import type { Api, ApiDefinition } from '../../../src/protocols/kafka/wire/api.js';

/** The random choices of one history. */
export class Dice {
  readonly #random: SeededRandom;

  constructor(seed: number) {
    this.#random = new SeededRandom(seed);
  }

  /** Both ends are included. */
  between(first: number, last: number): number {
    return first + this.#random.below(last - first + 1);
  }

  chance(percent: number): boolean {
    return this.#random.below(100) < percent;
  }

  pick<T>(choices: readonly T[]): T {
    return choices[this.#random.below(choices.length)];
  }

  /** The usual value, or now and then one of the odd ones. */
  mostly<T>(usual: T, ...odd: readonly T[]): T {
    return this.chance(8) ? this.pick(odd) : usual;
  }

  /** At least one of the choices, if there are any, in their order. */
  some<T>(choices: readonly T[]): T[] {
    const sure = this.#random.below(Math.max(1, choices.length));
    return choices.filter((_, at) => at === sure || this.chance(50));
  }

  weighted<T>(choices: readonly (readonly [weight: number, choice: T])[]): T {
    return this.pick(choices.flatMap(([weight, choice]) => new Array<T>(weight).fill(choice)));
  }

  /** A version that we offer, most often the latest. */
  version({ definition: { versions } }: Api<ApiDefinition>, first: number = versions[0], last: number = versions[1]): number {
    return this.chance(35) ? last : this.between(first, last);
  }
}
