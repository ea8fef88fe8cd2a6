import type { Clock } from '../../../base/clock.js';
import type { ClusterView } from '../../cluster/member/ports.js';
import type { Alarms } from './alarms.js';
import { ClusterAlarms } from './cluster-alarms.js';
import { ClusterSamples } from './cluster-samples.js';
import type { Events } from './events.js';
import { PeerFeeds } from './peer-feeds.js';
import { PeerHistories } from './peer-histories.js';
import { PeerWatchers } from './peer-watchers.js';
import type { Traces } from './traces.js';

const LOOK_MS = 1000;

export interface MemberWatchHost {
  readonly cluster: ClusterView;
  readonly clock: Clock;
  readonly alarms: Alarms;
  readonly traces: Traces;
  readonly events: Events;
  areAlarmsEnabled(): boolean;
  /** The traces that other nodes want have changed. */
  onSpecs(): void;
}

/** The part of `NodeWatch` that only a member of a cluster needs. A node that is a broker by itself never loads it. */
export class MemberWatch {
  readonly feeds: PeerFeeds;
  readonly watchers: PeerWatchers;
  readonly metrics: ClusterSamples;
  readonly histories: PeerHistories;
  readonly #host: MemberWatchHost;
  readonly #alarms: ClusterAlarms;
  #lookedMs = Number.NEGATIVE_INFINITY;

  constructor(host: MemberWatchHost) {
    const { cluster, clock, alarms, traces, events } = host;
    this.#host = host;
    this.feeds = new PeerFeeds(cluster, clock, traces, events);
    this.watchers = new PeerWatchers(cluster, clock, events.forOtherNodes(), () => host.onSpecs());
    this.metrics = new ClusterSamples(cluster);
    this.histories = new PeerHistories(cluster, clock);
    this.#alarms = new ClusterAlarms(alarms, cluster);
  }

  tick(): void {
    const { clock } = this.#host;
    this.feeds.tick();
    if (clock.monotonicMs() - this.#lookedMs < LOOK_MS) return;
    this.#lookedMs = clock.monotonicMs();
    this.watchers.tick();
    this.metrics.look();
    this.histories.tick();
    if (this.#host.areAlarmsEnabled()) this.#alarms.look(clock.nowMs());
  }
}
