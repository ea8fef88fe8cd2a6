import { setTimeout as delay } from 'node:timers/promises';
import type { Clock } from '../../../base/clock.js';
import { BrokerError } from '../../../base/errors.js';
import { lanesOfPlan } from '../../../journal/placement.js';
import type { Settings } from '../../../settings/schema.js';
import { hasLanes } from '../../core/data-directory/journal-shape.js';
import { noteBeforeJoin } from '../../core/data-directory/member-directory.js';
import type { ClusterView } from '../member/ports.js';
import type { ClusterFormation } from './cluster-formation.js';
import { UNDECIDED } from './decision.js';
import type { ClusterQuestion, MetadataPort } from './ports.js';
import { lanesKeptElsewhere, type SurveyedCluster, surveyCopies } from './surviving-copies.js';

/** A lane that has had no leader for this long counts as lost, if the operator says so with `cluster begin-anew`. */
export const LANE_LOST_MS = 30_000;
/** `cluster begin-anew` waits this long for the node to serve and to tell what may be missing. The log has that in any case. */
const RELEASE_MS_MAX = 15_000;
const LOOK_MS = 20;

export interface ClusterCommandOptions {
  readonly settings: () => Settings;
  readonly metadata: Pick<MetadataPort, 'ask' | 'identity'>;
  readonly formation: Pick<ClusterFormation, 'mode' | 'decision' | 'journal' | 'refresh'>;
  readonly cluster: () => Pick<ClusterView, 'isServing'> & SurveyedCluster;
  /** What this node has stored, in words; empty if nothing. @throws BrokerError. */
  readonly holdings: () => Promise<string>;
  /** Whether all shard threads of this node serve. */
  readonly areShardsServing: () => boolean;
  readonly clock: Pick<Clock, 'monotonicMs'>;
}

/** The part of `robust-ctl cluster` that concerns the journal and the lanes. The metadata thread does the rest. */
export class ClusterCommands {
  readonly #options: ClusterCommandOptions;
  /** When all lanes were last seen with a leader. */
  #wholeAtMs: number;

  constructor(options: ClusterCommandOptions) {
    this.#options = options;
    this.#wholeAtMs = options.clock.monotonicMs();
  }

  /** The lanes whose leader this node cannot reach. */
  get unreachableLanes(): number[] {
    const { formation, cluster } = this.#options;
    const { mode } = formation;
    return mode.kind === 'member' ? lanesOfPlan(mode.plan).filter((lane) => !cluster().isServing(lane)) : [];
  }

  /** Every 100 ms. */
  tick(): void {
    if (this.unreachableLanes.length === 0) this.#wholeAtMs = this.#options.clock.monotonicMs();
  }

  /** @throws BrokerError. */
  answer(question: ClusterQuestion): Promise<object> {
    switch (question.verb) {
      case 'cluster-join':
        return this.#join(question);
      case 'cluster-begin-anew':
        return this.#beginAnew(question.discardsLanes === true);
      case 'cluster-health':
        return this.#health();
      default:
        return this.#options.metadata.ask(question);
    }
  }

  async #join(question: Extract<ClusterQuestion, { verb: 'cluster-join' }>): Promise<object> {
    const { settings, metadata, formation, holdings, areShardsServing } = this.#options;
    const dataPath = settings().data_path;
    let stored = '';
    if (formation.mode.kind === 'alone') stored = await holdings();
    else if (hasLanes(dataPath)) stored = 'a journal';
    if (metadata.identity !== null && formation.mode.kind === 'alone') noteBeforeJoin(dataPath, metadata.identity);
    const answer = await metadata.ask({ ...question, holdings: stored });
    formation.refresh();
    // The operator may send clients as soon as it has the response, so the shards of the separate broker must have stopped accepting.
    while (formation.mode.kind === 'waiting' && areShardsServing()) await delay(LOOK_MS);
    return answer;
  }

  async #refuseToDropLanes(): Promise<void> {
    const { mode } = this.#options.formation;
    if (mode.kind !== 'member') return;
    const { plan } = mode;
    const kept = lanesKeptElsewhere(plan, await surveyCopies(this.#options.cluster(), plan));
    if (kept.length === 0) return;
    const places = kept.map(({ lane, node }) => `lane ${lane} on ${plan.nodes.find(({ id }) => id === node)?.name}`);
    throw new BrokerError('RMQ-1034', `(running nodes have lanes of which this node has no intact copy: ${places.join(', ')})`, {
      cure: 'Keep them with `robust-ctl cluster recover-lane all` if the catalogue has a leader, or pass --discard-lanes to give them up',
    });
  }

  async #beginAnew(discardsLanes: boolean): Promise<object> {
    if (!discardsLanes) await this.#refuseToDropLanes();
    const { settings, metadata, formation, areShardsServing, clock } = this.#options;
    const { roles } = settings();
    const releases = formation.mode.kind === 'member' && roles.includes('journal') && roles.includes('broker');
    formation.journal.loss = null;
    const answer = await metadata.ask({ verb: 'cluster-begin-anew', hasLostLanes: clock.monotonicMs() - this.#wholeAtMs >= LANE_LOST_MS });
    const endMs = clock.monotonicMs() + RELEASE_MS_MAX;
    while (releases && (formation.journal.loss === null || !areShardsServing()) && clock.monotonicMs() < endMs) await delay(LOOK_MS);
    if (!releases || !('text' in answer)) return answer;
    return { text: `${answer.text}\n${formation.journal.loss ?? 'it is still opening its copies; its log will say what may be missing'}` };
  }

  async #health(): Promise<object> {
    const { metadata, formation, areShardsServing } = this.#options;
    const answer = await metadata.ask({ verb: 'cluster-health' });
    // Just after a join, the decision is still about the cluster that the node has left.
    const isCurrent = 'clusterId' in answer && answer.clusterId === metadata.identity?.clusterId;
    const { mode, reason, isForming } = isCurrent ? formation.decision : UNDECIDED;
    return { ...answer, mode: mode.kind, reason, isForming: isForming || (mode.kind !== 'waiting' && !areShardsServing()) };
  }
}
