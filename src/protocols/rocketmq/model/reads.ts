import type { Task } from '../../../base/task.js';
import { wait } from '../../../base/task.js';
import type {
  FetchedMessages,
  FetchLimits,
  FoundMessage,
  OffsetRange,
  PartitionAddress,
  Position,
} from '../../../broker/streams/partitions/ports.js';
import type { Offset } from '../../../journal/ports.js';
import { ALL_MESSAGES } from './filters.js';
import type { StoredMessage } from './message.js';
import { topicNameOf } from './names.js';
import { QUEUE_DOWN, Refusal } from './refusal.js';
import { requireReadable } from './retries.js';
import type { Session } from './session.js';
import type { RocketMqModel } from './shard-model.js';
import { missingTopic, type Topic } from './topics.js';

export const ONE_MESSAGE: FetchLimits = { filter: ALL_MESSAGES, countMax: 1, bytesMax: 0 };

export function fetchMessages(
  { parts }: RocketMqModel,
  queue: PartitionAddress,
  from: Offset,
  limits: FetchLimits,
): Task<FetchedMessages<StoredMessage>> {
  return askQueue(parts, queue, (done) => parts.partitions.fetch(queue, from, limits, done));
}

export function rangeOfQueue({ parts }: RocketMqModel, queue: PartitionAddress): Task<OffsetRange> {
  return askQueue(parts, queue, (done) => parts.partitions.rangeOf(queue, done));
}

export function offsetAtTime({ parts }: RocketMqModel, queue: PartitionAddress, timeMs: number): Task<Offset> {
  return askQueue(parts, queue, (done) => parts.partitions.offsetAt(queue, timeMs, done));
}

/** Finds a message that the user may read. */
export function* lookUp(session: Session, position: Position): Task<FoundMessage<StoredMessage> & { readonly topic: Topic }> {
  const { parts, topics } = session.model;
  const found = yield* wait<FoundMessage<StoredMessage> | null>((resume) => parts.partitions.lookUp(session.tenant, position, resume));
  if (found === null && parts.partitions.isDown(position)) throw QUEUE_DOWN;
  if (found === null) throw new Refusal('bad-request', `there is no message at the physical offset ${position}`);
  const topic = topics.get(session, session.clientName(topicNameOf(found.address.stream)), 'read-stream');
  requireReadable(session, topic, [found.message]);
  return { ...found, topic };
}

/** @throws Refusal if the queue is down, or its leader says that its topic has been deleted. */
function* askQueue<Answer>(
  parts: RocketMqModel['parts'],
  queue: PartitionAddress,
  ask: (done: (answer: Answer | null) => void) => void,
): Task<Answer> {
  const answer = yield* wait(ask);
  if (answer === null) throw parts.partitions.isDown(queue) ? QUEUE_DOWN : missingTopic(topicNameOf(queue.stream));
  return answer;
}
