import type { LogTarget } from '../../core/model.js';
import type { TopicConnection } from '../clients/topic-connection.js';
import type { ShardContext } from '../context.js';
import { isDirect } from '../direct/ports.js';
import { pause, resume } from '../flow/throttle.js';

/*
  QoS 0 that no stream stores is delivered at once, and would overtake the connection's messages that wait for their commit. So while the
  connection has unanswered runs in a log group, such a run passes through that group: it takes the way of an append, and is delivered
  behind the group's waiting runs without getting a record. On a single node it also passes while they are in other groups, to get its
  place among them (connection-order.ts).
*/

/**
 * After so many bytes the connection is not read until its passing runs are answered. That bounds them, and brings a flood back to the
 * direct way, which it would otherwise never find free.
 */
const PASSING_BYTES_MAX = 256 * 1024;

/** Whether a run that is delivered at once could overtake an earlier one of the connection. It may say so needlessly. */
export function mayOvertake({ unacknowledged: line }: TopicConnection, target: LogTarget): boolean {
  if (line.ordered > 0 && !isDirect(target)) return true;
  return line.length + line.passing > 0 && (line.groups & (1 << target.group)) !== 0;
}

/** Notes a run of the connection that goes to a log group, before it joins the line. Shifts take the group's number modulo 32. */
export function noteGroup({ unacknowledged: line }: TopicConnection, { group }: LogTarget): void {
  line.groups = (line.length + line.passing > 0 ? line.groups : 0) | (1 << group);
}

export function beginPassing(context: ShardContext, connection: TopicConnection, length: number): void {
  const line = connection.unacknowledged;
  line.passing += 1;
  if (line.passingBytes >= PASSING_BYTES_MAX) return;
  line.passingBytes += length;
  if (line.passingBytes >= PASSING_BYTES_MAX) pause(context, connection);
}

export function endPassing(context: ShardContext, connection: TopicConnection): void {
  const line = connection.unacknowledged;
  line.passing -= 1;
  if (line.passing > 0) return;
  if (line.passingBytes >= PASSING_BYTES_MAX) resume(context, connection);
  line.passingBytes = 0;
}
