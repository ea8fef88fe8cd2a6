import { isDeepStrictEqual } from 'node:util';
import { assert } from '../../../base/assert.js';
import { BrokerError } from '../../../base/errors.js';
import type { Logger } from '../../../base/logger.js';
import type { JournalShape } from '../../../journal/placement.js';
import type { Command } from '../../../metadata/catalogue/commands.js';
import { dataNodes, type Layout, type Profile, profileOf, putProfile, putUnion, unionOf } from '../../../metadata/cluster-records.js';
import type { NodeIdentity } from '../../../metadata/store/identity.js';
import type { Settings } from '../../../settings/schema.js';
import { readShape, shapeOfSettings } from '../../core/data-directory/journal-shape.js';
import { forgetBeforeJoin, type JournalState, journalStateOf } from '../../core/data-directory/member-directory.js';
import { claimBridges } from './bridge-owners.js';
import { type Decision, decide, expectedJournalNodes, UNDECIDED } from './decision.js';
import { JournalPreparation, type LaneConversion } from './journal-preparation.js';
import type { Formation, MetadataPort, NodeMode } from './ports.js';

/** Ticks between two comparisons with the catalogue while the last one found nothing to propose. */
const SETTLED_TICKS = 10;

export interface FormationOptions {
  readonly settings: () => Settings;
  readonly metadata: Pick<MetadataPort, 'catalogue' | 'identity' | 'isJoining' | 'propose'>;
  /** It is loaded when it is first needed, which a node that stays alone never does. */
  readonly conversion: () => Promise<LaneConversion>;
  readonly log: Logger;
}

/**
 * Follows the catalogue, and writes into it what this node has to say. It remembers no unfinished step: each look compares the catalogue with
 * the data directory, so that a crash or a lost proposal only delays the next step.
 */
export class ClusterFormation implements Formation {
  onChange: () => void = () => {};
  readonly journal: JournalPreparation;
  readonly #options: FormationOptions;
  #decision: Decision = UNDECIDED;
  /** The identity for which `#decision` and `#state` hold. */
  #identity: NodeIdentity | null = null;
  #state: JournalState = 'none';
  #linkAddress: string | null = null;
  #isStale = false;
  #isProposing = false;
  /** The number of lanes may be changing, so this node must not publish it or found a cluster with it. */
  #isPreparing = false;
  #ticksUntilLook = 0;

  constructor(options: FormationOptions) {
    this.#options = options;
    this.journal = new JournalPreparation(options.settings, options.conversion, options.log);
    for (const kind of ['cluster', 'node', 'setting'] as const) options.metadata.catalogue.follow(kind, () => this.#refreshSoon());
    this.refresh();
  }

  get mode(): NodeMode {
    return this.#decision.mode;
  }

  get decision(): Decision {
    return this.#decision;
  }

  async prepare(mode: NodeMode): Promise<JournalShape> {
    const { settings, metadata } = this.#options;
    const identity = this.#identity;
    if (mode.kind === 'waiting') return shapeOfSettings(settings());
    assert(identity !== null, 'a node that serves has an identity');
    if (mode.kind === 'alone') return await this.#prepareAlone(identity);
    const union = unionOf(metadata.catalogue.reader);
    const shape = await this.journal.forMember(identity, mode.plan, union?.state === 'founding' && union.founder === identity.nodeId);
    if (identity === this.#identity) this.#state = journalStateOf(settings().data_path, identity);
    this.#refreshSoon();
    return shape;
  }

  publishLinkAddress(address: string): void {
    this.#linkAddress = address;
    this.#proposeNext();
  }

  /** Every 100 ms. It repeats a proposal that failed. */
  tick(): void {
    this.#ticksUntilLook -= 1;
    if (this.#ticksUntilLook <= 0) this.#proposeNext();
  }

  /** The metadata thread has said who this node is, or the catalogue has changed. */
  refresh(): void {
    const { settings, metadata, log } = this.#options;
    const { identity, catalogue } = metadata;
    const { data_path: dataPath, roles } = settings();
    this.#isStale = false;
    if (identity === null || !this.#isCatalogueOf(identity)) return;
    const isFirst = this.#identity === null;
    if (!isDeepStrictEqual(identity, this.#identity)) {
      this.#identity = identity;
      this.#state = journalStateOf(dataPath, identity);
    }
    const before = this.#decision;
    const decided = decide(catalogue.reader, {
      id: identity.nodeId,
      roles,
      journal: this.#state,
      splitsLanes: settings().cluster.split_lanes,
      firstPeers: settings().metadata.peers.length,
    });
    // A joining node must not serve as a separate broker: it would acknowledge messages into a journal that is about to be set aside.
    const next = metadata.isJoining || this.#hasLostId(identity) ? UNDECIDED : decided;
    const isSame = isDeepStrictEqual(before.mode, next.mode);
    this.#decision = isSame ? { ...next, mode: before.mode } : next;
    if (next.mode.kind === 'alone') {
      if (this.#state === 'foreign') forgetBeforeJoin(dataPath);
      this.#state = 'own';
    }
    if (next.reason !== before.reason && next.reason !== '') log.info('cluster.not-member', next.reason, { mode: next.mode.kind });
    if (next.mode.kind === 'member' && before.mode.kind !== 'member')
      log.info('cluster.member', 'this node is a member of a cluster that is one broker', { lanes: next.mode.plan.lanes.length });
    if (!isSame && !isFirst) this.onChange();
    this.#proposeNext();
  }

  /** Shards must have a change of the catalogue before they have the plan that follows from it. */
  #refreshSoon(): void {
    if (this.#isStale) return;
    this.#isStale = true;
    queueMicrotask(() => this.refresh());
  }

  /** While a node joins or begins anew, the catalogue and the identity change one after the other. */
  #isCatalogueOf({ clusterId }: NodeIdentity): boolean {
    return this.#options.metadata.catalogue.reader.get('cluster', {})?.id === clusterId;
  }

  /** The id of a broker without state can go to another one after its lease has ended. */
  #hasLostId({ nodeId, uuid }: NodeIdentity): boolean {
    return (this.#options.metadata.catalogue.reader.get('node', { id: nodeId })?.uuid ?? uuid) !== uuid;
  }

  #proposeNext(): void {
    this.#ticksUntilLook = 0;
    const identity = this.#identity;
    const { metadata, settings } = this.#options;
    if (this.#isProposing || this.#isPreparing || this.#isStale || identity === null || !this.#isCatalogueOf(identity)) return;
    if (metadata.isJoining || this.#hasLostId(identity)) return; // The id may be that of another node by now.
    const { reader } = metadata.catalogue;
    if (reader.count('node') === 1 && !this.#decision.isForming) return; // A single node writes nothing.
    const known = profileOf(reader, identity.nodeId);
    const union = unionOf(reader);
    const isOwn = this.#state === 'own';
    const profile: Profile = {
      linkAddress: this.#linkAddress ?? known?.linkAddress ?? '',
      zone: settings().node.zone,
      threads: settings().runtime.shards,
      bridges: settings().mqtt.bridges.map(({ name }) => name),
      ownJournal: isOwn ? this.#ownLayout() : null,
    };
    const mayClaim = (isOwn || this.#state === 'foreign') && (known === null || this.#decision.founds);
    const claim = mayClaim ? claimBridges(reader, settings(), this.#decision.founds) : null;
    if (claim !== null) void this.#propose(async () => claim);
    else if (!isDeepStrictEqual(profile, known)) void this.#propose(async () => putProfile(reader, identity.nodeId, profile));
    else if (this.#decision.founds) {
      const layout = profile.ownJournal ?? this.#newLayout();
      void this.#propose(async () => putUnion(reader, { ...layout, founder: identity.nodeId, state: 'founding' }));
    } else if (union?.state === 'founding' && union.founder === identity.nodeId && this.#state === 'member')
      void this.#propose(async () => putUnion(reader, { ...union, state: 'founded' }));
    else this.#ticksUntilLook = SETTLED_TICKS;
  }

  async #propose(command: () => Promise<Command>): Promise<void> {
    const { metadata, log } = this.#options;
    this.#isProposing = true;
    try {
      const [outcome] = await metadata.propose([await command()]);
      if (!outcome.isOk) log.debug('cluster.not-recorded', 'the catalogue refused a record of this node', { why: outcome.detail });
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error;
      log.debug('cluster.not-recorded', 'a record of this node did not reach the catalogue', { why: error.message });
    } finally {
      this.#isProposing = false;
    }
  }

  async #prepareAlone(identity: NodeIdentity): Promise<JournalShape> {
    const { metadata, settings } = this.#options;
    const { reader } = metadata.catalogue;
    const node = identity.nodeId;
    // Beside other brokers, a cluster may be founded at any moment with the number of lanes that this node has published.
    const maySplit = dataNodes(reader).every(({ id }) => id === node);
    const before = readShape(settings().data_path);
    this.#isPreparing = true;
    const shape = await this.journal.forAlone(identity, maySplit);
    this.#isPreparing = false;
    if (before !== null && shape.groupLanes > before.groupLanes)
      void this.#propose(async () => ({ kind: 'put-shape', value: { node, ...shape }, expected: null }));
    return shape;
  }

  #ownLayout(): Layout {
    const settings = this.#options.settings();
    const { groups, groupLanes } = readShape(settings.data_path) ?? shapeOfSettings(settings);
    return { groups, lanes: Math.min(groupLanes, groups), replicas: settings.journal.replicas };
  }

  /** A new cluster gets a lane for each shard of each journal node. */
  #newLayout(): Layout {
    const { journal, runtime, metadata } = this.#options.settings();
    const nodes = expectedJournalNodes(this.#options.metadata.catalogue.reader, metadata.peers.length);
    return { groups: journal.groups, lanes: Math.min(journal.groups, runtime.shards * nodes), replicas: journal.replicas };
  }
}
