import { isBusy } from '../../../storage/ports.js';
import { DROP } from '../../../telemetry/metrics/drops.js';
import { COUNT } from '../../../telemetry/metrics/slots.js';
import type { ShardContext } from '../context.js';
import { delayedBytesOf } from '../messages/append-record.js';
import { messageOf } from '../messages/record.js';
import { type GroupPublish, publishInGroup } from '../publish/publish-in-group.js';
import type { DueMessages } from './ports.js';

/*
  Due messages are published as if they came now, one batch of each log group after another. One entry has the note that the batch was
  published, its records, and the outbox messages for other groups. So each message is published once, whatever happens.
*/

const MESSAGES_MAX = 256;
const BYTES_MAX = 1024 * 1024;
/** Reading may take that long, and goes on in the next turn. */
const READ_MS_MAX = 10;

/** On every tick, and as soon as a start allows it, so that what became due meanwhile waits for the first client. */
export function publishDue(context: ShardContext): void {
  if (!context.broker.knowsLiveInterest) return; // Who waits for the messages may not be known yet.
  if (!context.broker.filters.versions.hasActive) return; // Every message would have to wait in the outbox.
  for (const group of context.delayed.groups()) publishDueOf(context, group);
}

/** Calls back when the messages that are being published now have reached the logs of their topics. */
export function whenDuePublished({ delayed, leadership, outbox }: ShardContext, done: () => void): void {
  const logs = [...delayed.groups()].filter(({ isUnderWay }) => isUnderWay).map(({ log }) => log);
  const awaitNext = (): void => {
    const log = logs.pop();
    if (log === undefined) done();
    else leadership.whenCommitted(log, () => outbox.whenSettled(log, awaitNext), awaitNext);
  };
  awaitNext();
}

function publishDueOf(context: ShardContext, group: DueMessages): void {
  if (context.journal.state !== 'writable' || !group.hasDue(context.nowMs) || !context.outbox.hasRoom(group.log)) return;
  const due = takeDue(context, group);
  if (!group.isUnderWay) return;
  for (const message of due) publishInGroup(context, group.log, message);
  group.pass(() => {
    context.counts[COUNT.delayedPublished] += due.length;
    publishDueOf(context, group);
  });
}

function takeDue(context: ShardContext, group: DueMessages): GroupPublish[] {
  const { counts, nowMs } = context;
  const startedMs = context.clock.monotonicMs();
  const due: GroupPublish[] = [];
  let bytes = 0;
  try {
    group.take(nowMs, (dueMs, batch) => {
      const message = batch === null ? null : messageOf(batch, nowMs);
      if (batch !== null && message !== null)
        context.gate.held.remove(group.log, message.tenantNumber || message.tenant, delayedBytesOf(batch));
      if (message === null)
        context.log.error('delayed.lost', 'a delayed message could not be read and was skipped', { group: group.log.id, dueMs });
      else if (message.expiresAtMs > 0 && message.expiresAtMs <= nowMs) counts[DROP.expired] += 1;
      else {
        const { tenant, tenantNumber, frame, origin } = message;
        due.push([tenant, frame, null, origin && new Uint8Array(origin), tenantNumber]);
        bytes += message.frame.length;
      }
      return due.length < MESSAGES_MAX && bytes < BYTES_MAX && context.clock.monotonicMs() - startedMs < READ_MS_MAX;
    });
  } catch (error) {
    if (!isBusy(error)) throw error; // What was taken goes its way; the rest is read later.
  }
  return due;
}
