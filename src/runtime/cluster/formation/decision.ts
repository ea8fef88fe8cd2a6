import { LEVEL_MIN, UPGRADE_STEP } from '../../../base/features.js';
import type { NodeRole, ResourceRecord } from '../../../metadata/catalogue/resources.js';
import { dataNodes, liveNodes, profileOf, type Union, unionOf } from '../../../metadata/cluster-records.js';
import { levelOf, nodesBelow } from '../../../metadata/feature-level.js';
import { recoveriesOf } from '../../../metadata/lane-recoveries.js';
import type { CatalogueReader } from '../../../metadata/ports.js';
import type { NodeId } from '../../../raft/messages.js';
import type { JournalState } from '../../core/data-directory/member-directory.js';
import { takesCopies } from './placement.js';
import { basisOf, hostsOf, placementOf } from './placement-record.js';
import type { ClusterPlan, NodeMode, PlanNode } from './ports.js';

/* What a node is, as a pure function of the catalogue and of its own data directory. */

export interface OwnFacts {
  readonly id: NodeId;
  readonly roles: readonly NodeRole[];
  readonly journal: JournalState;
  /** The number of entries of `metadata.peers`. */
  readonly firstPeers: number;
  readonly splitsLanes: boolean;
}

export interface Decision {
  readonly mode: NodeMode;
  /** Why the node is not a member although it is in a cluster or lacks a role. Empty otherwise. */
  readonly reason: string;
  /** The nodes are becoming one broker, and need no operator for that. */
  readonly isForming: boolean;
  /** This node should propose the union now, as its founder. */
  readonly founds: boolean;
}

const PEERS_IGNORED =
  'metadata.peers has no effect, because this data directory has run as a single node; start with an empty data_path, or use `robust-ctl cluster join`';
const SEPARATE_STEP = 'to form one, remove all but one with `robust-ctl cluster leave`, and join them again with an empty data_path';
const ALONE: NodeMode = { kind: 'alone' };
const WAITING: NodeMode = { kind: 'waiting' };
export const UNDECIDED: Decision = forming(WAITING, 'waiting for the metadata of the cluster');

export function decide(reader: CatalogueReader, self: OwnFacts): Decision {
  const union = unionOf(reader);
  if (union !== null) return decideInUnion(reader, self, union);
  // A restarted node can serve from a copy of the catalogue that lacks the latest commits.
  if (self.journal === 'member') return UNDECIDED;

  const hasBothRoles = self.roles.includes('broker') && self.roles.includes('journal');
  const separate = (reason: string): Decision => ({ mode: hasBothRoles ? ALONE : WAITING, reason, isForming: false, founds: false });
  const nodes = dataNodes(reader);
  const isNewCluster = self.firstPeers > 1 && self.journal === 'none' && liveNodes(reader).length === reader.count('node');
  if (nodes.every(({ id }) => id === self.id) && !isNewCluster) {
    if (hasBothRoles && self.firstPeers > 1 && reader.count('node') === 1) return separate(PEERS_IGNORED);
    const lacking = self.roles.includes('broker') ? 'journal' : 'broker';
    return separate(hasBothRoles ? '' : `no node has the role ${lacking}; join this node to a cluster with \`robust-ctl cluster join\``);
  }

  const mode = self.journal === 'own' && hasBothRoles ? ALONE : WAITING;
  const old = waitForOldNodes(reader, self);
  if (old !== null) return { ...old, mode };
  const owners = nodes.filter(({ id }) => (id === self.id ? self.journal === 'own' : profileOf(reader, id)?.ownJournal));
  if (owners.length > 1) return separate(`${namesOf(owners)} are separate brokers; ${SEPARATE_STEP}`);
  const founder = owners[0] ?? nodes.find(takesCopies);
  if (founder === undefined) return separate('no node has the role journal');
  if (!takesCopies(founder)) return separate(`${founder.name} has the messages, but is leaving or lacks the role journal`);

  const silent = nodes.filter(({ id }) => profileOf(reader, id) === null);
  if (silent.length > 0) return forming(mode, `waiting to hear from ${namesOf(silent)}`);
  const founds = founder.id === self.id && liveNodes(reader).length > 1 && levelOf(reader) >= LEVEL_MIN;
  return { ...forming(mode, `waiting for ${founder.name} to form the cluster`), founds };
}

function decideInUnion(reader: CatalogueReader, self: OwnFacts, union: Union): Decision {
  if (levelOf(reader) < LEVEL_MIN)
    return waitForOldNodes(reader, self) ?? forming(WAITING, 'waiting for the cluster to raise its feature level');
  if (union.state === 'founding' && union.founder !== self.id)
    return forming(WAITING, `waiting for ${reader.get('node', { id: union.founder })?.name} to form the cluster`);
  const nodes = planNodesOf(reader);
  if (!nodes.some(({ id }) => id === self.id)) return forming(WAITING, 'waiting for the cluster to register this node');
  if (hostsOf(nodes).length === 0) return { mode: WAITING, reason: 'no node has the role journal', isForming: false, founds: false };
  const { lanes, basis, pinned, drained } = placementOf(reader, nodes, union.lanes, union.replicas);
  const plan: ClusterPlan = {
    clusterId: reader.get('cluster', {})?.id ?? '',
    self: self.id,
    recoveries: recoveriesOf(reader, union.lanes),
    groups: union.groups,
    splitsLanes: self.splitsLanes,
    firstLanes: union.firstLanes ?? union.lanes,
    ...(union.split === undefined ? {} : { split: union.split }),
    nodes,
    lanes,
    replicas: union.replicas,
    isPlanning: basis !== basisOf(nodes, union.lanes, union.replicas),
    pinned,
    drained,
  };
  return { mode: { kind: 'member', plan }, reason: '', isForming: false, founds: false };
}

/** Names the other nodes whose versions cannot run beside this one. Null if there are none. */
function waitForOldNodes(reader: CatalogueReader, self: OwnFacts): Decision | null {
  const old = nodesBelow(reader, LEVEL_MIN).filter(({ id }) => id !== self.id);
  if (old.length === 0) return null;
  const names = old.map(({ name, version }) => `${name} (${version})`).join(', ');
  return { mode: WAITING, reason: `waiting for the upgrade of ${names}; ${UPGRADE_STEP}`, isForming: false, founds: false };
}

/** A node is in the plan once it has published its profile, so that no copy is placed before its zone is known. */
function planNodesOf(reader: CatalogueReader): PlanNode[] {
  const nodes = dataNodes(reader);
  return nodes.flatMap(({ id, uuid, name: given, roles, state }) => {
    // A machine that lost its disk usually joins again under its old name, before the old node is removed.
    const name = nodes.some((other) => other.name === given && other.id !== id) ? `${given}#${id}` : given;
    const profile = profileOf(reader, id);
    return profile === null
      ? []
      : [{ id, uuid, name, roles, state, zone: profile.zone, linkAddress: profile.linkAddress, threads: profile.threads }];
  });
}

/** The journal nodes that a new cluster will have. First peers that have not registered yet are counted too. */
export function expectedJournalNodes(reader: CatalogueReader, firstPeers: number): number {
  const absent = Array.from({ length: firstPeers }, (_, at) => reader.get('node', { id: at + 1 })).filter((node) => node === null);
  return dataNodes(reader).filter(takesCopies).length + absent.length;
}

function forming(mode: NodeMode, reason: string): Decision {
  return { mode, reason, isForming: true, founds: false };
}

function namesOf(nodes: readonly ResourceRecord<'node'>[]): string {
  return nodes.map(({ name }) => name).join(', ');
}
