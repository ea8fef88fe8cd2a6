import type { QueueLimits } from '../../../auth/ports.js';
import { askAll } from '../../../base/ask-all.js';
import { type Task, wait } from '../../../base/task.js';
import type { GroupId } from '../../../journal/ports.js';
import type { RequestKind } from '../../core/peers/ports.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import type { DurableSession } from '../sessions/durable-session.js';
import { fitsSinceLeft, limitsOf, mayExceed } from './backlog.js';
import { COUNT_WAITING, WEIGH_WAITING, type WeighedGroup } from './requests.js';

/*
  The limits of an offline session's queue are applied when its client returns (backlog.ts). Operators want to know before that, so this file
  asks the log groups the same questions, and changes nothing.
*/

const NO_LIMITS: QueueLimits = { queueMessagesMax: Number.POSITIVE_INFINITY, queueBytesMax: Number.POSITIVE_INFINITY };

/** The waiting messages that the client would not get if it returned now. */
export interface Excess {
  readonly messages: number;
  /** The limit that decides. By that of the bytes, `messages` is an estimate. */
  readonly limit: 'messages' | 'bytes';
  readonly limitValue: number;
  readonly dropsOldest: boolean;
}

/** @returns null if the session is connected, or all that waits for it fits. */
export function* forecastExcess(context: ShardContext, session: Session): Task<Excess | null> {
  const { durable } = session;
  if (durable === null || session.connection !== null || durable.isLive) return null;
  const limits = limitsOf(context, session, context.nowMs);
  const { filters, from } = positionOf(durable);
  const counted = yield* askLeaders(context, COUNT_WAITING, from, (places) => ({ filters, from: places }));
  if (!mayExceed({ messages: sumOf(counted, ([, count]) => count), bytes: sumOf(counted, ([, , bytes]) => bytes) }, limits)) return null;
  const groups = yield* weigh(context, durable, limits, durable.leftAtMs * 1000);
  if (fitsSinceLeft(groups, limits)) return null;
  const stretches = groups.flatMap((group) => group.stretches);
  const fitting = Math.floor(
    (limits.queueBytesMax * sumOf(stretches, ({ messages }) => messages)) / sumOf(stretches, ({ bytes }) => bytes),
  );
  const taken = sumOf(durable.cursors.views(), (cursor) => cursor.countFrom(cursor.next));
  const messages = sumOf(groups, ({ count }) => count) - taken - Math.min(fitting, limits.queueMessagesMax);
  const isByBytes = fitting < limits.queueMessagesMax;
  const limitValue = isByBytes ? limits.queueBytesMax : limits.queueMessagesMax;
  return messages > 0
    ? { messages, limit: isByBytes ? 'bytes' : 'messages', limitValue, dropsOldest: context.limits.queueDropsOldest }
    : null;
}

/** Whether one waiting message is among the excess of a session that has some. @param orderUs when it was published. */
export function* isInExcess(context: ShardContext, session: Session, orderUs: number): Task<boolean> {
  const { durable } = session;
  if (durable === null) return false;
  const limits = limitsOf(context, session, context.nowMs);
  if (context.limits.queueDropsOldest) return !fitsSinceLeft(yield* weigh(context, durable, limits, orderUs), limits);
  // The message stays if it fits together with all older ones.
  const groups = yield* weigh(context, durable, NO_LIMITS, orderUs + 1);
  const taken = sumOf(durable.cursors.views(), (cursor) => cursor.countFrom(cursor.next));
  const messages = sumOf(groups, ({ count, sinceLeft }) => count - sinceLeft[0]) - taken;
  const bytes = sumOf(groups, ({ stretches, sinceLeft }) => sumOf(stretches, (stretch) => stretch.bytes) - sinceLeft[1]);
  return messages > limits.queueMessagesMax || bytes > limits.queueBytesMax;
}

/** @param leftUs `sinceLeft` of the result counts from this time on. */
function weigh(context: ShardContext, durable: DurableSession, limits: QueueLimits, leftUs: number): Task<WeighedGroup[]> {
  const { filters, from } = positionOf(durable);
  const { queueMessagesMax: messagesMax, queueBytesMax: bytesMax } = limits;
  return askLeaders(context, WEIGH_WAITING, from, (places) => {
    const stretches = places.map(([group, next]) => [group, next, Number.MAX_SAFE_INTEGER] as const);
    return { session: durable.uid, filters, stretches, messagesMax, bytesMax, leftUs };
  });
}

type Place = readonly [GroupId, number];

function positionOf(durable: DurableSession): { readonly filters: ReturnType<DurableSession['positions']>; readonly from: Place[] } {
  return { filters: durable.positions(), from: durable.cursors.views().map(({ group, next }) => [group, next]) };
}

/** A lane that is down adds nothing. */
function* askLeaders<Request, Item>(
  { peers }: ShardContext,
  kind: RequestKind<Request, readonly Item[]>,
  places: readonly Place[],
  requestOf: (places: readonly Place[]) => Request,
): Task<Item[]> {
  const items: Item[] = [];
  const ask = (ofLeader: readonly Place[], settle: () => void): void =>
    void peers.ask(kind, ofLeader[0][0], requestOf(ofLeader), (answer) => {
      items.push(...(answer ?? []));
      settle();
    });
  yield* wait((resume) =>
    askAll(
      peers.byLeader(places, ([group]) => group),
      ask,
      resume,
    ),
  );
  return items;
}

function sumOf<Item>(items: readonly Item[], amountOf: (item: Item) => number): number {
  return items.reduce((sum, item) => sum + amountOf(item), 0);
}
