import { isUtf8 } from 'node:buffer';
import {
  type Payload,
  RETAINED_CLEAR,
  RETAINED_DELETE,
  RETAINED_LIST,
  RETAINED_SHOW,
  type RetainedAsk,
  type RetainedListAsk,
  type RetainedMessage,
  type RetainedRow,
} from '../../../../admin/questions/mqtt-retained.js';
import type { AnswerOf, AskOf, Done, Page } from '../../../../admin/questions/question.js';
import { BrokerError } from '../../../../base/errors.js';
import { plainName, routingFilter, routingName } from '../../../../base/tenant-names.js';
import type { ClearAsk } from '../../../../broker/operator/clear-retained.js';
import type { RetainedFacts } from '../../../../broker/operator/retained.js';
import { hasFeature } from '../../../../metadata/feature-level.js';
import { type Deletion, LongDeletions } from '../long-deletions.js';
import { type Answerer, type AskedNode, answerer } from './answerer.js';
import { cursorOf, mergePages, partsOf } from './pages.js';

interface Cleared {
  readonly deleted: number;
  readonly silent: readonly number[];
}

const CLEARS = new LongDeletions<Cleared>();

async function listRetained(node: AskedNode, { after, limit, tenant, filter }: RetainedListAsk): Promise<Page<RetainedRow>> {
  const [seen] = partsOf(after, 1);
  const { bodies, silent } = await node.askAll('retained', { after: seen, limit, filter: routingFilter(tenant, filter) });
  const pages = bodies.map(([, { retained, isCut }]) => ({ rows: retained, isCut }));
  const { rows, isCut } = mergePages(pages, limit, ({ topic }) => topic);
  const last = rows.at(-1);
  return { items: rows.map((facts) => rowOf(tenant, facts)), next: isCut && last !== undefined ? cursorOf(last.topic) : null, silent };
}

async function showRetained(node: AskedNode, { tenant, topic }: RetainedAsk): Promise<{ readonly message: RetainedMessage }> {
  checkTopic(topic);
  const { bodies, silent } = await node.askAll('retained-of', { topic: routingName(tenant, topic) });
  for (const [, found] of bodies) {
    if (found === null) continue;
    const { payload, ...facts } = found;
    return { message: { ...rowOf(tenant, facts), payload: payloadText(payload) } };
  }
  throw noMessage(node, topic, silent);
}

async function deleteRetained(node: AskedNode, { tenant, topic, receivedAtMs }: AskOf<typeof RETAINED_DELETE>): Promise<Done> {
  checkTopic(topic);
  const checkTime = async (): Promise<void> => {
    if (receivedAtMs !== undefined && (await showRetained(node, { tenant, topic })).message.receivedAtMs !== receivedAtMs)
      throw new BrokerError('RMQ-1030', `(the topic ${topic} has a newer retained message)`);
  };
  await checkTime(); // A shard of 0.11 ignores the time.
  const [filter, beganMs] = [routingName(tenant, topic), node.clock.nowMs()];
  const { bodies, silent } = await node.askAll('delete-retained', { filter, receivedAtMs });
  if (bodies.some(([, count]) => count > 0)) {
    await forgetLatest(node, filter, beganMs);
    return { text: `deleted the retained message of ${topic}` };
  }
  await checkTime();
  throw noMessage(node, topic, silent);
}

/** Keeps deleted messages from new subscribers of `$latest/`. */
async function forgetLatest(node: AskedNode, filter: string, untilMs: number): Promise<void> {
  if (hasFeature(node.catalogue, 'latest-values')) await node.askAll('forget-latest', { filter, untilMs });
}

/** @throws BrokerError RMQ-1019 if a deletion cannot be stored. The error says how many messages were deleted. */
async function* clearInRounds(node: AskedNode, filter: string, deletedBefore: number): Deletion<Cleared> {
  const silentShards = new Set<number>();
  const beganMs = node.clock.nowMs();
  let deleted = deletedBefore;
  let ask: ClearAsk = { filter, places: null };
  for (;;) {
    const { bodies, silent } = await node.askAll('clear-retained', ask);
    for (const shard of silent) silentShards.add(shard);
    for (const [, round] of bodies) deleted += round.deleted;
    if (bodies.some(([, { isRefused }]) => isRefused))
      throw new BrokerError('RMQ-1019', `(deleted ${deleted} retained messages; further deletions could not be stored)`);
    const places = bodies.flatMap(([, round]) => round.places);
    if (places.length === 0) {
      await forgetLatest(node, filter, beganMs);
      return { deleted, silent: [...silentShards] };
    }
    yield { deleted, silent: [...silentShards] };
    ask = { filter, places };
  }
}

function clearRetained(node: AskedNode, filter: string, resume: string | undefined): Promise<AnswerOf<typeof RETAINED_CLEAR>> {
  return CLEARS.run(node.clock, filter, resume, (deletedBefore) => clearInRounds(node, filter, deletedBefore));
}

function rowOf(tenant: string, { topic, expiresAtMs, ...facts }: RetainedFacts): RetainedRow {
  return { tenant, topic: plainName(topic), ...facts, expiresAtMs: expiresAtMs === 0 ? null : expiresAtMs };
}

/** The payload in JSON: text, or base64. */
export function payloadText(payload: Uint8Array): Payload {
  const bytes = Buffer.from(payload.buffer, payload.byteOffset, payload.length);
  return isUtf8(bytes) ? bytes.toString() : { base64: bytes.toString('base64') };
}

/** A topic with wildcards would be a filter. */
function checkTopic(topic: string): void {
  if (/[+#]/.test(topic)) throw new BrokerError('RMQ-1036', `(topic: ${JSON.stringify(topic)} has wildcards)`);
}

function noMessage(node: AskedNode, topic: string, silent: readonly number[]): BrokerError {
  if (silent.length > 0)
    return new BrokerError('RMQ-1024', `(${node.shards.silenceText(silent)}; no other shard has a retained message of ${topic})`);
  return new BrokerError('RMQ-1023', `(retained message of ${topic})`, {
    cure: 'List the retained messages with `robust-ctl mqtt retained list`',
  });
}

export const RETAINED_ANSWERS: readonly Answerer[] = [
  answerer(RETAINED_LIST, listRetained),
  answerer(RETAINED_SHOW, showRetained),
  answerer(RETAINED_DELETE, deleteRetained),
  answerer(RETAINED_CLEAR, (node, { tenant, filter, resume }) => clearRetained(node, routingFilter(tenant, filter), resume)),
];
