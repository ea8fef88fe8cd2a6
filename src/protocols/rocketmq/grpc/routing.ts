import type { Task } from '../../../base/task.js';
import { CLIENT_ID_LENGTH_MAX } from '../model/clients.js';
import { ANY_QUEUE } from '../model/pops.js';
import { Refusal } from '../model/refusal.js';
import type { Session } from '../model/session.js';
import { PERMISSION, type Topic } from '../model/topics.js';
import { decodeMessage, type GrpcCall, OK } from './call.js';
import {
  AssignmentRequest,
  AssignmentResponse,
  type MessageQueue,
  type Resource,
  RouteRequest,
  RouteResponse,
} from './generated/messaging.js';
import { MESSAGE_TYPE_NUMBERS } from './messages.js';

/** Each queue of a response repeats the client's endpoints. */
const ENDPOINTS_BYTES_MAX = 2048;
/** By whether a queue can be read (1) and written (2). */
const PERMISSION_NUMBERS = [1, 2, 3, 4];

export function* onQueryRoute(call: GrpcCall, bytes: Buffer): Task<void> {
  const request = decodeMessage(RouteRequest, bytes);
  const session = yield* call.logIn(request.topic);
  const topic = call.model.topics.get(session, request.topic?.name ?? '', 'describe-stream');
  const queues = Array.from({ length: Math.max(topic.readQueues, topic.writeQueues) }, (_, id) => queueOf(call, topic, id, request));
  call.write(RouteResponse, { status: OK, queues });
}

/** Every consumer gets all queues. Those of a FIFO group poll each queue by itself. */
export function* onQueryAssignment(call: GrpcCall, bytes: Buffer): Task<void> {
  const request = decodeMessage(AssignmentRequest, bytes);
  const { session, group, topic } = yield* consumedBy(call, request);
  const { isOrdered } = yield* call.model.groups.configOf(session, group);
  const ids = isOrdered ? Array.from({ length: topic.readQueues }, (_, id) => id) : [ANY_QUEUE];
  const assignments = ids.map((id) => ({ queue: { ...queueOf(call, topic, id, request), messageTypes: [] } }));
  call.write(AssignmentResponse, { status: OK, assignments });
}

/** Checks the consumer group and the topic of a request. */
export function* consumedBy(
  call: GrpcCall,
  request: Pick<AssignmentRequest, 'topic' | 'group'>,
): Task<{ readonly session: Session; readonly group: string; readonly topic: Topic }> {
  const session = yield* call.logIn(request.topic);
  const group = session.group(request.group?.name ?? '');
  return { session, group, topic: call.model.topics.get(session, request.topic?.name ?? '', 'read-stream') };
}

/** A topic for a response. Its namespace is the request's, whether or not that is a tenant. */
export function resourceOf(given: Resource | undefined, name: string): Resource {
  return { namespace: given?.namespace.slice(0, CLIENT_ID_LENGTH_MAX) ?? '', name };
}

function queueOf({ model }: GrpcCall, topic: Topic, id: number, request: RouteRequest): MessageQueue {
  const { endpoints } = request;
  if (endpoints.length > ENDPOINTS_BYTES_MAX) throw new Refusal('bad-request', 'the client has too many endpoints');
  const mayRead = id < topic.readQueues && (topic.permission & PERMISSION.read) !== 0;
  const mayWrite = id < topic.writeQueues && (topic.permission & PERMISSION.write) !== 0;
  return {
    topic: resourceOf(request.topic, topic.name),
    id,
    permission: PERMISSION_NUMBERS[(mayRead ? 1 : 0) + (mayWrite ? 2 : 0)],
    broker: { name: model.parts.settings().brokerName, endpoints },
    messageTypes: Object.entries(MESSAGE_TYPE_NUMBERS).flatMap(([type, number]) => (type === (topic.messageType ?? type) ? [number] : [])),
  };
}
