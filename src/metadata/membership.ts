import type { Logger } from '../base/logger.js';
import type { ChangeType, ConfigurationState, NodeId } from '../raft/messages.js';
import type { RaftStatus } from '../raft/status.js';
import type { Command, CommandEnvelope } from './catalogue/commands.js';
import type { ResourceRecord } from './catalogue/resources.js';
import { dataNodes, isDraining, liveNodes, unionOf, zoneOf } from './cluster-records.js';
import type { CatalogueDriver } from './node-status.js';
import type { CatalogueReader } from './ports.js';
import type { ProposeAnswer } from './requests.js';
import { chooseVoters } from './voter-choice.js';

/** A learner that is so many entries behind has caught up: the rest comes while it is made a voter. */
const CAUGHT_UP_ENTRIES = 100;
/** A table of nodes is read whole; there are few. */
const NODES_MAX = 10_000;
const CHANGE_MS_MAX = 5000;

/** What has to be done next so that Raft's members are those of the catalogue. One thing at a time. */
export type MembershipStep =
  | { readonly kind: 'change'; readonly type: ChangeType; readonly node: NodeId }
  /** The catalogue learns that a node has arrived. */
  | { readonly kind: 'activate'; readonly node: ResourceRecord<'node'> }
  /** It has left for good. */
  | { readonly kind: 'forget'; readonly node: ResourceRecord<'node'> }
  /** The lease of a broker without state has ended. */
  | { readonly kind: 'retire'; readonly node: ResourceRecord<'node'> }
  /** The leader itself is to leave: another one does that better. */
  | { readonly kind: 'hand-over'; readonly to: NodeId }
  | { readonly kind: 'none' };

const NONE: MembershipStep = { kind: 'none' };

/** The node that leads. */
export interface LeadingNode {
  readonly reader: CatalogueReader;
  propose(envelopes: readonly CommandEnvelope[], deadlineMs: number, done: (answer: ProposeAnswer) => void): void;
}

export interface MembershipFacts {
  readonly votersMax: number;
  /** The brokers whose leases have ended. */
  readonly expired: readonly NodeId[];
  /** It is true for the leader itself. */
  readonly isReachable: (node: NodeId) => boolean;
}

/*
  The leader compares the catalogue's nodes with Raft's members, and takes one step towards them:

    registered, not a member            add as a learner: it gets a snapshot and does not count
    learner, role meta, has caught up   make it a voter, if voter-choice.ts chooses it
    voter that is no longer chosen      make it a learner, when all chosen ones vote
    broker whose lease has ended        remove; when it is gone, retire it, which frees its id
    member, joining, has caught up      active
    leaving, lanes have copies on it    wait
    leaving, a majority needs its vote  wait
    leaving                             remove; when it is gone, the catalogue keeps its number as removed

  Whoever asks for a change only writes to the catalogue. So a leader that dies in the middle leaves nothing half done: the next one goes on.
*/
export function nextMembershipStep(catalogue: CatalogueReader, status: RaftStatus, facts: MembershipFacts): MembershipStep {
  const { configuration } = status;
  if (configuration.votersOutgoing.length > 0) return NONE; // A change is under way.
  const chosen = chosenVoters(catalogue, status, facts);
  for (const node of catalogue.list('node', { limit: NODES_MAX })) {
    const step = isDraining(catalogue, node) ? drainingStep(node, status) : stepOf(node, status, chosen, facts);
    if (step.kind !== 'none') return step;
  }
  const { voters } = configuration;
  const surplus = voters.find((id) => !chosen.includes(id) && keepsMajority(id, voters, facts.isReachable));
  return surplus !== undefined && chosen.every((id) => voters.includes(id)) ? { kind: 'change', type: 'add-learner', node: surplus } : NONE;
}

/** Prefers the leader and then the present voters, so that a vote moves only for a better spread over the zones. */
function chosenVoters(catalogue: CatalogueReader, status: RaftStatus, { votersMax, isReachable }: MembershipFacts): NodeId[] {
  const { voters, learners } = status.configuration;
  const eligible = liveNodes(catalogue)
    .filter(({ id, roles, state }) => roles.includes('meta') && state !== 'leaving' && learners.includes(id) && isReachable(id))
    .map(({ id }) => id);
  const preferred = new Set([status.id, ...voters.filter(isReachable), ...voters, ...eligible]);
  const candidates = [...preferred].map((id) => ({ id, zone: zoneOf(catalogue, id) }));
  return chooseVoters(candidates, votersMax);
}

/** Whether the voters other than `node` have a reachable majority. */
function keepsMajority(node: NodeId, voters: readonly NodeId[], isReachable: (node: NodeId) => boolean): boolean {
  const others = voters.filter((id) => id !== node);
  return 2 * others.filter(isReachable).length > others.length;
}

/** Takes the next step, if there is one. What does not succeed is tried again: the next look finds the same step. */
export function takeMembershipStep(node: LeadingNode, driver: CatalogueDriver, facts: MembershipFacts, log: Logger): void {
  const status = driver.node?.status();
  if (status === undefined || node.reader.get('cluster', {}) === null) return;
  const step = nextMembershipStep(node.reader, status, facts);
  const propose = (command: Command): void => node.propose([{ command, requestId: null }], CHANGE_MS_MAX, () => {});
  switch (step.kind) {
    case 'change': {
      const change = { transition: 'auto', changes: [{ type: step.type, node: step.node }], context: new Uint8Array(0) } as const;
      const why = driver.changeConfiguration(change, () => {}) ?? '';
      log.info('metadata.membership', 'the cluster membership is changing', { change: step.type, node: step.node, why });
      return;
    }
    case 'activate': {
      const { id, name, address, roles, version, revision } = step.node;
      propose({ kind: 'change-node', id, name, address, roles, version, state: 'active', expected: revision });
      return;
    }
    case 'forget':
      propose({ kind: 'remove-node', id: step.node.id, expected: step.node.revision });
      return;
    case 'retire': {
      const { id, name, uuid } = step.node;
      log.info('metadata.retired', 'a broker without state has stopped or lost its lease, and is no longer a member', { node: id, name });
      propose({ kind: 'retire-node', id, uuid });
      return;
    }
    case 'hand-over':
      driver.transferLeadership(step.to);
      return;
    case 'none':
  }
}

function stepOf(node: ResourceRecord<'node'>, status: RaftStatus, chosen: readonly NodeId[], facts: MembershipFacts): MembershipStep {
  const { voters, learners } = status.configuration;
  const isVoter = voters.includes(node.id);
  const isMember = isVoter || learners.includes(node.id);
  if (node.state === 'removed' || node.state === 'leaving') {
    if (isVoter && !keepsMajority(node.id, voters, facts.isReachable)) return NONE;
    if (isMember) return leaveStep(node, status);
    return node.state === 'leaving' ? { kind: 'forget', node } : NONE;
  }
  // The id becomes free only after Raft has forgotten how far its holder had come.
  if (facts.expired.includes(node.id)) return isMember ? leaveStep(node, status) : { kind: 'retire', node };
  if (!isMember) return { kind: 'change', type: 'add-learner', node: node.id };
  if (!hasCaughtUp(node.id, status)) return NONE;
  if (!isVoter && chosen.includes(node.id)) return { kind: 'change', type: 'add-voter', node: node.id };
  return node.state === 'joining' ? { kind: 'activate', node } : NONE;
}

/** A node follows the catalogue as long as it has copies. */
function drainingStep({ id }: ResourceRecord<'node'>, { configuration }: RaftStatus): MembershipStep {
  return configuration.voters.includes(id) || configuration.learners.includes(id)
    ? NONE
    : { kind: 'change', type: 'add-learner', node: id };
}

function leaveStep(node: ResourceRecord<'node'>, status: RaftStatus): MembershipStep {
  const others = status.configuration.voters.filter((id) => id !== node.id);
  if (node.id !== status.id) return { kind: 'change', type: 'remove', node: node.id };
  const to = others.find((id) => hasCaughtUp(id, status));
  return to === undefined ? NONE : { kind: 'hand-over', to };
}

function hasCaughtUp(node: NodeId, status: RaftStatus): boolean {
  if (node === status.id) return true;
  const member = status.members.find((it) => it.node === node);
  // A new member counts as active before it has answered, and a short log would make it seem to have caught up.
  return member?.isRecentlyActive === true && member.match > 0 && member.match + CAUGHT_UP_ENTRIES >= status.commit;
}

/** What is gone with a node that leaves, in words; null: nothing. A separate broker has the only copy of its messages. */
export function lossByLeaving(catalogue: CatalogueReader, { id, name, roles }: ResourceRecord<'node'>): string | null {
  const union = unionOf(catalogue);
  if (!roles.includes('journal') || union?.state === 'founded' || (union !== null && union.founder !== id)) return null;
  return `the messages, retained messages and sessions of node ${name} exist on no other node and would be lost`;
}

/** Why the copies of this node could not move to others, in words; null if they can. */
export function faultOfDraining(catalogue: CatalogueReader, { id, name, roles }: ResourceRecord<'node'>): string | null {
  if (!roles.includes('journal') || unionOf(catalogue)?.state !== 'founded') return null;
  const hasHeir = dataNodes(catalogue).some((other) => other.id !== id && other.state !== 'leaving' && other.roles.includes('journal'));
  return hasHeir ? null : `node ${name} is the last one with the role journal, so no other node could take its messages; add one first`;
}

/** Why this node may not leave, in words; null if it may. */
export function faultOfLeaving(node: NodeId, { voters }: ConfigurationState, isReachable: (node: NodeId) => boolean): string | null {
  if (!voters.includes(node)) return null;
  if (voters.length === 1) return 'the only voter cannot leave, because no other node would keep the metadata';
  if (!isReachable(node) || keepsMajority(node, voters, isReachable)) return null;
  const absent = voters.filter((id) => !isReachable(id)).join(', ');
  return `the catalogue would have no running majority without node ${node}; first start or remove the unreachable voters: ${absent}`;
}
