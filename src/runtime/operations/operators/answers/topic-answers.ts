import { TOPIC_LIST, type TopicListAsk, type TopicRow } from '../../../../admin/questions/mqtt-topics.js';
import type { Page } from '../../../../admin/questions/question.js';
import { type Answerer, type AskedNode, answerer } from './answerer.js';
import { cursorOf, partsOf } from './pages.js';

/** A topic may be in use on several shards. */
async function listTopics(node: AskedNode, { after, limit, tenant, filter }: TopicListAsk): Promise<Page<TopicRow>> {
  const [seen] = partsOf(after, 1);
  const { bodies, silent } = await node.askAll('topics', { after: seen, limit, tenant, filter });
  // Up to the least of the topics at which shards stopped, all are known.
  const [end] = bodies.flatMap(([, { topics, isCut }]) => (isCut ? [topics[topics.length - 1].topic] : [])).sort();
  const lastAtMs = new Map<string, number>();
  for (const [, { topics }] of bodies)
    for (const facts of topics)
      if (end === undefined || facts.topic <= end) lastAtMs.set(facts.topic, Math.max(facts.lastAtMs, lastAtMs.get(facts.topic) ?? 0));
  const all = [...lastAtMs.keys()].sort();
  const items = all.slice(0, limit).map((topic) => ({ tenant, topic, lastAtMs: lastAtMs.get(topic) ?? 0 }));
  const isCut = all.length > limit || end !== undefined;
  return { items, next: isCut ? cursorOf(items[items.length - 1].topic) : null, silent };
}

export const TOPIC_ANSWERS: readonly Answerer[] = [answerer(TOPIC_LIST, listTopics)];
