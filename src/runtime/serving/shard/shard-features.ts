import { type Feature, type Features, levelHas, needsCluster } from '../../../base/features.js';
import { usableLevel } from '../../../metadata/feature-level.js';
import type { ClusterPlan } from '../../cluster/formation/ports.js';
import type { ThreadCatalogue } from '../../core/threads/thread-catalogue.js';

/** The features of one shard, from its copy of the catalogue and, in a cluster, from its plan. */
export class ShardFeatures implements Features {
  readonly #catalogue: Pick<ThreadCatalogue, 'reader' | 'isConfirmed'>;
  readonly #cluster: { readonly plan: Pick<ClusterPlan, 'level'> } | null;
  /**
   * It never falls. The catalogue's does for a moment, between the arrival of a second node and the recording of the level, although
   * `faultOfVersion` has made sure that the new node supports everything that the first one used.
   */
  #usableLevel = 0;

  /** @param cluster is null if the shard is not part of a cluster. */
  constructor(catalogue: Pick<ThreadCatalogue, 'reader' | 'isConfirmed'>, cluster: { readonly plan: Pick<ClusterPlan, 'level'> } | null) {
    this.#catalogue = catalogue;
    this.#cluster = cluster;
  }

  has(feature: Feature): boolean {
    if (needsCluster(feature)) return this.#cluster !== null && levelHas(this.#cluster.plan.level, feature);
    if (!levelHas(this.#usableLevel, feature)) this.#usableLevel = Math.max(this.#usableLevel, usableLevel(this.#catalogue.reader));
    return levelHas(this.#usableLevel, feature);
  }
}
