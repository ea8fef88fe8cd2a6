import { assert } from '../../../base/assert.js';
import type { Logger } from '../../../base/logger.js';
import { type JournalShape, shapeOfLanes, shapeOfPlan } from '../../../journal/placement.js';
import type { NodeIdentity } from '../../../metadata/store/identity.js';
import type { NodeId } from '../../../raft/messages.js';
import type { Settings } from '../../../settings/schema.js';
import { hasLanes, markAlone, markMember, openShape, readShape } from '../../core/data-directory/journal-shape.js';
import { journalStateOf, setJournalAside } from '../../core/data-directory/member-directory.js';
import { clearInterruptedSplit, splitForShards } from '../../core/data-directory/split-at-start.js';
import { removeIncompleteLanes } from '../../core/data-directory/staged-lanes.js';
import type { ClusterPlan, ReleasedLanes } from './ports.js';

/* Readies the journal of a data directory for a mode. Each step can be repeated after a crash, and the mark in shape.json is written last. */

/** Adds the Raft logs to the lanes of a journal, and takes them away again. See runtime/cluster/member/found-lanes.ts. */
export interface LaneConversion {
  foundLanes(settings: Settings, lanes: number, self: NodeId, log: Logger): Promise<void>;
  releaseLanes(settings: Settings, firstLanes: number, log: Logger): Promise<ReleasedLanes>;
}

export class JournalPreparation {
  /** What may be missing since the node took its copies as its own journal, in words. Null if it has not done that. */
  loss: string | null = null;
  readonly #settings: () => Settings;
  readonly #conversion: () => Promise<LaneConversion>;
  readonly #log: Logger;

  constructor(settings: () => Settings, conversion: () => Promise<LaneConversion>, log: Logger) {
    this.#settings = settings;
    this.#conversion = conversion;
    this.#log = log;
  }

  /** @param maySplit no other node relies on the number of lanes. @throws BrokerError. */
  async forAlone(identity: NodeIdentity, maySplit: boolean): Promise<JournalShape> {
    const settings = this.#settings();
    if (readShape(settings.data_path)?.member !== undefined) {
      const state = journalStateOf(settings.data_path, identity);
      assert(state !== 'member', 'a member does not serve its copies alone');
      if (state === 'foreign') this.#setAside();
      else await this.#release();
    }
    await clearInterruptedSplit(settings.data_path);
    const shape = openShape(settings, null);
    return maySplit ? await splitForShards(settings, shape, this.#log) : shape;
  }

  /** @param isFounder the lanes of this node become those of the cluster. @throws BrokerError. */
  async forMember(identity: NodeIdentity, plan: ClusterPlan, isFounder: boolean): Promise<JournalShape> {
    const settings = this.#settings();
    const { data_path: dataPath, roles } = settings;
    const lanes = plan.lanes.length;
    const shape = shapeOfPlan(plan);
    const state = journalStateOf(dataPath, identity);
    if (state === 'member') {
      removeIncompleteLanes(dataPath);
      return shape;
    }
    if (isFounder && state === 'own') await this.#release();
    else if (hasLanes(dataPath)) this.#setAside();
    if (isFounder) {
      await clearInterruptedSplit(dataPath);
      if (!hasLanes(dataPath)) markAlone(settings, shape);
      await (await this.#conversion()).foundLanes(settings, lanes, identity.nodeId, this.#log);
    }
    // Each lane records its own splits, so the mark has the number of lanes before them.
    if (roles.includes('journal'))
      markMember(settings, shapeOfLanes(plan.groups, plan.firstLanes), { cluster: identity.clusterId, node: identity.uuid });
    return shape;
  }

  /** Turns the copies of a former member into the journal of a broker by itself. It does nothing to any other journal. */
  async #release(): Promise<void> {
    const settings = this.#settings();
    const stored = readShape(settings.data_path);
    if (stored?.member === undefined) return;
    removeIncompleteLanes(settings.data_path);
    const { lanes, missing } = await (await this.#conversion()).releaseLanes(settings, stored.lanes, this.#log);
    markAlone(settings, shapeOfLanes(stored.groups, lanes));
    this.loss = 'the latest messages are missing if the copies on this node were behind';
    if (missing.length > 0)
      this.loss += `; it had no whole copy of ${missing.length} of ${lanes} lanes (${missing.join(', ')}), whose messages and sessions are lost`;
    this.#log.warn('cluster.released', `this node continues alone with its own copies: ${this.loss}`, { missing: missing.join(',') });
  }

  #setAside(): void {
    const path = setJournalAside(this.#settings().data_path);
    this.#log.warn('cluster.journal-set-aside', 'the earlier journal of this node was set aside; delete it when it is not needed', {
      path,
    });
  }
}
