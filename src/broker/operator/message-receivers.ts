import { hashOfText } from '../../base/fnv.js';
import { MESSAGE_STATES, type MessageState } from '../../base/message-states.js';
import { eachInSteps, runTask, type Task, wait } from '../../base/task.js';
import { plainFilter, routingName, sessionKey, splitSessionKey } from '../../base/tenant-names.js';
import { eachRecord } from '../../journal/batch/each-record.js';
import { partitionKeyOf } from '../../journal/partition-key.js';
import type { Offset, StreamId } from '../../journal/ports.js';
import type { ShardContext } from '../topics/context.js';
import { forecastExcess, isInExcess } from '../topics/cursors/forecast.js';
import { COUNT_WAITING } from '../topics/cursors/requests.js';
import { hasOrder, orderOf, readMessage } from '../topics/messages/record.js';
import { filterToMatch } from '../topics/names/topic-syntax.js';
import { type Judgement, judgeMessage, type LocatedMessage, matchingOf } from '../topics/observe/message-state.js';
import { AWAIT_CATCH_UP } from '../topics/pushes/ports.js';
import type { ReplayLogs } from '../topics/replay/ports.js';
import { isCertain, topicOfMessage } from '../topics/replay/scan-messages.js';
import type { SessionView } from '../topics/sessions/from-rows.js';
import { expectedRightsOf } from '../topics/sessions/rights.js';
import { FirstKeys } from './first-keys.js';
import { subscriptionsOf, viewOf } from './matching-sessions.js';
import type { PlaceInOrder } from './ports.js';

/* Which sessions have acknowledged a stored message, and which still wait for it. */

/** One request looks at about this many sessions, so that it is answered in time. */
const PART_SESSIONS = 50_000;
const KEYS_STEP = 8192;
const SESSIONS_STEP = 256;
/** The time for finding out which sessions of a page will lose the message by the limits of their queues. */
const FORECAST_MS = 2000;

export interface LocateAsk {
  readonly stream: StreamId;
  readonly partition: number;
  readonly offset: Offset;
}

export interface LocatedRecord extends LocatedMessage {
  readonly qos: 0 | 1 | 2;
  /** False if sessions got a copy of it at another place, as they do of a record that a producer has put into another partition. */
  readonly isDelivered: boolean;
}

/** @returns null if there is no message at that place. @throws StoreError busy. */
function locateMessage(
  { context, replayLogs }: { readonly context: ShardContext; readonly replayLogs: Pick<ReplayLogs, 'find'> },
  { stream, partition, offset }: LocateAsk,
): LocatedRecord | null {
  const source = replayLogs.find(partitionKeyOf(stream, partition));
  if (source === null || offset < source.log.logStart || offset >= source.log.stableEnd) return null;
  const { log, tenant } = source;
  let located: LocatedRecord | null = null;
  log.read(offset, 1, (batch, sequences) => {
    if (!isCertain(log, batch)) return false;
    eachRecord(batch, () => {
      const topic = batch.offset === offset ? topicOfMessage(source, batch) : null;
      const headers = topic === null ? null : readMessage(batch, Buffer.from(topic));
      if (topic === null || headers === null) return batch.offset < offset;
      const { qos, expiresAtMs, notFor } = headers;
      const routing = routingName(tenant, topic);
      const home = context.broker.filters.versions.resolver.resolve(routing);
      const isTimedHere = hasOrder(batch) || !log.hasWholeBatches;
      const isDelivered = isTimedHere || (home?.stream === stream && home.partition === partition);
      const sequence = sequences.of(batch.offsetDelta);
      located = {
        tenant,
        topic,
        routing,
        group: log.group.id,
        sequence,
        orderUs: orderOf(batch),
        isTimedHere,
        expiresAtMs,
        notFor,
        qos,
        isDelivered,
      };
      return false;
    });
    return false;
  });
  return located;
}

export interface ReceiversAsk extends PlaceInOrder {
  readonly message: LocatedMessage;
  /** Only this client. */
  readonly clientId: string | null;
  /** Only sessions in this state are listed. All are counted. */
  readonly state: MessageState | null;
  readonly limit: number;
  /** The sessions are divided by their hashes. The first request has 0 parts, and the shard chooses their number. */
  readonly part: number;
  readonly parts: number;
}

export interface Receiver extends Judgement {
  readonly key: string;
  readonly rank: number;
  readonly clientId: string;
  readonly isConnected: boolean;
}

export interface Receivers {
  readonly rows: readonly Receiver[];
  readonly isCut: boolean;
  /** In the order of `MESSAGE_STATES`. */
  readonly counts: readonly number[];
  readonly parts: number;
}

function* findReceivers(context: ShardContext, ask: ReceiversAsk): Task<Receivers> {
  const { sessions, homes } = context;
  const { message, clientId } = ask;
  yield* awaitDeliveries(context, message);
  const parts =
    clientId !== null ? 1 : ask.parts || Math.max(1, Math.ceil((sessions.size + homes.sleeping.total.sessions) / PART_SESSIONS));
  // The keys are collected first, because a session that falls asleep or wakes meanwhile would be met twice, or not at all.
  const all = new Set<string>();
  const collect = (key: string): void => {
    if (parts === 1 || (hashOfText(key) >>> 0) % parts === ask.part) all.add(key);
  };
  if (clientId !== null) all.add(sessionKey(message.tenant, clientId));
  else for (const keys of [sessions.keys(), homes.sleeping.keys(), sessions.keys()]) yield* eachInSteps(keys, KEYS_STEP, collect);
  const first = new FirstKeys(ask.after, ask.limit, ask.afterValue);
  const found = new Map<string, Receiver>();
  const counts = MESSAGE_STATES.map(() => 0);
  yield* eachInSteps(all, SESSIONS_STEP, (key) => {
    const receiver = receiverOf(context, key, message);
    if (receiver === null) return;
    counts[MESSAGE_STATES.indexOf(receiver.state)] += 1;
    if ((ask.state ?? receiver.state) === receiver.state && first.offer(key, receiver.rank)) found.set(key, receiver);
  });
  const rows: Receiver[] = [];
  const untilMs = context.clock.monotonicMs() + FORECAST_MS;
  for (const row of first.keys.flatMap((key) => found.get(key) ?? [])) {
    const view = row.state === 'waiting' && !row.isConnected ? viewOf(context, row.key) : null;
    if (view === null) rows.push(row);
    else if (context.clock.monotonicMs() > untilMs) rows.push({ ...row, why: 'the limits of its queue were not checked' });
    else rows.push({ ...row, why: yield* checkLimits(context, view, message) });
  }
  return { rows, isCut: first.isCut, counts, parts };
}

/** @returns a sentence, or an empty one if the client would get the waiting message if it returned now. */
function* checkLimits(context: ShardContext, { session, subscriptions }: SessionView, { orderUs }: LocatedMessage): Task<string> {
  if ((yield* forecastExcess(context, session)) === null) return '';
  const rights = expectedRightsOf(context, session);
  // The log groups count withheld messages too, so the limit falls elsewhere than they say.
  if (subscriptions.some(({ filter, options }) => rights.maySubscribe(filterToMatch(plainFilter(filter)), options.qos) !== 'yes'))
    return 'its queue is over its limit, so the message may be dropped when it returns';
  return (yield* isInExcess(context, session, orderUs))
    ? 'its queue is over its limit, so the message will be dropped when it returns'
    : '';
}

/** Waits until this shard has passed the message to its sessions, and has counted what it has withheld from them. */
function* awaitDeliveries({ peers, gathering, observers }: ShardContext, { group }: LocatedMessage): Task {
  // An answer travels behind the pushes of its log group.
  yield* wait((resume) => peers.ask(COUNT_WAITING, group, { filters: [], from: [] }, () => resume()));
  yield* wait((resume) => peers.askFront(AWAIT_CATCH_UP, peers.self, [group], () => resume()));
  yield* wait((resume) => gathering.afterGathered(resume));
  yield; // The gathered runs leave first.
  observers.settleWithheld();
}

function receiverOf(context: ShardContext, key: string, message: LocatedMessage): Receiver | null {
  const { tenant, clientId } = splitSessionKey(key);
  if (tenant !== message.tenant || matchingOf({ subscriptions: subscriptionsOf(context, key) }, message.routing).length === 0) return null;
  const view = viewOf(context, key);
  const judgement = view === null ? null : judgeMessage(context, view, message);
  if (view === null || judgement === null) return null;
  const rank = MESSAGE_STATES.length - MESSAGE_STATES.indexOf(judgement.state);
  return { key, rank, clientId, isConnected: view.session.connection !== null, ...judgement };
}

function listReceivers(context: ShardContext, ask: ReceiversAsk): Promise<Receivers> {
  return new Promise((resolve) => runTask(context, findReceivers(context, ask), undefined, resolve));
}

export const RECEIVER_QUERIES = [{ name: 'message-receivers', on: 'all', isRepeatable: true, run: listReceivers }] as const;
export const LOCATE_QUERIES = [{ name: 'locate-message', on: 'lanes', isRepeatable: true, run: locateMessage }] as const;
