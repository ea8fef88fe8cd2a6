import type { ConsumedQueue, GroupAssignment } from '../../../../admin/questions/clients.js';
import { GROUP_PARTITIONS, type GroupPartitionRow } from '../../../../admin/questions/groups.js';
import type { Question } from '../../../../admin/questions/question.js';
import { BrokerError } from '../../../../base/errors.js';
import type { ClientDetailsAsk, ClientPart } from '../../../../broker/operator/client-details.js';
import { addClient, addUse } from '../../../../broker/operator/client-sums.js';
import { askAmqp } from './amqp-requests.js';
import type { AskedNode } from './answerer.js';
import { lagAt, spansOf } from './consumer-lag.js';

/* Puts one client together from its connections on all shards, and from the consumer groups that it takes part in. */

/** Consumer groups of one client that are looked at, and pages of partitions for each of them. */
const GROUPS_MAX = 8;
const PAGES_MAX = 5;
const PAGE_ROWS = 1000;
/** Queues of one client whose leaders are asked. */
const QUEUES_MAX = 32;

export interface FoundClients {
  /** One for each protocol that has a connected client of the name. A client with a session comes first. */
  readonly clients: readonly ClientPart[];
  readonly silent: readonly number[];
}

export async function findClients(node: AskedNode, ask: ClientDetailsAsk): Promise<FoundClients> {
  const { bodies, silent } = await node.askAll('client-details', ask);
  const byProtocol = new Map<string, ClientPart>();
  for (const sent of bodies.flatMap(([, parts]) => parts)) {
    const part = { ...sent, uses: new Map(sent.uses) };
    const sum = byProtocol.get(part.summary.protocol);
    if (sum === undefined) byProtocol.set(part.summary.protocol, part);
    else addPart(sum, part);
  }
  const clients = [...byProtocol.values()].sort((left, right) => Number(right.summary.hasSession) - Number(left.summary.hasSession));
  return { clients, silent };
}

function addPart(sum: ClientPart, part: ClientPart): void {
  sum.summary = addClient(sum.summary, part.summary);
  sum.connections.push(...part.connections);
  for (const use of part.uses.values()) addUse(sum.uses, use);
  sum.hasMoreUses ||= part.hasMoreUses;
  sum.queues = [...(sum.queues ?? []), ...(part.queues ?? [])];
  sum.positions = [...(sum.positions ?? []), ...(part.positions ?? [])];
  for (const name of part.memberNames) sum.memberNames.add(name);
  for (const right of ['mayRead', 'mayWrite'] as const)
    sum[right].push(...part[right].filter((added) => !sum[right].some(({ sentence }) => sentence === added.sentence)));
}

export interface GroupOfClient {
  readonly group: string;
  /** All partitions that the group has an offset or a member for. */
  readonly partitions: readonly GroupPartitionRow[];
  /** Those of them that are assigned to the client. */
  readonly assigned: readonly GroupPartitionRow[];
  /** The group has more partitions than these. */
  readonly isCut: boolean;
}

/** @param stream only the partitions of this stream; empty for all. */
export function readGroupsOf(node: AskedNode, { summary, uses, memberNames }: ClientPart, stream: string): Promise<GroupOfClient[]> {
  const groups = [...uses.values()].filter(({ action }) => action === 'use-group').slice(0, GROUPS_MAX);
  return Promise.all(
    groups.map(async ({ name: group }) => {
      const partitions: GroupPartitionRow[] = [];
      let after: string | null = '';
      for (let pages = 0; after !== null && pages < PAGES_MAX; pages += 1) {
        const ask: object = { tenant: summary.tenant, group, topic: stream, after, limit: PAGE_ROWS };
        const page = await askIfThere(node, GROUP_PARTITIONS, ask);
        partitions.push(...(page?.items ?? []));
        after = page?.next ?? null;
      }
      const assigned = partitions.filter(({ memberId, clientId }) => memberId !== '' && memberNames.has(clientId));
      return { group, partitions, assigned, isCut: after !== null };
    }),
  );
}

/** The queues that a client consumes, and the streams that the broker pushes to it. */
export async function readQueuesOf(
  node: AskedNode,
  { summary: { tenant }, queues = [], positions = [] }: ClientPart,
): Promise<ConsumedQueue[]> {
  const held = new Map<string, number>();
  for (const [name, count] of queues) held.set(name, (held.get(name) ?? 0) + count);
  const rows: ConsumedQueue[] = await Promise.all(
    [...held].map(async ([name, unacknowledged], at) => ({
      name,
      isStream: false,
      ready: at < QUEUES_MAX ? await readyIn(node, tenant, name) : null,
      unacknowledged,
    })),
  );
  if (positions.length === 0) return rows;
  const spans = await spansOf(node, [{ positions }]);
  for (const name of new Set(positions.map(({ topic }) => topic))) {
    const { records, isLowerBound } = lagAt(
      positions.filter(({ topic }) => topic === name),
      spans,
    );
    rows.push({ name, isStream: true, ready: isLowerBound ? null : records, unacknowledged: 0 });
  }
  return rows;
}

/** @returns null if the queue has just been deleted, or its leader does not answer. */
async function readyIn(node: AskedNode, tenant: string, name: string): Promise<number | null> {
  try {
    return (await askAmqp(node, 'queue', { tenant, name })).ready;
  } catch (error) {
    if (error instanceof BrokerError) return null;
    throw error;
  }
}

export function assignmentsOf({ group, assigned }: GroupOfClient): GroupAssignment[] {
  if (assigned.length === 0) return [{ group, stream: '', partitions: [], lag: null }];
  return [...new Set(assigned.map(({ topic }) => topic))].map((stream) => {
    const rows = assigned.filter(({ topic }) => topic === stream);
    return { group, stream, partitions: rows.map(({ partition }) => partition), lag: lagOfPartitions(rows) };
  });
}

/** @returns null if none of the partitions has a committed offset. */
export function lagOfPartitions(rows: readonly GroupPartitionRow[]): number | null {
  return rows.every(({ lag }) => lag === null) ? null : rows.reduce((sum, { lag }) => sum + (lag ?? 0), 0);
}

/** Asks another question of the node. @returns null if its subject does not exist, or has a name that it cannot have. */
export async function askIfThere<R extends object>(node: AskedNode, question: Question<object, R>, ask: object): Promise<R | null> {
  try {
    return question.answers.parse(await node.answer(question.name, ask));
  } catch (error) {
    if (error instanceof BrokerError && (error.code === 'RMQ-1023' || error.code === 'RMQ-1036')) return null;
    throw error;
  }
}
