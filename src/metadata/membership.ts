import type { Logger } from '../base/logger.js';
import type { ChangeType, ConfigurationState, NodeId } from '../raft/messages.js';
import type { RaftStatus } from '../raft/status.js';
import type { Command, CommandEnvelope } from './catalogue/commands.js';
import type { ResourceRecord } from './catalogue/resources.js';
import { dataNodes, isDraining, unionOf } from './cluster-records.js';
import { raiseOfLevel } from './feature-level.js';
import type { CatalogueDriver } from './node-status.js';
import type { CatalogueReader } from './ports.js';
import type { ProposeAnswer } from './requests.js';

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
  /** The leader itself is to leave: another one does that better. */
  | { readonly kind: 'hand-over'; readonly to: NodeId }
  | { readonly kind: 'none' };

const NONE: MembershipStep = { kind: 'none' };

/** The node that leads. */
export interface LeadingNode {
  readonly reader: CatalogueReader;
  propose(envelopes: readonly CommandEnvelope[], deadlineMs: number, done: (answer: ProposeAnswer) => void): void;
}

export interface MembershipRules {
  readonly votersMax: number;
  readonly log: Logger;
}

/*
  The leader compares the catalogue's nodes with Raft's members, and takes one step towards them:

    registered, not a member            add as a learner: it gets a snapshot and does not count
    learner, role meta, has caught up   make it a voter, as long as there are few enough
    member, joining, has caught up      active
    leaving, lanes have copies on it    wait
    leaving                             remove; when it is gone, the catalogue keeps its number as removed

  Whoever asks for a change only writes to the catalogue. So a leader that dies in the middle leaves nothing half done: the next one goes on.
*/
export function nextMembershipStep(catalogue: CatalogueReader, status: RaftStatus, votersMax: number): MembershipStep {
  const { configuration } = status;
  if (configuration.votersOutgoing.length > 0) return NONE; // A change is under way.
  for (const node of catalogue.list('node', { limit: NODES_MAX })) {
    const step = isDraining(catalogue, node) ? drainingStep(node, status) : stepOf(node, status, votersMax);
    if (step.kind !== 'none') return step;
  }
  return NONE;
}

/** Takes the next step, if there is one. What does not succeed is tried again: the next look finds the same step. */
export function takeMembershipStep(node: LeadingNode, driver: CatalogueDriver, { votersMax, log }: MembershipRules): void {
  const status = driver.node?.status();
  if (status === undefined || node.reader.get('cluster', {}) === null) return;
  const step = nextMembershipStep(node.reader, status, votersMax);
  const propose = (command: Command): void => node.propose([{ command, requestId: null }], CHANGE_MS_MAX, () => {});
  const raise = raiseOfLevel(node.reader);
  if (raise !== null) propose(raise);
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
    case 'hand-over':
      driver.transferLeadership(step.to);
      return;
    case 'none':
  }
}

function stepOf(node: ResourceRecord<'node'>, status: RaftStatus, votersMax: number): MembershipStep {
  const { voters, learners } = status.configuration;
  const isVoter = voters.includes(node.id);
  const isMember = isVoter || learners.includes(node.id);
  if (node.state === 'removed' || node.state === 'leaving') {
    if (isMember) return leaveStep(node, status, isVoter);
    return node.state === 'leaving' ? { kind: 'forget', node } : NONE;
  }
  if (!isMember) return { kind: 'change', type: 'add-learner', node: node.id };
  if (!hasCaughtUp(node.id, status)) return NONE;
  if (!isVoter && node.roles.includes('meta') && voters.length < votersMax) return { kind: 'change', type: 'add-voter', node: node.id };
  return node.state === 'joining' ? { kind: 'activate', node } : NONE;
}

/** A node follows the catalogue as long as it has copies. */
function drainingStep({ id }: ResourceRecord<'node'>, { configuration }: RaftStatus): MembershipStep {
  return configuration.voters.includes(id) || configuration.learners.includes(id)
    ? NONE
    : { kind: 'change', type: 'add-learner', node: id };
}

function leaveStep(node: ResourceRecord<'node'>, status: RaftStatus, isVoter: boolean): MembershipStep {
  const others = status.configuration.voters.filter((id) => id !== node.id);
  if (isVoter && others.length === 0) return NONE; // The last one has nobody to leave to.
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
export function faultOfLeaving(node: NodeId, configuration: ConfigurationState): string | null {
  const others = configuration.voters.filter((id) => id !== node);
  return configuration.voters.includes(node) && others.length === 0
    ? 'the only voter cannot leave, because no other node would keep the metadata'
    : null;
}
