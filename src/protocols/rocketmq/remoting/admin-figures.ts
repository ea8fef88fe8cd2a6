import { DEFAULT_TENANT } from '../../../base/tenant-names.js';
import { PRODUCT_VERSION } from '../../../base/version.js';
import type { PartitionAddress } from '../../../broker/streams/partitions/ports.js';
import { type Reading, sumOfReadings, type WindowFigures } from '../model/meter.js';
import { rangeOfQueue } from '../model/reads.js';
import { quoted, Refusal } from '../model/refusal.js';
import type { Session } from '../model/session.js';
import { runTask, settleEach, type Task, wait } from '../model/task.js';
import { groupMeterOf, STORE_TIMES, type TrafficDetails, type TrafficFigures } from '../model/traffic.js';
import type { RocketMqParts } from '../ports.js';
import { ROCKETMQ_VERSION } from './codes.js';
import type { Content } from './command.js';
import { storeTimeOf } from './offsets.js';
import { jsonContent, type RemotingRequest } from './request.js';

/* The figures that RocketMQ's dashboard and Prometheus exporter read. They fail if one is missing, or has another form. */

type Table = Record<string, string | number | boolean>;

/** These describe RocketMQ's thread pools, its single commit log and its dispatcher. They have no counterpart here, and are 0. */
const WITHOUT_COUNTERPART = [
  ...['send', 'pull', 'query', 'ack'].flatMap((pool) =>
    ['Size', 'Capacity', 'HeadWaitTimeMills'].map((figure) => `${pool}ThreadPoolQueue${figure}`),
  ),
  'pageCacheLockTimeMills',
  'commitLogMinOffset',
  'commitLogMaxOffset',
  'dispatchBehindBytes',
  'dispatchMaxBuffer',
  'getMessageEntireTimeMax',
  'remainHowManyDataToFlush',
  'remainTransientStoreBufferNumbs',
  'startAcceptSendRequestTimeStamp',
];
/** The search for the oldest message ends at these limits, because the status must not wait for a remote store. */
const SEARCH_MS = 1000;
const SEARCHED_QUEUES_MAX = 1024;
const SEARCHED_AT_ONCE = 8;

export function* onBrokerStatus(request: RemotingRequest): Task<Content> {
  const { traffic, host, parts } = request.model;
  const session = yield* request.logIn();
  const table: Table = {
    ...Object.fromEntries(WITHOUT_COUNTERPART.map((name) => [name, 0])),
    brokerActive: true,
    brokerVersion: ROCKETMQ_VERSION.number,
    brokerVersionDesc: ROCKETMQ_VERSION.name,
    product: `RobustMQ ${PRODUCT_VERSION}`,
    bootTimestamp: traffic.startedAtMs,
    runtime: `[ ${Math.floor((host.clock.nowMs() - traffic.startedAtMs) / 1000)} seconds ]`,
    earliestMessageTimeStamp: yield* earliestStoreTime(request, session),
  };
  // The figures are those of all tenants together.
  if (session.tenant === DEFAULT_TENANT) Object.assign(table, trafficTableOf(yield* traffic.ofAllShards()), diskTableOf(parts));
  return jsonContent({ table: Object.fromEntries(Object.entries(table).map(([name, value]) => [name, String(value)])) });
}

/** The counts and rates of the broker, a topic, or `topic@group`. */
export function* onStatistics(request: RemotingRequest): Task<Content> {
  const name = request.fields.shortText('statsName');
  const key = request.fields.text('statsKey');
  const reading = yield* readingOf(yield* request.logIn(key.split('@', 1)[0]), name, key);
  if (reading === null) throw new Refusal('bad-request', `the statistics ${quoted(name)} of ${quoted(key)} do not exist`);
  const itemOf = (window: WindowFigures): unknown => {
    const [sum, tps] = name.endsWith('_SIZE') ? [window.bytes, window.byteRate] : [window.messages, window.messageRate];
    return { sum, tps, avgpt: sum / Math.max(1, window.requests) };
  };
  return jsonContent({ statsMinute: itemOf(reading.minute), statsHour: itemOf(reading.hour), statsDay: itemOf(reading.day) });
}

function* readingOf(session: Session, name: string, key: string): Task<Reading | null> {
  const { topics, traffic, parts } = session.model;
  if (name === 'BROKER_PUT_NUMS' || name === 'BROKER_GET_NUMS') {
    if (session.tenant !== DEFAULT_TENANT || key !== parts.settings().clusterName) return null;
    const meter = name === 'BROKER_PUT_NUMS' ? 'received' : 'sent';
    return sumOfReadings((yield* traffic.ofAllShards()).flatMap(({ details }) => details?.[meter] ?? []));
  }
  if (!/^(?:(?:TOPIC_PUT|GROUP_GET)_(?:NUMS|SIZE)|SNDBCK_PUT_NUMS)$/.test(name)) return null;
  const [topicName, groupName = ''] = key.split('@', 2);
  const topic = topics.find(session, topicName, 'describe-stream');
  if (topic === null) return null;
  if (name.startsWith('TOPIC')) return yield* traffic.read([topic.stream.topicId]);
  const group = session.group(groupName, 'describe-group');
  return yield* traffic.read([groupMeterOf(name.startsWith('GROUP') ? 'sent' : 'sent-back', topic.stream, group)]);
}

function trafficTableOf(shards: readonly TrafficFigures[]): Table {
  const details = shards.map((shard) => shard.details);
  const sum = (name: Exclude<keyof TrafficFigures, 'details'>): number => shards.reduce((total, shard) => total + shard[name], 0);
  const sumOf = (figureOf: (one: TrafficDetails) => number): number => details.reduce((total, one) => total + figureOf(one), 0);
  const [received, sent, missed] = (['received', 'sent', 'missed'] as const).map((name) => sumOfReadings(details.map((one) => one[name])));
  const transferred = ratesOf(sent, 'messageRate', sum('sentRate'));
  return {
    putTps: ratesOf(received, 'messageRate', sum('receivedRate')),
    getTransferredTps: transferred,
    getTransferedTps: transferred, // The spelling of version 4.
    getFoundTps: ratesOf(sent, 'requestRate'),
    getMissTps: ratesOf(missed, 'requestRate'),
    getTotalTps: ratesOf(sumOfReadings([sent, missed]), 'requestRate'),
    msgPutTotalTodayNow: sum('received'),
    msgGetTotalTodayNow: sum('sent'),
    msgPutTotalTodayMorning: sumOf(({ today }) => today.received),
    msgGetTotalTodayMorning: sumOf(({ today }) => today.sent),
    msgPutTotalYesterdayMorning: sumOf(({ yesterday }) => yesterday.received),
    msgGetTotalYesterdayMorning: sumOf(({ yesterday }) => yesterday.sent),
    putMessageTimesTotal: received.total.messages,
    putMessageSizeTotal: received.total.bytes,
    putMessageAverageSize: received.total.bytes / Math.max(1, received.total.messages),
    putMessageEntireTimeMax: Math.round(Math.max(0, ...details.map(({ storeMsMax }) => storeMsMax))),
    putMessageDistributeTime: STORE_TIMES.map(({ label }, at) => `[${label}]:${sumOf(({ storeTimes }) => storeTimes[at])}`).join(' '),
  };
}

/** The rates of the last 10 seconds, minute and 10 minutes. @param latest the first of them. */
function ratesOf(reading: Reading, name: 'messageRate' | 'requestRate', latest: number = reading.tenSeconds[name]): string {
  return [latest, reading.minute[name], reading.tenMinutes[name]].map((rate) => rate.toFixed(2)).join(' ');
}

function diskTableOf(parts: RocketMqParts): Table {
  const { freeBytes, totalBytes } = parts.disk() ?? { freeBytes: 0, totalBytes: 0 };
  const usedRatio = totalBytes === 0 ? -1 : (1 - freeBytes / totalBytes).toFixed(4);
  const [total, free] = [totalBytes, freeBytes].map((bytes) => `${(bytes / 2 ** 30).toFixed(2)} GiB`);
  return { commitLogDirCapacity: `Total : ${total}, Free : ${free}.`, commitLogDiskRatio: usedRatio, consumeQueueDiskRatio: usedRatio };
}

/** The time of the oldest message in the topics that the user may see. As in RocketMQ, it is -1 if there is none. */
function* earliestStoreTime(request: RemotingRequest, session: Session): Task<number> {
  const { model } = request;
  const queues: PartitionAddress[] = [];
  for (const topic of yield* model.topics.visibleTo(session))
    if (queues.length < SEARCHED_QUEUES_MAX) queues.push(...topic.queues.slice(0, SEARCHED_QUEUES_MAX - queues.length));
  const timesMs: number[] = [];
  let hasEnded = false;
  function* search(queue: PartitionAddress): Task<void> {
    if (hasEnded) return;
    const { start, end } = yield* rangeOfQueue(model, queue);
    const timeMs = start < end ? yield* storeTimeOf(request, queue, start) : 0;
    if (timeMs > 0) timesMs.push(timeMs);
  }
  yield* wait((resume) => {
    const end = (): void => {
      if (hasEnded) return;
      hasEnded = true;
      stopTimer();
      resume();
    };
    const stopTimer = model.setTimer(SEARCH_MS, end);
    runTask(settleEach(model.host, queues, search, SEARCHED_AT_ONCE), end);
  });
  return timesMs.length === 0 ? -1 : Math.min(...timesMs);
}
