import { assert } from '../../base/assert.js';
import { topicBytesOf } from '../../wire/frame/frame.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { isDirect } from '../direct/ports.js';
import { decodeNote } from '../intake/run-note.js';
import type { LogTarget, ShardId } from '../model.js';
import type { AppendRequest, Route } from '../ports.js';
import { stage } from '../publish/answer-run.js';
import { APPENDED } from '../publish/appended.js';
import { appendRun } from '../publish/log-publish.js';
import { finish } from '../publish/settle.js';
import { routeOf } from '../publish/spread.js';

/** A run of another shard's client for a log of ours. */
export function onAppend(context: ShardContext, from: ShardId, request: AppendRequest): void {
  const run = context.run;
  const length = request.length - request.noteLength;
  run.set(request.space, request.bytes, request.offset, length, request.count, request.version);
  const topic = context.transport.internTopic(topicBytesOf(request.bytes, request.offset));
  assert(topic >= 0, 'shards agree on what a topic is');
  const tenant = context.tenants.ofNumber(request.tenant);
  const route = tenant === null ? null : routeOf(context, tenant, topic);
  const target = targetOf(context, route, request);
  const pending = context.pending.take();
  stage(context, pending, request.offset, length, request.count, isDirect(target));
  pending.topic = topic;
  pending.generation = context.transport.topicGenerations[topic];
  pending.tenant = tenant;
  pending.target = target;
  pending.from = from;
  pending.ticket = request.ticket;
  pending.publisher = request.publisher;
  pending.publisherHash = request.publisherHash;
  pending.sessionUid = request.session;
  pending.own = request.own;
  pending.isForOwn = request.isForOwn;
  pending.orderUs = request.orderUs;
  pending.waits = 1;
  if (request.noteLength > 0) pending.note = decodeNote(request.bytes.subarray(request.offset + length, request.offset + request.length));
  if (target === null) {
    pending.users += 1;
    finish(context, pending, route === null ? APPENDED.failed : APPENDED.returned);
  } else appendRun(context, pending, target, request.version === 5 && request.count === 1);
}

/** The partition that the publisher's shard chose, which may not have heard of the latest change of streams. Null if its stream has been deleted. */
function targetOf({ broker }: ShardContext, route: Route<Session> | null, { stream, partition }: AppendRequest): LogTarget | null {
  if (route === null) return null;
  const { log } = route;
  return log?.stream === stream && log.partition === partition ? log : broker.filters.versions.lateLog(route.routing, stream, partition);
}
