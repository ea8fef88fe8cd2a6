import type { Task } from '../../../base/task.js';
import { wait } from '../../../base/task.js';
import type { OffsetRange, PartitionAddress } from '../../../broker/streams/partitions/ports.js';
import { keyFilter } from '../model/filters.js';
import { sizeOfMessage } from '../model/message.js';
import { PROPERTIES_BYTES_MAX } from '../model/properties.js';
import { fetchMessages, lookUp, offsetAtTime } from '../model/reads.js';
import { Refusal } from '../model/refusal.js';
import { mapEach } from '../model/request-tasks.js';
import { requireReadable } from '../model/retries.js';
import type { Topic } from '../model/topics.js';
import { RESPONSE } from './codes.js';
import type { Content } from './command.js';
import type { DeliveredMessage } from './message-codec.js';
import { encodeMessages } from './message-codec.js';
import type { RemotingRequest } from './request.js';

const FOUND_MAX = 64;
const FOUND_BYTES_MAX = 8 * 2 ** 20;
/** mqadmin waits 18 s for the answer. */
const SEARCH_MS = 12_000;
/** A search goes back through each queue in steps of so many offsets. */
const WINDOW_OFFSETS = 4096;

export function* onViewMessage(request: RemotingRequest): Task<Content> {
  const { fields, model, source } = request;
  const session = yield* request.logIn(fields.text('topic', ''));
  const { topic, address, message } = yield* source.socket.read(lookUp(session, fields.integer('offset')));
  session.countSent(topic.stream, [message]);
  return { body: encodeMessages(model, session.clientName(topic.name), [{ queue: address.partition, message }]) };
}

/** There is no index of keys, which would cost every send. The queues are searched within the span of time, newest messages first. */
export function* onQueryMessages(request: RemotingRequest): Task<Content> {
  const { fields, model, source } = request;
  const session = yield* request.logIn(fields.text('topic'));
  const topic = model.topics.get(session, fields.text('topic'), 'read-stream');
  const found = yield* source.socket.read(search(request, topic));
  const messages = found.map(({ message }) => message);
  requireReadable(session, topic, messages);
  session.countSent(topic.stream, messages);
  const index = { indexLastUpdateTimestamp: model.host.clock.nowMs(), indexLastUpdatePhyoffset: 0 };
  if (found.length === 0) return { code: RESPONSE.notFound, remark: 'no message has this key in that span of time', fields: index };
  return { fields: index, body: encodeMessages(model, session.clientName(topic.name), found) };
}

function* search({ fields, model, source }: RemotingRequest, topic: Topic): Task<DeliveredMessage[]> {
  const { host } = model;
  const countMax = Math.max(1, Math.min(FOUND_MAX, fields.integer('maxNum')));
  const limits = { filter: keyFilter(fields.text('key').slice(0, PROPERTIES_BYTES_MAX)), countMax, bytesMax: 2 ** 20 };
  const endMs = host.clock.monotonicMs() + SEARCH_MS;
  const spans = yield* mapEach(host, topic.queues, function* (queue): Task<OffsetRange & { readonly queue: PartitionAddress }> {
    const start = yield* offsetAtTime(model, queue, fields.integer('beginTimestamp'));
    return { queue, start, end: yield* offsetAtTime(model, queue, fields.integer('endTimestamp') + 1) };
  });
  const found: DeliveredMessage[] = [];
  let bytes = 0;
  for (const { queue, start, end } of spans) {
    const from = Math.max(start, end - WINDOW_OFFSETS);
    for (let next = from; next < end && !source.cancellation.isCancelled;) {
      yield* wait((resume) => host.later(resume));
      if (host.clock.monotonicMs() > endMs && found.length > 0) return found;
      if (host.clock.monotonicMs() > endMs)
        throw new Refusal('busy', `the search has ended after ${SEARCH_MS / 1000} s; give a shorter span of time`);
      const fetched = yield* fetchMessages(model, queue, next, limits);
      for (const message of fetched.messages.filter(({ offset }) => offset < end)) {
        bytes += sizeOfMessage(message);
        if (bytes > FOUND_BYTES_MAX && found.length > 0) return found;
        if (found.push({ queue: queue.partition, message }) === countMax) return found;
      }
      next = fetched.next > next ? fetched.next : end;
    }
    if (from > start && !source.cancellation.isCancelled) spans.push({ queue, start, end: from });
  }
  return found;
}
