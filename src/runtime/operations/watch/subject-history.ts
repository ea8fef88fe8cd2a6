import { HISTORY_SECONDS_MAX, type SeriesAnswer } from '../../../admin/questions/history.js';
import type { Clock } from '../../../base/clock.js';
import { BrokerError } from '../../../base/errors.js';
import { RateHistory } from './rate-history.js';

/*
  History of single clients, streams or consumer groups. Nothing is counted for it on the message path: the main thread asks the shards for
  figures that they have anyway, and only in the 24 hours after an operator looked at a chart.
*/

export const SAMPLE_SECONDS = 5;
/** Subjects that operators asked for. One more replaces the one that was asked for longest ago. */
export const WATCHED_MAX = 16;
/** Subjects with a history, at 9 kB for each series. One more replaces the unwatched one that was sampled longest ago. */
export const KEPT_MAX = 64;
const WANTED_MS = HISTORY_SECONDS_MAX * 1000;

export interface Subject {
  readonly tenant: string;
  readonly name: string;
}

export interface SubjectSample extends Subject {
  /** Null or missing: unknown. */
  readonly values: Readonly<Record<string, number | null>>;
}

export interface Sampler {
  /** Series that are kept as they are sampled. */
  readonly gauges: readonly string[];
  /** Series that are sampled as running totals, and kept as rates per second. */
  readonly counters: readonly string[];
  /** Returns the watched subjects that exist, and may add others of interest, the most important first. */
  sample(watched: readonly Subject[]): Promise<readonly SubjectSample[]>;
}

interface Kept {
  readonly history: RateHistory;
  values: SubjectSample['values'];
  sampledMs: number;
}

/** The subjects of one kind. On the main thread; `tick` is called every 100 ms or so. */
export class SubjectHistory {
  readonly #sampler: Sampler;
  readonly #clock: Clock;
  /** Both maps are in the order of last use. */
  readonly #watched = new Map<string, Subject & { readonly untilMs: number }>();
  readonly #kept = new Map<string, Kept>();
  #wantedUntilMs = 0;
  #startedStep = -1;
  #sampledSecond = -1;
  #sampling: Promise<void> | null = null;
  /** A bug in the sampler must not end the main thread. The next request fails with it instead, which logs it. */
  #fault: unknown = null;

  constructor(sampler: Sampler, clock: Clock) {
    this.#sampler = sampler;
    this.#clock = clock;
  }

  /** Starts or prolongs sampling. */
  want(): void {
    this.#wantedUntilMs = this.#clock.monotonicMs() + WANTED_MS;
  }

  /** Also makes the subject a watched one. */
  read(subject: Subject, seconds: number): SeriesAnswer {
    const fault = this.#fault;
    this.#fault = null;
    if (fault !== null) throw fault;
    this.want();
    const key = keyOf(subject);
    this.#watched.delete(key);
    this.#watched.set(key, { tenant: subject.tenant, name: subject.name, untilMs: this.#wantedUntilMs });
    for (const oldest of this.#watched.keys()) if (this.#watched.size > WATCHED_MAX) this.#watched.delete(oldest);
    const nowMs = this.#clock.monotonicMs();
    // The period ends with the latest sample, unless sampling has stalled.
    const lastSecond = Math.max(this.#sampledSecond, Math.floor(nowMs / 1000) - 2 * SAMPLE_SECONDS);
    return (this.#kept.get(key)?.history ?? this.#newHistory()).read(seconds, this.#clock.nowMs() - nowMs, { lastSecond });
  }

  /** Returns the sampling that is in progress, if any. */
  tick(): Promise<void> | null {
    const nowMs = this.#clock.monotonicMs();
    const step = Math.floor(nowMs / 1000 / SAMPLE_SECONDS);
    if (step === this.#startedStep || this.#sampling !== null) return this.#sampling;
    for (const [key, { untilMs }] of this.#watched) if (untilMs <= nowMs) this.#watched.delete(key);
    if (nowMs >= this.#wantedUntilMs) {
      this.#kept.clear();
      return null;
    }
    this.#startedStep = step;
    this.#sampling = this.#sample(step * SAMPLE_SECONDS).finally(() => {
      this.#sampling = null;
    });
    return this.#sampling;
  }

  async #sample(second: number): Promise<void> {
    try {
      const samples = await this.#sampler.sample([...this.#watched.values()].map(({ tenant, name }) => ({ tenant, name })));
      const seen = new Set<string>();
      let unwatched = 0;
      for (const sample of samples) {
        const key = keyOf(sample);
        if (seen.has(key)) continue;
        seen.add(key);
        if (!this.#watched.has(key)) unwatched += 1;
        if (this.#watched.has(key) || unwatched <= KEPT_MAX - WATCHED_MAX) this.#note(key, second, sample.values);
      }
      for (const key of this.#kept.keys()) if (this.#kept.size > KEPT_MAX && !this.#watched.has(key)) this.#kept.delete(key);
      this.#sampledSecond = second;
    } catch (error) {
      if (!(error instanceof BrokerError)) this.#fault = error; // A shard that does not answer only leaves a gap in the chart.
    }
  }

  #note(key: string, second: number, values: SubjectSample['values']): void {
    const nowMs = this.#clock.monotonicMs();
    const kept = this.#kept.get(key) ?? { history: this.#newHistory(), values: {}, sampledMs: nowMs };
    const rates = this.#sampler.counters.map((name) => {
      const growth = (values[name] ?? Number.NaN) - (kept.values[name] ?? Number.NaN);
      // A total that shrank belongs to a new subject with the same name.
      return [name, growth >= 0 && nowMs > kept.sampledMs ? (growth * 1000) / (nowMs - kept.sampledMs) : null] as const;
    });
    kept.history.note(second, { ...values, ...Object.fromEntries(rates) });
    kept.values = values;
    kept.sampledMs = nowMs;
    this.#kept.delete(key);
    this.#kept.set(key, kept);
  }

  #newHistory(): RateHistory {
    return new RateHistory([...this.#sampler.gauges, ...this.#sampler.counters], SAMPLE_SECONDS);
  }
}

function keyOf({ tenant, name }: Subject): string {
  return JSON.stringify([tenant, name]);
}
