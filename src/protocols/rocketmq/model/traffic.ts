import type { FrontKind } from '../../../broker/core/peers/ports.js';
import type { StreamTopic } from '../../../broker/topics/streams/ports.js';
import type { RocketMqParts } from '../ports.js';
import { askEveryFront } from './fronts.js';
import { Meter, type Reading, SAMPLE_MS, sumOfReadings } from './meter.js';
import type { Task } from './task.js';

/** The meters of topics and consumer groups on one shard. Further ones count only in the broker's figures. */
const METERS_MAX = 8192;
const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;

/** RocketMQ's classes of the time that a send takes to be stored. */
export const STORE_TIMES: readonly { readonly label: string; readonly belowMs: number }[] = [
  { label: '<=0ms', belowMs: 1 },
  { label: '0~10ms', belowMs: 10 },
  { label: '10~50ms', belowMs: 50 },
  { label: '50~100ms', belowMs: 100 },
  { label: '100~200ms', belowMs: 200 },
  { label: '200~500ms', belowMs: 500 },
  { label: '500ms~1s', belowMs: 1000 },
  { label: '1~2s', belowMs: 2000 },
  { label: '2~3s', belowMs: 3000 },
  { label: '3~4s', belowMs: 4000 },
  { label: '4~5s', belowMs: 5000 },
  { label: '5~10s', belowMs: 10_000 },
  { label: '10s~', belowMs: Number.POSITIVE_INFINITY },
];

interface Totals {
  /** Messages since the start of the shard. */
  readonly received: number;
  readonly sent: number;
}

export interface TrafficDetails {
  readonly received: Reading;
  readonly sent: Reading;
  /** Reads of consumers that found no message. */
  readonly missed: Reading;
  /** The totals at the last two midnights in UTC. */
  readonly today: Totals;
  readonly yesterday: Totals;
  /** The sends of the last complete minute, by `STORE_TIMES`. */
  readonly storeTimes: readonly number[];
  readonly storeMsMax: number;
}

/** The figures of one shard. They cross between nodes. */
export interface TrafficFigures extends Totals {
  readonly receivedRate: number;
  readonly sentRate: number;
  readonly details: TrafficDetails;
}

const FIGURES: FrontKind<null, TrafficFigures> = { name: 'rocketmq-traffic' };
const READ_METERS: FrontKind<readonly string[], Reading> = { name: 'rocketmq-meters' };

/** Names the meter of a consumer group in a topic. The meter of a topic's sends is named by the topic's id. */
export function groupMeterOf(kind: 'sent' | 'sent-back', { topicId }: StreamTopic, group: string): string {
  return `${kind} ${topicId} ${group}`;
}

/** Counts the messages of RocketMQ's clients on one shard, for mqadmin, RocketMQ's dashboard and its exporter. */
export class Traffic {
  readonly startedAtMs: number;
  readonly received: Meter;
  readonly sent: Meter;
  readonly missed: Meter;
  readonly #parts: RocketMqParts;
  readonly #meters = new Map<string, Meter>();
  readonly #storeTimes: number[] = STORE_TIMES.map(() => 0);
  #lastStoreTimes: readonly number[] = [...this.#storeTimes];
  #storeMsMax = 0;
  #today: Totals = { received: 0, sent: 0 };
  #yesterday: Totals = this.#today;
  #day: number;
  #sampledAtMs: number;
  #sampleCount = 0;

  constructor(parts: RocketMqParts) {
    const { clock } = parts.host;
    this.#parts = parts;
    this.startedAtMs = clock.nowMs();
    this.#day = Math.floor(this.startedAtMs / DAY_MS);
    this.#sampledAtMs = clock.monotonicMs();
    this.received = new Meter(this.#sampledAtMs);
    this.sent = new Meter(this.#sampledAtMs);
    this.missed = new Meter(this.#sampledAtMs);
    parts.peers.serveFront(FIGURES, (_, answer) => answer(this.#figuresAt(clock.monotonicMs())));
    parts.peers.serveFront(READ_METERS, (names, answer) =>
      answer(sumOfReadings(names.flatMap((name) => this.#meters.get(name)?.read(clock.monotonicMs()) ?? []))),
    );
  }

  count(meterName: string, messages: number, bytes: number): void {
    let meter = this.#meters.get(meterName);
    if (meter === undefined) {
      if (this.#meters.size >= METERS_MAX) return;
      meter = new Meter(this.#sampledAtMs);
      this.#meters.set(meterName, meter);
    }
    meter.add(messages, bytes);
  }

  countStoreTime(elapsedMs: number): void {
    let at = 0;
    while (elapsedMs >= STORE_TIMES[at].belowMs) at += 1;
    this.#storeTimes[at] += 1;
    if (elapsedMs > this.#storeMsMax) this.#storeMsMax = elapsedMs;
  }

  *ofAllShards(): Task<TrafficFigures[]> {
    return (yield* askEveryFront(this.#parts, FIGURES, null)).map(([, figures]) => figures);
  }

  /** Adds up these meters of all shards. */
  *read(meterNames: readonly string[]): Task<Reading> {
    const answers = yield* askEveryFront(this.#parts, READ_METERS, meterNames);
    return sumOfReadings(answers.map(([, reading]) => reading));
  }

  onTick(): void {
    const { clock } = this.#parts.host;
    const nowMs = clock.monotonicMs();
    if (nowMs < this.#sampledAtMs + SAMPLE_MS) return;
    this.#sampledAtMs = nowMs;
    this.#sampleCount += 1;
    for (const meter of [this.received, this.sent, this.missed]) meter.sample(nowMs);
    for (const [name, meter] of this.#meters) {
      meter.sample(nowMs);
      if (meter.isIdle) this.#meters.delete(name);
    }
    if (this.#sampleCount % (MINUTE_MS / SAMPLE_MS) === 0) {
      this.#lastStoreTimes = [...this.#storeTimes];
      this.#storeTimes.fill(0);
    }
    const day = Math.floor(clock.nowMs() / DAY_MS);
    if (day === this.#day) return;
    this.#day = day;
    this.#yesterday = this.#today;
    this.#today = { received: this.received.messages, sent: this.sent.messages };
  }

  #figuresAt(nowMs: number): TrafficFigures {
    const received = this.received.read(nowMs);
    const sent = this.sent.read(nowMs);
    return {
      received: received.total.messages,
      sent: sent.total.messages,
      receivedRate: received.tenSeconds.messageRate,
      sentRate: sent.tenSeconds.messageRate,
      details: {
        received,
        sent,
        missed: this.missed.read(nowMs),
        today: this.#today,
        yesterday: this.#yesterday,
        storeTimes: this.#lastStoreTimes,
        storeMsMax: this.#storeMsMax,
      },
    };
  }
}
