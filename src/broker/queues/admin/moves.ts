import { NEVER } from '../../../journal/cursor/cursor-options.js';
import type { GroupLog } from '../../../journal/ports.js';
import { mayAppend } from '../../core/outbox/may-append.js';
import type { OutboxKind } from '../../core/outbox/ports.js';
import type { RequestKind } from '../../core/peers/ports.js';
import type { ShardCore } from '../../core/shard-core.js';
import { isTurnSpent } from '../../core/turn-budget.js';
import type { GroupQueues } from '../group-queues.js';
import type { QueueMessage, QueueName } from '../ports.js';
import type { Queue } from '../queue.js';
import { sizeOf } from '../records.js';
import { groupOfQueue } from '../requests.js';
import { fits, type Room } from '../target-rooms.js';
import type { MessageReader, Move, MoveEnd } from './ports.js';

/* The leaders' side of a move. A message enters the outbox in the entry that settles it in its source, so it arrives exactly once. */

const BATCH_MESSAGES_MAX = 1024;
const BATCH_BYTES_MAX = 4 * 2 ** 20;

export interface MoveBatch extends Move {
  /** A target that is not listed counts as full. */
  readonly rooms: readonly (readonly [target: QueueName, room: Room])[];
}

export interface MovedBatch {
  readonly moved: number;
  readonly end: MoveEnd;
}

export const MOVE: RequestKind<MoveBatch, MovedBatch> = { name: 'queue-move', whenLeadEnds: 'unknown', failsWhenDown: true };

/** The shape is part of the data format. */
interface MovedMessage {
  readonly queue: QueueName;
  readonly message: QueueMessage;
  /** The message returns to this queue if its target has been deleted meanwhile. Null: it is returning. */
  readonly source: QueueName | null;
}

const MOVED: OutboxKind<MovedMessage> = { name: 'queue-moved' };

export function serveMoves(context: ShardCore, groupOf: (log: GroupLog) => GroupQueues, reader: () => MessageReader): void {
  const { peers, outbox, journal } = context;

  peers.serve(MOVE, (batch, call) => {
    const { log } = call;
    const group = groupOf(log);
    const queue = group.find(batch.queue);
    if (journal.state !== 'writable') return call.answer({ moved: 0, end: { why: 'disk-full' } });
    const answer: MovedBatch =
      queue === undefined ? { moved: 0, end: { why: 'no-queue' } } : sendBatch(context, log, queue, batch, reader());
    if (queue !== undefined) group.step(queue);
    // The answer waits for the targets, so that their next description counts these messages.
    group.commits.whenDurable(() => outbox.whenSettled(log, () => call.answer(answer)));
  });

  outbox.handle(MOVED, ({ queue: name, message, source }, log) => {
    const group = groupOf(log);
    const queue = group.find(name);
    if (!mayAppend(journal, true)) return false;
    if (queue !== undefined) {
      if (queue.append(message, false) === 'no-room') return false;
      group.onAppended(queue);
    } else if (source !== null) outbox.send(log, groupOfQueue(journal, source), MOVED, { queue: source, message, source: null });
    return true;
  });
}

function sendBatch(context: ShardCore, log: GroupLog, queue: Queue, batch: MoveBatch, reader: MessageReader): MovedBatch {
  const { outbox, journal, nowMs } = context;
  const rooms = new Map(batch.rooms);
  let moved = 0;
  let bytes = 0;
  const ending = (end: MoveEnd): MovedBatch => ({ moved, end });
  for (const level of queue.levels)
    for (let offset = level.cursor.oldestReady(); offset >= 0 && moved < batch.count; offset = level.cursor.oldestReady()) {
      const isSpent = moved >= BATCH_MESSAGES_MAX || bytes >= BATCH_BYTES_MAX || (moved > 0 && isTurnSpent(context));
      if (isSpent || !outbox.hasRoom(log)) return ending({ why: 'time' });
      const record = level.page.at(offset);
      if (record === 'gone') level.removeReady(offset, record);
      // The step that follows the batch removes an expired message.
      if (typeof record === 'string' || (record.expiresAtMs !== NEVER && record.expiresAtMs <= nowMs)) return ending({ why: 'time' });
      const routed = reader.routeMove(batch, record, level.notes.of(offset));
      if (routed === null) return ending({ why: 'time' });
      if (typeof routed === 'string') return ending({ why: 'no-route', text: routed });
      const { queue: target, message } = routed;
      const room = rooms.get(target);
      const group = groupOfQueue(journal, target);
      if (outbox.isStalled(log, group)) return ending({ why: 'target-unavailable', target });
      if (room === undefined || !fits(room, message.value.length)) return ending({ why: 'target-full', target });
      room.messages -= 1;
      room.bytes -= message.value.length;
      outbox.send(log, group, MOVED, { queue: target, message, source: queue.name });
      level.removeReady(offset, record);
      moved += 1;
      bytes += sizeOf(record);
    }
  return ending({ why: 'done' });
}
