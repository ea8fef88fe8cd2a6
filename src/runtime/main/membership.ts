import type { HealthCheck } from '../../admin/ports.js';
import type { Clock } from '../../base/clock.js';
import type { Logger } from '../../base/logger.js';
import type { Settings } from '../../settings/schema.js';
import { ClusterCommands } from '../cluster/formation/cluster-commands.js';
import { ClusterFormation } from '../cluster/formation/cluster-formation.js';
import { Departures } from '../cluster/formation/departures.js';
import { LaneSplits } from '../cluster/formation/lane-splits.js';
import { PlacementDriver } from '../cluster/formation/placement-driver.js';
import { RecoveryCompletion } from '../cluster/formation/recovery-completion.js';
import { riskOfStopping } from '../cluster/formation/safe-to-stop.js';
import { HubThread } from '../cluster/hub/hub-thread.js';
import type { ClusterView } from '../cluster/member/ports.js';
import { withJoinToken } from '../core/data-directory/join-token.js';
import type { MetadataLink } from './metadata-link.js';

/** The parts that wait for seconds anyway get one tick in this number. */
const SLOW_TICKS = 5;

export interface MembershipOptions {
  readonly settings: () => Settings;
  readonly metadata: MetadataLink;
  /** The shard set makes the view, and needs the formation first. */
  readonly cluster: () => ClusterView;
  readonly holdings: () => Promise<string>;
  readonly areShardsServing: () => boolean;
  readonly clock: Clock;
  readonly log: Logger;
}

/** The parts of the main thread that make a node a member of a cluster, built and wired. */
export class Membership {
  readonly formation: ClusterFormation;
  readonly commands: ClusterCommands;
  /** It does nothing until the shard set starts it. */
  readonly hub: HubThread;
  readonly #departures: Departures;
  readonly #recoveries: RecoveryCompletion;
  readonly #splits: LaneSplits;
  readonly #placement: PlacementDriver;
  readonly #options: MembershipOptions;
  #ticks = 0;

  constructor(options: MembershipOptions) {
    const { settings, metadata, log } = options;
    this.#options = options;
    this.hub = new HubThread({ settings: () => withJoinToken(settings()), log });
    this.formation = new ClusterFormation({ ...options, conversion: () => import('../cluster/member/found-lanes.js') });
    this.#recoveries = new RecoveryCompletion(options);
    this.commands = new ClusterCommands({ ...options, formation: this.formation });
    this.#splits = new LaneSplits({
      ...options,
      reader: metadata.catalogue.reader,
      propose: (commands) => metadata.propose(commands),
    });
    this.#departures = new Departures({ ...options, reader: metadata.catalogue.reader, propose: (commands) => metadata.propose(commands) });
    this.#placement = new PlacementDriver({
      ...options,
      plan: () => (this.formation.mode.kind === 'member' ? this.formation.mode.plan : null),
      reader: metadata.catalogue.reader,
      propose: (commands) => metadata.propose(commands),
      rebuildAfterMs: () => settings().cluster.rebuild_after,
    });
    metadata.onServing = () => this.formation.refresh();
  }

  /** Every 100 ms. */
  tick(): void {
    this.hub.tick();
    this.formation.tick();
    this.#recoveries.tick();
    this.#placement.tick();
    this.#ticks += 1;
    if (this.#ticks % SLOW_TICKS !== 0) return;
    this.commands.tick();
    this.#departures.tick();
    this.#splits.tick();
  }

  riskOfStopping(): string | null {
    return riskOfStopping(this.#options.metadata.status, this.#options.cluster());
  }

  /** A node that is a broker by itself has no such check. */
  checks(): HealthCheck[] {
    const { mode, reason } = this.formation.decision;
    if (mode.kind === 'alone') return [];
    if (mode.kind === 'waiting') return [{ name: 'cluster', isWell: false, isNeeded: true, sentence: reason }];
    const lanes = this.commands.unreachableLanes;
    const { isAvailable, hasOpenFronts } = this.#options.cluster();
    if (lanes.length === 0 && !hasOpenFronts)
      return [{ name: 'cluster', isWell: false, isNeeded: true, sentence: 'the shards do not take clients yet' }];
    const sentence = lanes.length === 0 ? 'all lanes have a leader' : `lanes without a reachable leader: ${lanes.join(', ')}`;
    return [{ name: 'cluster', isWell: lanes.length === 0, isNeeded: !isAvailable, sentence }];
  }
}
