import type { Task } from '../../../base/task.js';
import { heldTopics } from '../../../broker/topics/streams/held-topics.js';
import type { StreamTopic, TopicChange, TopicFault } from '../../../broker/topics/streams/ports.js';
import { mayDescribe } from '../../../broker/topics/streams/rights.js';
import { isStreamName } from '../../../broker/topics/streams/topic-name.js';
import type { Client } from '../client.js';
import { ERROR, type ErrorCode } from '../error-codes.js';
import { nameOf } from '../rights.js';
import type { KafkaContext } from '../route.js';
import { mayByName } from './named-topics.js';

/* Checks and steps that are shared by the requests that create, change and delete topics. */

/** A request sends its changes to the main thread in rounds of this many, and waits for each round. */
const ROUND_CHANGES_MAX = 500;
/** No valid name is longer. V8 hashes very long strings by their length alone, so they are never used as keys. */
export const NAME_LENGTH_MAX = 249;

export interface Outcome {
  readonly errorCode: ErrorCode;
  readonly errorMessage: string | null;
}

export const DONE: Outcome = { errorCode: ERROR.none, errorMessage: null };
const UNKNOWN = refusal(ERROR.unknownTopicOrPartition, 'the topic does not exist');
export const INVALID_NAME: Outcome = refusal(ERROR.invalidTopic, 'a topic name must have 1 to 249 letters, digits, dots, _ and -');

/** What one entry of a request comes to: a change to make, or its final outcome. */
export type Plan = TopicChange | Outcome;

export function refusal(errorCode: ErrorCode, errorMessage: string): Outcome {
  return { errorCode, errorMessage };
}

/** Checks the valid name of a topic that does not exist yet. Like Kafka, it does not allow `a.b` beside `a_b`. */
export function refusalOfNewName(kafka: KafkaContext, client: Client, name: string): Outcome | null {
  if (heldTopics(name, []).isInternal) return refusal(ERROR.invalidTopic, `the name ${name} is reserved`);
  const other = kafka.topics.findColliding(client.tenantName, name);
  if (other === null) return null;
  const shown = mayDescribe(kafka.broker, client, other) ? `existing topic ${other.name}` : 'an existing topic';
  return refusal(ERROR.invalidTopic, `the name collides with ${shown}`);
}

export interface Distinct<Entry> {
  readonly entry: Entry;
  isRepeated: boolean;
}

/** The first entry of each key, in order. Entries whose key is null or too long for a name are all kept. */
export function* distinct<Entry>(entries: readonly Entry[], keyOf: (entry: Entry) => string | null): Task<readonly Distinct<Entry>[]> {
  const byKey = new Map<string, Distinct<Entry>>();
  const found: Distinct<Entry>[] = [];
  for (const entry of entries) {
    const key = keyOf(entry);
    const isKey = key !== null && key.length <= 2 * NAME_LENGTH_MAX;
    const first = isKey ? byKey.get(key) : undefined;
    if (first === undefined) {
      const own = { entry, isRepeated: false };
      found.push(own);
      if (isKey) byKey.set(key, own);
    } else first.isRepeated = true;
    yield;
  }
  return found;
}

/** Finds a topic that the client may know of. */
export function visibleTopic(kafka: KafkaContext, client: Client, name: string): StreamTopic | Outcome {
  if (!isStreamName(name)) return UNKNOWN;
  if (!mayByName(kafka, client, name, mayDescribe)) return refusal(ERROR.topicAuthorizationFailed, 'not authorized to access this topic');
  return kafka.topics.find(client.tenantName, name) ?? UNKNOWN;
}

/**
 * Plans each entry of a request and makes the changes. All shards of this node know their results when it returns.
 * @param invalidCode the error for a change that the catalogue finds invalid.
 */
export function* changeTopics<Entry>(
  { topics }: KafkaContext,
  client: Client,
  entries: readonly Entry[],
  planOf: (entry: Entry) => Plan,
  invalidCode: ErrorCode,
): Task<readonly Outcome[]> {
  const codes: Record<TopicFault['kind'], ErrorCode> = {
    exists: ERROR.topicAlreadyExists,
    missing: ERROR.unknownTopicOrPartition,
    limit: ERROR.policyViolation,
    invalid: invalidCode,
    unavailable: ERROR.requestTimedOut,
  };
  const outcomes: Outcome[] = [];
  let round: { readonly at: number; readonly change: TopicChange }[] = [];
  const sendRound = (resume: () => void): void => {
    topics.change(
      { tenant: client.tenantName, by: nameOf(client), creator: client.identity?.user ?? '', changes: round.map(({ change }) => change) },
      (faults) => {
        for (const [index, fault] of faults.entries())
          if (fault !== null) outcomes[round[index].at] = refusal(codes[fault.kind], fault.message);
        round = [];
        resume();
      },
    );
  };
  for (const [at, entry] of entries.entries()) {
    const plan = planOf(entry);
    outcomes.push('kind' in plan ? DONE : plan);
    if ('kind' in plan) round.push({ at, change: plan });
    yield round.length === ROUND_CHANGES_MAX ? sendRound : undefined;
  }
  if (round.length > 0) yield sendRound;
  return outcomes;
}
