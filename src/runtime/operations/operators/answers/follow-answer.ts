import { randomInt } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { CONSUMER_LIST } from '../../../../admin/questions/consumers.js';
import {
  FOLLOW,
  type FollowAnswer,
  type FollowAsk,
  type FollowedReceiverRow,
  MESSAGE_FOLLOW,
} from '../../../../admin/questions/mqtt-follow.js';
import { BrokerError } from '../../../../base/errors.js';
import type { FollowPublished } from '../../../../broker/operator/follow.js';
import { isTopicName } from '../../../../broker/topics/names/topic-syntax.js';
import type { DeliveryReport } from '../../../../broker/topics/observe/delivery-report.js';
import { testAccess } from './access-answer.js';
import { type Answerer, type AskedNode, answerer } from './answerer.js';
import { askIfThere } from './client-parts.js';
import { bytesOfPayload, REFUSALS } from './message-answers.js';

/** So long receivers have time to acknowledge. */
const WAIT_MS = 3000;
/** Between two looks: most have it within a few milliseconds. */
const LOOKS_MS: readonly number[] = [2, 5, 10, 25, 50];
const LATER_LOOKS_MS = 100;
const RECEIVERS_MAX = 300;
const GROUPS_MAX = 20;
const ID_MAX = 2 ** 47;

const OPERATOR_RULE = 'no access rule applies to a message from an operator';

async function follow(node: AskedNode, ask: FollowAsk): Promise<FollowAnswer> {
  if (!isTopicName(ask.topic)) throw REFUSALS['bad-topic']();
  const { rule, topic, isAllowed } = await permitOf(node, ask);
  const nothing = { rule, topic, stream: null, storedMs: null, receivers: [], more: 0, groups: [], moreGroups: 0, silent: [] };
  if (!isAllowed) return { isPublished: false, ...nothing };
  const { tenant, qos, retain } = ask;
  const payload = bytesOfPayload(ask.payload);
  const id = randomInt(ID_MAX);
  const begun = await node.askAll('follow-begin', { id, tenant, topic, payload });
  try {
    if (begun.bodies.some(([, { isFollowed }]) => !isFollowed))
      throw new BrokerError('RMQ-1024', '(too many messages are being followed; try again in a few seconds)');
    const logGroup = begun.bodies.find(([, body]) => body.logGroup !== null)?.[1].logGroup ?? null;
    const owner = logGroup === null ? null : node.shardOfGroup(logGroup);
    const message = {
      tenant,
      topic,
      payload,
      qos,
      retain,
      expirySeconds: 0,
      contentType: '',
      userProperties: [],
      takesQuotas: true,
    } as const;
    const published = owner === null ? await node.askAny('follow-publish', message) : await node.askOne(owner, 'follow-publish', message);
    const { outcome } = published;
    if (outcome !== 'published' && outcome !== 'unheard') throw REFUSALS[outcome]();
    const reports = await watch(node, id, qos);
    const rows = reports.map((report) => rowOf(report, reports, published)).sort(worstFirst);
    const more = begun.bodies.reduce((sum, [, body]) => sum + body.more, 0) + Math.max(0, rows.length - RECEIVERS_MAX);
    const receivers = rows.slice(0, RECEIVERS_MAX);
    const stream = streamOf(node, published);
    const { groups, moreGroups } = await groupsOf(node, tenant, stream);
    return {
      isPublished: true,
      rule,
      topic,
      stream,
      storedMs: published.storedMs,
      receivers,
      more,
      groups,
      moreGroups,
      silent: begun.silent,
    };
  } finally {
    await node.askAll('follow-look', { id, qos, isLast: true });
  }
}

interface Permit {
  readonly isAllowed: boolean;
  readonly rule: string;
  readonly topic: string;
}

async function permitOf(node: AskedNode, { tenant, topic, qos, retain, clientId }: FollowAsk): Promise<Permit> {
  if (clientId === '') return { isAllowed: true, rule: OPERATOR_RULE, topic };
  const access = await testAccess(node, { ...{ tenant, topic, qos, retain, clientId }, action: 'publish', user: '', address: '' });
  return { isAllowed: access.verdict === 'allow', rule: access.sentence, topic: access.topic === '' ? topic : access.topic };
}

/** Until everybody has it who can, or the time is over. */
async function watch(node: AskedNode, id: number, qos: 0 | 1 | 2): Promise<readonly DeliveryReport[]> {
  const endMs = node.clock.monotonicMs() + WAIT_MS;
  for (let look = 0; ; look += 1) {
    await delay(LOOKS_MS[look] ?? LATER_LOOKS_MS);
    const { bodies } = await node.askAll('follow-look', { id, qos, isLast: false });
    const reports = bodies.flatMap(([, body]) => body);
    if (node.clock.monotonicMs() >= endMs || reports.every((report) => report.isSettled || isElsewhere(report, reports))) return reports;
  }
}

/** Another member of its shared subscription got the message. */
function isElsewhere({ group, sentUs }: DeliveryReport, reports: readonly DeliveryReport[]): boolean {
  return group !== '' && sentUs === 0 && reports.some((other) => other.group === group && other.sentUs > 0);
}

function rowOf(report: DeliveryReport, reports: readonly DeliveryReport[], { fromUs }: FollowPublished): FollowedReceiverRow {
  const { clientId, tenant, outcome, why, sentUs, acknowledgedUs, group } = report;
  if (isElsewhere(report, reports)) {
    const taker = reports.find((other) => other.group === group && other.sentUs > 0)?.clientId ?? '';
    return {
      clientId,
      tenant,
      outcome: 'other-member',
      ms: null,
      deliveredMs: null,
      why: `"${taker}" of the same shared subscription received it`,
    };
  }
  const since = (us: number): number | null => (us === 0 ? null : Math.max(0, us - fromUs) / 1000);
  return { clientId, tenant, outcome, ms: since(acknowledgedUs) ?? since(sentUs), deliveredMs: since(sentUs), why };
}

const ORDER: readonly FollowedReceiverRow['outcome'][] = [
  ...(['refused', 'dropped', 'queued', 'away', 'delivered', 'acknowledged', 'other-member'] as const),
];

function worstFirst(left: FollowedReceiverRow, right: FollowedReceiverRow): number {
  const rank = ({ outcome, why }: FollowedReceiverRow): number =>
    ORDER.indexOf(outcome) - (outcome === 'delivered' && why !== '' ? 0.5 : 0);
  return rank(left) - rank(right) || (right.ms ?? 0) - (left.ms ?? 0) || (left.clientId < right.clientId ? -1 : 1);
}

function streamOf({ catalogue }: AskedNode, { place }: FollowPublished): FollowAnswer['stream'] {
  if (place === null) return null;
  const { stream, partition, offset } = place;
  return { name: catalogue.streamOfId(stream)?.name ?? String(stream), partition, offset };
}

async function groupsOf(
  node: AskedNode,
  tenant: string,
  stream: FollowAnswer['stream'],
): Promise<Pick<FollowAnswer, 'groups' | 'moreGroups'>> {
  const page =
    stream === null
      ? null
      : await askIfThere(node, CONSUMER_LIST, { tenant, kind: 'consumer-group', stream: stream.name, limit: GROUPS_MAX });
  const groups = (page?.items ?? []).map(({ name, state, members, lag }) => ({ group: name, state, members, lag }));
  return { groups, moreGroups: (page?.total ?? 0) - groups.length };
}

export const FOLLOW_ANSWERS: readonly Answerer[] = [answerer(MESSAGE_FOLLOW, follow), answerer(FOLLOW, follow)];
