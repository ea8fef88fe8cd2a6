import { assert } from '../../../base/assert.js';
import { FEATURES, type Feature } from '../../../base/features.js';

/** Guards against a request that a node of an older version would not know. Such a request ends a shard of version 0.10 or older. */
export class KnownKinds {
  readonly #possibleLevel: () => number;
  /** All nodes may support this level. It never falls. */
  #level = 1;

  constructor(possibleLevel: () => number) {
    this.#possibleLevel = possibleLevel;
  }

  /** Another shard has used the feature, so its copy of the catalogue may be ahead of this shard's. */
  onReceived(feature: Feature): void {
    this.#level = Math.max(this.#level, FEATURES[feature].level);
  }

  assertKnown({ name, feature }: { readonly name: string; readonly feature: Feature }): void {
    if (FEATURES[feature].level <= this.#level) return;
    this.#level = Math.max(this.#level, this.#possibleLevel());
    assert(FEATURES[feature].level <= this.#level, `the request ${name} is sent only when all nodes have the feature ${feature}`);
  }
}
