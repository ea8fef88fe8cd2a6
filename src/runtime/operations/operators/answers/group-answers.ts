import {
  GROUP_DELETE,
  GROUP_LIST,
  GROUP_MEMBERS,
  GROUP_PARTITIONS,
  GROUP_RESET,
  GROUP_RESET_TEST,
  GROUP_SHOW,
  type GroupAsk,
  type GroupListAsk,
  type GroupPage,
  type GroupPartitionRow,
  type GroupResetAsk,
  type GroupResetRow,
  type GroupRow,
  type MemberRow,
} from '../../../../admin/questions/groups.js';
import type { Done, Page, PageAsk } from '../../../../admin/questions/question.js';
import { BrokerError } from '../../../../base/errors.js';
import { sessionKey } from '../../../../base/tenant-names.js';
import { matchesTenant } from '../../../../base/tenant-patterns.js';
import type { GroupChanged } from '../../../../broker/operator/change-consumer-group.js';
import type { GroupFacts, GroupPartitionFacts } from '../../../../broker/topics/groups/ports.js';
import type { Heard } from '../shard-poll.js';
import { type Answerer, type AskedNode, answerer } from './answerer.js';
import { CONSUMER_ANSWERS } from './consumer-answers.js';
import { ageOf, lagAt, RecordTimes, readGroupPositions, spansOf } from './consumer-lag.js';
import { cursorOf, mergePages, partsOf } from './pages.js';
import { PartitionSpans } from './partition-spans.js';
import { rankedPage } from './ranked-page.js';
import { TRANSACTION_ANSWERS, transactionsAbout } from './transaction-answers.js';

/* Groups are on the shards that coordinate them, the partitions that they read on others. */

/** The first groups behind a place, with what they have committed, and where the page ends. @param only the keys of the groups that are wanted. */
export async function readGroups(
  node: AskedNode,
  { after, limit, match, tenant, state }: Omit<GroupListAsk, 'sort'>,
  only: readonly string[] | null = null,
): Promise<{ readonly groups: readonly GroupFacts[]; readonly next: string | null; readonly silent: readonly number[] }> {
  const [afterKey] = partsOf(after, 1);
  const { bodies, silent } = await node.askAll('consumer-groups', { after: afterKey, limit, only, match, tenant, state });
  // Up to the least of the keys at which shards stopped, all is known.
  const ends = bodies.flatMap(([, { groups, isCut }]) => (isCut ? [groups[groups.length - 1].key] : [])).sort();
  const known = bodies.flatMap(([, { groups }]) => groups).filter(({ key }) => ends.length === 0 || key <= ends[0]);
  const all = known.sort((left, right) => (left.key < right.key ? -1 : 1));
  const groups = all.slice(0, limit);
  const last = groups.at(-1);
  const isCut = all.length > limit || ends.length > 0;
  return { groups, next: isCut && last !== undefined ? cursorOf(last.key) : null, silent };
}

async function listGroups(
  node: AskedNode,
  ask: Omit<GroupListAsk, 'sort'>,
  only: readonly string[] | null = null,
): Promise<Page<GroupRow>> {
  const { groups, next, silent } = await readGroups(node, ask, only);
  const places = groups.flatMap(({ committed }) => committed);
  const spans = await PartitionSpans.ask(node, places);
  const times = await RecordTimes.ask(node, lagAt(places, spans).unread);
  const items = groups.map(({ key: _, committed, isCut: hasMore, ...facts }): GroupRow => {
    const { records, unread } = lagAt(committed, spans);
    const row = { ...facts, partitions: committed.length, lag: records, lagMs: ageOf(node, times.oldestOf(unread)), hasMore };
    if (facts.type !== 'share') return row;
    return { ...row, acquired: committed.reduce((sum, place) => sum + (spans.shareAt(place)?.acquired ?? 0), 0) };
  });
  return { items, next, silent: [...new Set([...silent, ...spans.silent])] };
}

/** Ranks all groups by their positions, then reads the rows of one page. */
async function listGroupsByLag(node: AskedNode, ask: GroupListAsk): Promise<Page<GroupRow>> {
  const { groups, silent } = await readGroupPositions(node, { match: ask.match, tenant: '' });
  const wanted = groups
    .filter(({ tenant }) => matchesTenant(ask.tenant, tenant))
    .filter(({ state }) => ask.state === '' || ask.state.toLowerCase() === state.toLowerCase());
  const spans = await spansOf(node, wanted);
  const ranked = wanted.map(({ tenant, name, positions }) => ({ key: sessionKey(tenant, name), rank: lagAt(positions, spans).records }));
  const { items, next } = rankedPage(ranked, ask);
  const keys = items.map(({ key }) => key);
  const rows = new Map<string, GroupRow>();
  for (let after: string | null = ''; after !== null;) {
    const page: Page<GroupRow> = await listGroups(node, { after, limit: ask.limit, match: '', tenant: '', state: '' }, keys);
    for (const row of page.items) rows.set(sessionKey(row.tenant, row.group), row);
    after = page.next;
  }
  return { items: keys.flatMap((key) => rows.get(key) ?? []), next, silent: [...new Set([...silent, ...spans.silent])] };
}

/** Null: not known. */
export function lagOf(offset: number | null, end: number | undefined, settledAhead = 0): number | null {
  return offset === null || end === undefined ? null : Math.max(0, end - offset - settledAhead);
}

async function showGroup(node: AskedNode, { tenant, group }: GroupAsk): Promise<GroupPage> {
  const { items, silent } = await listGroups(node, { after: '', limit: 1, match: '', tenant: '', state: '' }, [sessionKey(tenant, group)]);
  if (items.length > 0) return { group: items[0], transactions: await transactionsAbout(node, { tenant, stream: '', group }) };
  if (silent.length > 0) throw notAnswered(node, group, silent);
  throw notFound(group);
}

async function listMembers(node: AskedNode, { after, ...ask }: GroupAsk & PageAsk): Promise<Page<MemberRow>> {
  const [seen] = partsOf(after, 1);
  const { bodies, silent } = await node.askAll('group-members', { after: seen, ...ask });
  const pages = bodies.flatMap(([, page]) => (page === null ? [] : [{ rows: page.members, isCut: page.isCut }]));
  const { rows, isCut } = mergePages(pages, ask.limit, ({ memberId }) => memberId);
  const last = rows.at(-1);
  return { items: rows, next: isCut && last !== undefined ? cursorOf(last.memberId) : null, silent };
}

interface PartitionsAsk extends GroupAsk, PageAsk {
  readonly topic: string;
  readonly partition: number | null;
  readonly areAllWanted: boolean;
}

/** @throws BrokerError if there is no such group, or nothing to see of it. */
async function readPartitions(
  node: AskedNode,
  { after, ...ask }: PartitionsAsk,
): Promise<{ readonly members: number; readonly partitions: readonly GroupPartitionFacts[]; readonly next: string | null }> {
  const [afterTopic, afterPartition] = partsOf(after, 2);
  const { bodies, silent } = await node.askAll('group-partitions', { ...ask, afterTopic, afterPartition: Number(afterPartition) });
  const page = bodies.find(([, body]) => body !== null)?.[1] ?? null;
  if (page === null) throw notAnswered(node, ask.group, silent);
  if (!page.isKnown && page.partitions.length === 0) throw notFound(ask.group, ask.topic);
  const { members, partitions, seen } = page;
  return { members, partitions, next: seen === null ? null : cursorOf(seen[0], String(seen[1])) };
}

async function listPartitions(node: AskedNode, ask: GroupAsk & PageAsk & { readonly topic: string }): Promise<Page<GroupPartitionRow>> {
  const { partitions, next } = await readPartitions(node, { ...ask, partition: null, areAllWanted: false });
  const spans = await PartitionSpans.ask(node, partitions);
  const times = await RecordTimes.ask(node, lagAt(partitions, spans).unread);
  const items = partitions.map((facts): GroupPartitionRow => {
    const { topic, partition, offset, member } = facts;
    const [start, end] = spans.of(facts) ?? [];
    const { memberId = '', clientId = '', address = '' } = member ?? {};
    const extent = { start: start ?? null, end: end ?? null, lag: lagOf(offset, end, facts.settledAhead) };
    const { unread, blocked } = lagAt([facts], spans);
    const lagMs = ageOf(node, times.oldestOf(unread));
    const row = { topic, partition, offset, ...extent, lagMs, isBlocked: blocked.length > 0, memberId, clientId, address };
    if (facts.share === undefined) return row;
    const { startOffset = offset, lag = row.lag, acquired = null } = spans.shareAt(facts) ?? {};
    return { ...row, offset: startOffset, lag, acquired, members: facts.members ?? 0 };
  });
  return { items, next, silent: [...spans.silent] };
}

async function planReset(node: AskedNode, { to, value, ...ask }: GroupResetAsk, allowsMembers = false): Promise<Page<GroupResetRow>> {
  const { members, partitions, next } = await readPartitions(node, { ...ask, areAllWanted: true });
  if (members > 0 && !allowsMembers) throw hasMembers(ask.group);
  const spans = await PartitionSpans.ask(node, partitions, to === 'time' ? value : null);
  if (spans.silent.size > 0) throw notAnswered(node, ask.group, [...spans.silent]);
  const items = partitions.flatMap((facts): GroupResetRow[] => {
    const [start, end, at] = spans.of(facts) ?? [0, 0, 0];
    const { topic, partition } = facts;
    const before = spans.shareAt(facts)?.startOffset ?? facts.offset;
    if (to === 'shift' && before === null) return []; // From nowhere it goes nowhere.
    const wanted = { earliest: start, latest: end, offset: value, time: at, shift: (before ?? 0) + value }[to];
    const offset = Math.min(end, Math.max(start, wanted));
    return [{ topic, partition, before, start, offset, lag: end - offset }];
  });
  return { items, next, silent: [] };
}

async function reset(node: AskedNode, ask: GroupResetAsk): Promise<Page<GroupResetRow>> {
  const { tenant, group } = ask;
  const page = await planReset(node, ask);
  const offsets = page.items.map(({ topic, partition, offset }) => [topic, partition, offset] as const);
  if (offsets.length > 0) checkChanged(node, group, await node.askAll('set-group-offsets', { tenant, group, offsets }));
  return page;
}

async function deleteGroup(node: AskedNode, ask: GroupAsk): Promise<Done> {
  checkChanged(node, ask.group, await node.askAll('delete-consumer-group', ask));
  return { text: `deleted the group "${ask.group}"` };
}

/** @throws BrokerError if it was not changed. */
function checkChanged(node: AskedNode, group: string, { bodies, silent }: Heard<GroupChanged>): void {
  const outcome = bodies.map(([, body]) => body).find((body) => body !== 'elsewhere');
  if (outcome === undefined) throw notAnswered(node, group, silent);
  if (outcome === 'has-members') throw hasMembers(group);
  if (outcome === 'unknown') throw notFound(group);
  if (outcome === 'not-stored') throw new BrokerError('RMQ-1019', '(the change was not stored)');
  if (outcome === 'bad-name') throw new BrokerError('RMQ-1036', '(group: must have at most 400 bytes and must not contain U+0000)');
}

function hasMembers(group: string): BrokerError {
  return new BrokerError('RMQ-1031', `(the group "${group}" has members)`, { cure: 'Stop its consumers first' });
}

function notFound(group: string, topic: string = ''): BrokerError {
  const what = topic === '' ? `group "${group}"` : `group "${group}" or topic "${topic}"`;
  return new BrokerError('RMQ-1023', `(${what})`, { cure: 'List the consumer groups with `robust-ctl group list`' });
}

function notAnswered(node: AskedNode, group: string, silent: readonly number[]): BrokerError {
  return new BrokerError('RMQ-1024', `(${node.shards.text(silent)}, which has the group "${group}" or one of its partitions)`);
}

export const GROUP_ANSWERS: readonly Answerer[] = [
  ...CONSUMER_ANSWERS,
  ...TRANSACTION_ANSWERS,
  answerer(GROUP_LIST, (node, ask) => (ask.sort === 'lag' ? listGroupsByLag(node, ask) : listGroups(node, ask))),
  answerer(GROUP_SHOW, showGroup),
  answerer(GROUP_MEMBERS, listMembers),
  answerer(GROUP_PARTITIONS, listPartitions),
  answerer(GROUP_RESET_TEST, (node, { whileActive, ...ask }) => planReset(node, ask, whileActive)),
  answerer(GROUP_RESET, reset),
  answerer(GROUP_DELETE, deleteGroup),
];
