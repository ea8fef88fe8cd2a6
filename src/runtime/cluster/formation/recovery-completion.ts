import { BrokerError } from '../../../base/errors.js';
import { generationOfTerm } from '../../../journal/log/generation.js';
import { putRecovery, recoveriesOf } from '../../../metadata/lane-recoveries.js';
import type { ClusterView } from '../member/ports.js';
import type { MetadataPort } from './ports.js';

export interface RecoveryCompletionOptions {
  readonly metadata: Pick<MetadataPort, 'catalogue' | 'propose'>;
  readonly cluster: () => Pick<ClusterView, 'plan' | 'reportOf'>;
}

/** Records in the catalogue that a recovered lane has a leader. Any node may do that; see `LaneRecovery.node`. */
export class RecoveryCompletion {
  readonly #options: RecoveryCompletionOptions;
  #isProposing = false;

  constructor(options: RecoveryCompletionOptions) {
    this.#options = options;
  }

  tick(): void {
    const { plan } = this.#options.cluster();
    if (!this.#isProposing && plan?.recoveries?.some(({ node }) => node !== 0) === true) void this.#complete(plan.lanes.length);
  }

  async #complete(lanes: number): Promise<void> {
    const { metadata, cluster } = this.#options;
    const { reader } = metadata.catalogue;
    const done = recoveriesOf(reader, lanes).find(
      ({ lane, generation, node }) => node !== 0 && generationOfTerm(cluster().reportOf(lane)?.term ?? 0) === generation,
    );
    if (done === undefined) return;
    this.#isProposing = true;
    try {
      await metadata.propose([putRecovery(reader, { ...done, node: 0 })]);
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error; // A later tick tries again.
    } finally {
      this.#isProposing = false;
    }
  }
}
