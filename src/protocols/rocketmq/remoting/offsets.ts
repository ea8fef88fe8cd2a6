import type { Task } from '../../../base/task.js';
import type { PartitionAddress } from '../../../broker/streams/partitions/ports.js';
import type { Offset } from '../../../journal/ports.js';
import { fetchMessages, ONE_MESSAGE, offsetAtTime, rangeOfQueue } from '../model/reads.js';
import { quoted, Refusal } from '../model/refusal.js';
import type { Content } from './command.js';
import { consumedBy, memberIn } from './pulling.js';
import type { RemotingRequest } from './request.js';

/** A new consumer group begins at 0 if the queue still has all its messages. Otherwise the client decides. */
export function* onQueryOffset(request: RemotingRequest): Task<Content> {
  const { fields, model } = request;
  const { session, group, topic } = yield* consumedBy(request);
  const queue = topic.queue(fields.integer('queueId'));
  const [offset] = yield* model.groups.ask(session, group, 'offsets', [queue]);
  if (offset !== null && offset >= 0) return { fields: { offset } };
  if (fields.flag('setZeroIfNotFound', true) && (yield* rangeOfQueue(model, queue)).start === 0) return { fields: { offset: 0 } };
  throw new Refusal('not-found', `group ${quoted(group)} has no offset in this queue`);
}

export function* onCommitOffset(request: RemotingRequest): Task<Content> {
  const { fields, model } = request;
  const { session, group, topic } = yield* consumedBy(request);
  const offset = fields.integer('commitOffset');
  const clientId = memberIn(session, group)?.facts.clientId ?? '';
  // Clients write -1 for a queue from which they have consumed nothing.
  if (offset >= 0) yield* model.groups.ask(session, group, 'commit', { queue: topic.queue(fields.integer('queueId')), offset, clientId });
  return {};
}

export function* onMinOffset(request: RemotingRequest): Task<Content> {
  const queue = yield* describedQueue(request);
  return { fields: { offset: queue === null ? 0 : (yield* rangeOfQueue(request.model, queue)).start } };
}

export function* onMaxOffset(request: RemotingRequest): Task<Content> {
  const queue = yield* describedQueue(request);
  return { fields: { offset: queue === null ? 0 : (yield* rangeOfQueue(request.model, queue)).end } };
}

/** The upper boundary is the last message of that time or before it, and the lower one the first of that time or after it. */
export function* onOffsetAtTime(request: RemotingRequest): Task<Content> {
  const { fields, model } = request;
  const queue = yield* describedQueue(request);
  const shift = fields.text('boundaryType', '').toUpperCase() === 'UPPER' ? 1 : 0;
  const offset = queue === null ? 0 : yield* offsetAtTime(model, queue, fields.integer('timestamp') + shift);
  return { fields: { offset: Math.max(0, offset - shift) } };
}

export function* onEarliestTime(request: RemotingRequest): Task<Content> {
  const queue = yield* describedQueue(request);
  const storedMs = queue === null ? 0 : yield* storeTimeOf(request, queue, (yield* rangeOfQueue(request.model, queue)).start);
  return { fields: { timestamp: storedMs || -1 } };
}

/** @returns 0 if there is no message at the offset. */
export function* storeTimeOf({ model, source }: RemotingRequest, queue: PartitionAddress, offset: Offset): Task<number> {
  if (offset < 0) return 0;
  const { messages } = yield* source.socket.read(fetchMessages(model, queue, offset, ONE_MESSAGE));
  return messages.at(0)?.storedMs ?? 0;
}

/** @returns null if the topic does not exist. RocketMQ treats such a queue as an empty one. */
function* describedQueue(request: RemotingRequest): Task<PartitionAddress | null> {
  const { fields, model } = request;
  const name = fields.text('topic');
  return model.topics.find(yield* request.logIn(name), name, 'describe-stream')?.queue(fields.integer('queueId')) ?? null;
}
