import { setTimeout as delay } from 'node:timers/promises';
import * as z from 'zod';
import { BrokerError, ERROR_TABLE } from '../../../../base/errors.js';
import type { ShardId } from '../../../../broker/core/model.js';
import { isObjectName } from '../../../../storage/objects/object-names.js';
import { WATCH_REQUEST } from '../../watch/watch-wire.js';
import { OWN_REPORTS_ANSWER } from '../connectors/reports.js';
import { OWN_ALARM_ANSWERS } from './alarm-answers.js';
import type { Answerer, AskedNode } from './answerer.js';
import { OWN_BACKUP_ANSWER } from './backup-answers.js';
import { OWN_BRIDGE_ANSWERS } from './bridge-answers.js';
import { OWN_EVACUATION_ANSWERS } from './evacuation-answers.js';
import { OWN_OVERVIEW_ANSWERS } from './overview-answers.js';
import { OWN_REMOTE_STATUS_ANSWER } from './remote-status-answers.js';
import { OWN_PROBE_ANSWER } from './remote-work-answers.js';
import { OWN_TRACE_ANSWERS } from './trace-answers.js';

/*
  Serves the requests of other nodes. They are authenticated, but may run another version, so each request is checked by its form.

    ask        an operator's question, answered for this node alone          operators/other-nodes.ts
    catch-up   answered when the threads have a revision of the catalogue    operators/other-nodes.ts
    audit      requests that have changed the catalogue, for the audit log   operators/other-nodes.ts
    watch      the packets and events that the other node wants              watch/peer-feeds.ts
    has-object whether this node's remote store has an object; null if unknown  storage/ask-other-nodes.ts

  The reply is { body } or { error: { code, detail, cure } }.
*/

/** The catalogue follows its leader within a heartbeat. This is below the caller's deadline, so that it gets a refusal. */
const CATCH_UP_MS_MAX = 2000;
const CATCH_UP_LOOK_MS = 5;

const SHARED_REQUEST = z.object({ question: z.string(), ask: z.looseObject({}), by: z.string(), node: z.string() });

const REQUEST = z.discriminatedUnion('kind', [
  z.object({ kind: z.literal('ask'), question: z.string(), ask: z.unknown() }),
  z.object({ kind: z.literal('catch-up'), revision: z.int().min(0) }),
  z.object({ kind: z.literal('audit'), requests: z.array(SHARED_REQUEST) }),
  z.object({ kind: z.literal('watch'), watch: WATCH_REQUEST, waitsForShards: z.boolean() }),
  z.object({ kind: z.literal('has-object'), name: z.string().refine(isObjectName) }),
]);

/** Other nodes can ask nothing else. None of these passes the question on, so a request cannot circle. */
const OWN_ANSWERS: readonly Answerer[] = [
  ...OWN_OVERVIEW_ANSWERS,
  ...OWN_ALARM_ANSWERS,
  ...OWN_BRIDGE_ANSWERS,
  ...OWN_TRACE_ANSWERS,
  ...OWN_EVACUATION_ANSWERS,
  OWN_REMOTE_STATUS_ANSWER,
  OWN_BACKUP_ANSWER,
  OWN_PROBE_ANSWER,
  OWN_REPORTS_ANSWER,
];

type ThreadsDone = () => Promise<readonly ShardId[]>;

/** @param threadsDone waits until the shard threads have carried out their orders, and returns those that did not answer. */
export async function answerPeer(node: AskedNode, threadsDone: ThreadsDone, request: unknown): Promise<object> {
  try {
    return { body: await bodyOf(node, threadsDone, checked(REQUEST, request)) };
  } catch (error) {
    if (!(error instanceof BrokerError)) throw error;
    const { code, cure, message } = error;
    return { error: { code, detail: message.slice(`${code} ${ERROR_TABLE[code].title} `.length), cure } };
  }
}

async function bodyOf(node: AskedNode, threadsDone: ThreadsDone, request: z.infer<typeof REQUEST>): Promise<unknown> {
  switch (request.kind) {
    case 'ask': {
      const known = OWN_ANSWERS.find(({ question }) => question.name === request.question);
      if (known === undefined) throw new BrokerError('RMQ-1036', '(another node cannot ask this question)');
      return await known.answer(node, checked(known.question.asks, request.ask));
    }
    case 'catch-up':
      return (await hasRevision(node, request.revision)) && (await threadsDone()).length === 0;
    case 'audit':
      node.onSharedRequests?.(request.requests);
      return true;
    case 'has-object':
      return (await node.storage?.has(request.name).catch(() => null)) ?? null;
    case 'watch': {
      const member = await node.watch.asMember?.();
      if (member === undefined) throw new BrokerError('RMQ-1036', '(this node has no shards to watch)');
      return await member.watchers.serve(request.watch, request.waitsForShards ? threadsDone : null);
    }
  }
}

/** The main thread passes a change on to the other threads in the same turn in which its own copy takes it. */
async function hasRevision({ catalogue, clock }: AskedNode, revision: number): Promise<boolean> {
  const endMs = clock.monotonicMs() + CATCH_UP_MS_MAX;
  while (catalogue.revision < revision && clock.monotonicMs() < endMs) await delay(CATCH_UP_LOOK_MS);
  return catalogue.revision >= revision;
}

function checked<T>(form: z.ZodType<T>, value: unknown): T {
  const result = form.safeParse(value);
  if (result.success) return result.data;
  throw new BrokerError('RMQ-1036', '(the request of another node has a form that this version does not know)');
}
