import { assert } from '../../base/assert.js';
import type { GroupId, GroupLog } from '../../journal/ports.js';
import { AMQP_DROP } from '../../telemetry/metrics/drops.js';
import { mayAppend } from '../core/outbox/may-append.js';
import type { Call } from '../core/peers/ports.js';
import type { ShardCore } from '../core/shard-core.js';
import type { Attached } from './group-consumers.js';
import { GroupQueues } from './group-queues.js';
import { type DeadLetterRouter, MESSAGE_BYTES_MAX, type PublishOutcome, type QueueMessage } from './ports.js';
import type { Queue } from './queue.js';
import { sizeOf } from './records.js';
import { ATTACH, COMMAND, type Command, type CommandAnswer, DEAD_LETTER, DECLARE, DELETE, DESCRIBE, ORDER, PURGE } from './requests.js';

/** Restores the queues of the groups that this shard leads, and serves the requests about them. */
export function serveQueues(context: ShardCore, routeDeadLetter: DeadLetterRouter): ReadonlyMap<GroupId, GroupQueues> {
  const { peers, outbox, journal } = context;
  const groups = context.leadership.add((log) => new GroupQueues(context, log, routeDeadLetter), 'on-disk');
  const groupOf = ({ id }: GroupLog): GroupQueues => {
    const group = groups.get(id);
    assert(group !== undefined, 'queues live in groups on the disk');
    return group;
  };
  const answerDurably = <Answer>(call: Call<Answer>, answer: Answer): void =>
    groupOf(call.log).commits.whenDurable(() => call.answer(answer));
  const answerCurrent = <Answer>(call: Call<Answer>, answer: Answer): void =>
    groupOf(call.log).commits.whenCurrent(() => call.answer(answer));

  peers.serve(DECLARE, ({ queue: name, options }, call) => {
    const group = groupOf(call.log);
    const queue = group.find(name) ?? (group.hasRoom ? group.create(name, options) : null);
    if (queue !== null) {
      queue.usedAtMs = context.nowMs;
      group.step(queue);
    }
    answerDurably(call, queue?.state ?? 'no-room');
  });

  peers.serve(DESCRIBE, ({ queue: name, isUse }, call) => {
    const group = groupOf(call.log);
    const used = isUse ? group.find(name) : undefined;
    if (used !== undefined) used.usedAtMs = context.nowMs;
    // The wait comes first, so that the answer shows what earlier publishes have caused.
    group.commits.whenCurrent(() => {
      const queue = group.find(name);
      if (queue !== undefined && queue.nextStepMs <= context.nowMs) group.step(queue);
      call.answer(queue?.state ?? 'no-queue');
    });
  });

  peers.serve(PURGE, ({ queue: name }, call) => {
    const group = groupOf(call.log);
    const queue = group.find(name);
    const removed = queue?.purge();
    if (queue !== undefined) group.step(queue);
    answerDurably(call, removed ?? 'no-queue');
  });

  peers.serve(DELETE, ({ queue: name, ifUnused, ifEmpty }, call) => {
    const group = groupOf(call.log);
    const queue = group.find(name);
    if (queue === undefined) return answerDurably(call, 'no-queue');
    const { ready, consumers } = queue.state;
    if (ifEmpty && ready + queue.waitingLetters > 0) return answerCurrent(call, 'not-empty');
    if (ifUnused && consumers > 0) return answerCurrent(call, 'in-use');
    group.delete(queue);
    answerDurably(call, ready);
  });

  peers.serve(ATTACH, (request, call) => {
    const group = groupOf(call.log);
    const queue = group.find(request.queue);
    if (queue === undefined) return answerCurrent(call, 'no-queue');
    const onAttached = (): void => call.answer('attached');
    if (request.resumes === undefined) {
      if (!queue.attachments.admits(request.options)) return answerCurrent(call, 'in-use');
      group.consumers.attach(queue, call.from, request, onAttached);
      group.maybeMarkAhead(queue);
    } else if (!group.consumers.resume(queue, call.from, request, request.resumes, onAttached)) return answerCurrent(call, 'detached');
    group.step(queue);
  });

  peers.serve(COMMAND, ({ attachment, command }, call) => {
    const group = groupOf(call.log);
    const attached = group.consumers.attachedAs(call.from, attachment);
    // The answer waits, so that it cannot overtake the notice of why the attachment has ended.
    if (attached === undefined) return answerCurrent(call, 'detached');
    obey(group, attached, command, call);
    group.step(attached.queue);
  });

  outbox.handle(ORDER, (order, log) => {
    const group = groupOf(log);
    const queue = group.find(order.queue);
    if (queue === undefined) {
      if (order.kind === 'put') group.step(group.create(order.queue, order.options));
    } else if (order.kind === 'delete') group.delete(queue, false);
    else group.configure(queue, order.options);
    return true;
  });

  outbox.handle(DEAD_LETTER, ({ queue: name, message, isGuaranteed }, log) => {
    const group = groupOf(log);
    const queue = group.find(name);
    if (queue === undefined) return true;
    if (!mayAppend(journal, true)) return false;
    // A message for many queues often dies in all of them, and one dead letter can go to many queues.
    const outcome = queue.append({ ...message, isShared: true }, !isGuaranteed);
    if (outcome === 'no-room') return false;
    if (outcome === 'refused') context.counts[AMQP_DROP.queueLimit] += 1;
    group.onAppended(queue);
    return true;
  });

  peers.onFrontLost((front) => {
    for (const group of groups.values()) group.consumers.onFrontLost(front);
  });
  return groups;
}

export function publishIn(context: ShardCore, group: GroupQueues, name: string, messages: readonly QueueMessage[]): PublishOutcome[] {
  const queue = group.find(name);
  const outcomes = messages.map((message) => publish(context, queue, message));
  if (queue !== undefined) group.onAppended(queue);
  return outcomes;
}

function publish({ journal }: ShardCore, queue: Queue | undefined, message: QueueMessage): PublishOutcome {
  if (queue === undefined) return 'no-queue';
  if (sizeOf(message) > MESSAGE_BYTES_MAX) return 'too-large';
  return journal.state === 'writable' ? queue.append(message, true) : 'no-room';
}

function obey(group: GroupQueues, attached: Attached, command: Command, call: Call<CommandAnswer>): void {
  const { queue, attachment } = attached;
  const { front, number } = attachment;
  const { commits, consumers } = group;
  switch (command.kind) {
    case 'grant':
      queue.attachments.grant(attachment, command.messages);
      return;
    case 'drain':
      // The wait lets the messages count that were published before.
      commits.whenCurrent(() => {
        if (consumers.attachedAs(front, number) === undefined) return call.answer('detached');
        attachment.drains.push((credit) => commits.tell(attachment, () => call.answer(credit)));
        queue.draining.add(attachment);
        queue.usedAtMs = group.nowMs;
        group.step(queue);
      });
      return;
    case 'settle': {
      const wereAllHeld = queue.settle(attachment, command.tags, command.settlement);
      queue.attachments.grant(attachment, command.credit);
      if (call.isOpen) commits.whenDurable(() => call.answer(wereAllHeld ? 'done' : 'stale'));
      return;
    }
    case 'cancel':
      consumers.cancel(attached);
      commits.whenCurrent(() => call.answer('done'));
      return;
    case 'stop':
      attachment.credit = 0;
      queue.attachments.update(attachment);
      return;
    case 'close':
      consumers.detach(attached, command.isFailure);
      if (call.isOpen) commits.whenDurable(() => call.answer('done'));
  }
}
