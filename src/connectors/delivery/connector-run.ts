import { setTimeout as sleep } from 'node:timers/promises';
import type { ConnectorOwner, ReadPlace } from '../../broker/queues/connectors/ports.js';
import type { ConnectorPlan, ConnectorReport, ConnectorState, TimedSentence } from '../control/ports.js';
import { Unavailable } from '../ports.js';
import { deadLetterCursor, followDeadLetters } from './cursors.js';
import { isOutage, redactorOf, textOfFault, within } from './faults.js';
import { type Cursor, placeOfCursor } from './log-reader.js';
import type { ConnectorSite } from './ports.js';
import { Progress, parseState } from './progress.js';
import { typeNameOf } from './targets.js';

const RETRY_MS_MIN = 100;
const RETRY_MS_MAX = 5000;
const RETRY_AFTER_MS_MAX = 300_000;
const SURVEY_MS = 500;
const HOLD_MS = 3000;
/** The time that a stop leaves for the write that is under way. */
const STOP_MS = 3000;

export function ownerOfPlan({ revision }: ConnectorSite, { tenant, definition }: ConnectorPlan): ConnectorOwner {
  return { id: definition.id, tenant, revision };
}

/** The life of one connector on this thread. It has no code for recovery: after any error it begins again from what is stored. */
export abstract class ConnectorRun {
  readonly plan: ConnectorPlan;
  protected readonly site: ConnectorSite;
  protected readonly owner: ConnectorOwner;
  protected readonly redact: (text: string) => string;
  /** Null until the first attempt has stored its start. */
  protected progress: Progress | null = null;
  protected lag: Pick<ConnectorReport, 'lag' | 'lagMs' | 'partitions' | 'selectionDigest'> = { lag: 0, lagMs: 0, partitions: [] };
  readonly #stopping = new AbortController();
  readonly #abandoning = new AbortController();
  readonly #type: string;
  #ended: Promise<void> = Promise.resolve();
  #state: ConnectorState = 'starting';
  #sinceMs = Date.now();
  #lastError: TimedSentence | null = null;
  #before: ConnectorReport | null = null;
  #failures = 0;
  #deadLettersWaiting = 0;
  #heldAtMs = Number.NEGATIVE_INFINITY;

  constructor(site: ConnectorSite, plan: ConnectorPlan) {
    this.site = site;
    this.plan = plan;
    this.owner = ownerOfPlan(site, plan);
    this.redact = redactorOf(plan);
    this.#type = typeNameOf(plan);
  }

  /** Works until it fails, is stopped, or has to begin again. It calls `begin` first. */
  protected abstract attempt(progress: Progress): Promise<void>;

  /** Measures the lag, whatever an attempt is doing. */
  protected abstract survey(progress: Progress): Promise<void>;

  /** The first records that it still has to read, by its stored offsets. */
  protected abstract unreadPlaces(progress: Progress): ReadPlace[];

  /** No new work should begin. */
  protected get stopping(): AbortSignal {
    return this.#stopping.signal;
  }

  /** Work that is under way is given up. */
  protected get abandoning(): AbortSignal {
    return this.#abandoning.signal;
  }

  protected get state(): ConnectorState {
    return this.#state;
  }

  get report(): ConnectorReport {
    const health = { state: this.#state, sinceMs: this.#sinceMs, lastError: this.#lastError };
    if (this.progress === null && this.#before !== null) return { ...this.#before, ...health };
    const { tenant, name, kind, definition } = this.plan;
    const { counts, lastGap, withoutReading } = this.progress?.state ?? parseState(null);
    return {
      ...{ tenant, name, kind, id: definition.id, type: this.#type, epoch: this.progress?.epoch ?? 0, counts, lastGap, ...this.lag },
      ...health,
      ...(withoutReading && { withoutReading }),
      deadLettersWaiting: this.#deadLettersWaiting,
    };
  }

  /** @param before the last report of the run that this one replaces. Its figures stand until there are new ones. */
  start(before: ConnectorReport | null): void {
    this.#before = before;
    this.#ended = this.#repeatAttempts();
    void this.#repeatSurveys();
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    await within(this.#ended, STOP_MS).catch(() => {}); // Its successor repeats what was under way.
    this.#abandoning.abort();
  }

  /** Stores the start of an attempt, and measures it. */
  protected async begin(progress: Progress): Promise<void> {
    await followDeadLetters(this.site, this.plan, progress);
    await progress.save();
    this.#heldAtMs = Number.NEGATIVE_INFINITY;
    await this.#surveyAll(progress);
    this.progress = progress;
  }

  /** The connector works as it should. */
  protected noteState(state: 'running' | 'paused' | 'finished'): void {
    const { tenant, name } = this.plan;
    if (this.#failures > 0) this.site.log.info('connector.recovered', 'a connector works again', { tenant, connector: name });
    this.#failures = 0;
    this.#enter(state);
  }

  /** Resolves early if the connector is stopped. */
  protected async pause(milliseconds: number): Promise<void> {
    await sleep(milliseconds, undefined, { signal: this.stopping }).catch(() => {});
  }

  async #repeatAttempts(): Promise<void> {
    const { site, plan, owner, stopping } = this;
    while (!stopping.aborted) {
      try {
        await this.attempt(new Progress(site, plan, owner, await within(site.ask('claim', owner), null, stopping)));
      } catch (error) {
        if (stopping.aborted) return;
        this.#noteFailure(error);
        const askedMs = error instanceof Unavailable ? Math.min(error.retryAfterMs, RETRY_AFTER_MS_MAX) : 0;
        await this.pause(Math.max(askedMs, Math.min(RETRY_MS_MIN * 2 ** (this.#failures - 1), RETRY_MS_MAX)));
      }
    }
  }

  async #repeatSurveys(): Promise<void> {
    while (!this.stopping.aborted) {
      // A survey fails only when its shard dies. The next one asks that shard's successor.
      if (this.progress !== null) await this.#surveyAll(this.progress).catch(() => {});
      await this.pause(SURVEY_MS);
    }
  }

  async #surveyAll(progress: Progress): Promise<void> {
    const cursor = deadLetterCursor(this.site, this.plan, progress.state);
    await this.#maybeHold(progress, cursor);
    await this.survey(progress);
    const [extent] = cursor === null ? [] : await this.site.ask('measure', { tenant: this.plan.tenant, places: [placeOfCursor(cursor)] });
    this.#deadLettersWaiting = cursor && extent ? Math.max(0, extent.end - Math.max(extent.start, cursor.next)) : 0;
    if (cursor && extent) progress.noteGap(cursor, extent.start);
  }

  /** Makes retention wait for the unread records, and for the dead letters that an operator has neither retried nor discarded. */
  async #maybeHold(progress: Progress, deadLetters: Cursor | null): Promise<void> {
    const { site, plan, owner } = this;
    if (performance.now() - this.#heldAtMs < HOLD_MS || (plan.kind === 'source' && deadLetters === null)) return;
    this.#heldAtMs = performance.now();
    const letters = deadLetters === null ? [] : [placeOfCursor({ ...deadLetters, next: progress.savedOffsets[deadLetters.key] ?? 0 })];
    await site.ask('hold', { owner, places: [...this.unreadPlaces(progress), ...letters], bytesMax: site.holdBytesMax });
  }

  #noteFailure(error: unknown): void {
    const { tenant, name } = this.plan;
    const state = isOutage(error) ? 'unavailable' : 'misconfigured';
    const text = this.redact(textOfFault(error));
    if (state !== this.#state)
      this.site.log.warn(`connector.${state}`, 'a connector has failed, and keeps trying', { tenant, connector: name, reason: text });
    this.#failures += 1;
    this.#lastError = { text, atMs: Date.now() };
    this.#enter(state);
  }

  #enter(state: ConnectorState): void {
    if (state !== this.#state) this.#sinceMs = Date.now();
    this.#state = state;
  }
}
