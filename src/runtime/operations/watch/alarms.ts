import type { Logger } from '../../../base/logger.js';
import { ALARMS, type AlarmName } from './alarm-kinds.js';

/*
  Alarms: states of the node that need an operator. The list is closed, and each is told twice: when it is raised, and when it is over.

    state   looked at again and again. Raised when it has been bad for `holdMs`, over when it has been good for as long; between the
            two thresholds it stays what it was, so that a value at the threshold does not ring all night.
    event   raised when it happens, over when it has not happened for `eventStaysMs`.
*/

export interface Alarm {
  readonly name: AlarmName;
  /** What it is about, where there are several: a certificate, a shard. Empty: the node. */
  readonly subject: string;
  /** Says what is wrong, with the latest figures. */
  readonly message: string;
  readonly activatedAtMs: number;
}

export interface PastAlarm extends Alarm {
  readonly deactivatedAtMs: number;
}

/** What may be other while the node runs. */
export interface AlarmRules {
  readonly holdMs: number;
  readonly eventStaysMs: number;
  readonly historyMax: number;
}

export interface AlarmsOptions extends AlarmRules {
  readonly log: Logger;
  /** Publishes it under `$SYS`. */
  readonly tell: (change: 'activate' | 'deactivate', alarm: Alarm | PastAlarm) => void;
}

/** `between`: neither bad enough to raise it nor good enough to end it. */
export type AlarmState = 'bad' | 'between' | 'good';

/** Subjects of one alarm: more are one subject too many to name. */
const SUBJECTS_MAX = 100;

interface Watched {
  readonly name: AlarmName;
  readonly subject: string;
  active: Alarm | null;
  /** Since when the state has been other than the alarm says; -1: it is as it says. */
  differsSinceMs: number;
  /** When an event is over. 0: it is a state. */
  endsAtMs: number;
}

export class Alarms {
  #options: AlarmsOptions;
  readonly #watched: Map<string, Watched> = new Map();
  readonly #past: PastAlarm[] = [];

  constructor(options: AlarmsOptions) {
    this.#options = options;
  }

  takeRules(rules: AlarmRules): void {
    this.#options = { ...this.#options, ...rules };
    while (this.#past.length > rules.historyMax) this.#past.shift();
  }

  /** Ends all alarms: they are no longer looked at. */
  endAll(nowMs: number): void {
    for (const watched of this.#watched.values()) this.#end(watched, nowMs);
    this.#watched.clear();
  }

  /** Active alarms, by name and subject. */
  get active(): readonly Alarm[] {
    const active = [...this.#watched.values()].flatMap((watched) => (watched.active === null ? [] : [watched.active]));
    return active.sort((left, right) => (`${left.name} ${left.subject}` < `${right.name} ${right.subject}` ? -1 : 1));
  }

  /** The last ones that are over, the newest first. */
  get past(): readonly PastAlarm[] {
    return [...this.#past].reverse();
  }

  /**
   * Takes the result of checking a state. `message` is called when the alarm is raised, and again while its state stays bad.
   * @param sinceMs when the state began, if the caller has watched it for a while before it reports it.
   */
  look(name: AlarmName, subject: string, state: AlarmState, message: () => string, nowMs: number, sinceMs: number = nowMs): void {
    const watched = this.#watch(name, subject);
    if (watched === null) return;
    if (watched.active !== null && state === 'bad') watched.active = { ...watched.active, message: message() };
    const isActive = watched.active !== null;
    if (state === 'between' || (state === 'bad') === isActive) {
      watched.differsSinceMs = -1;
      return;
    }
    if (watched.differsSinceMs < 0) watched.differsSinceMs = sinceMs;
    if (nowMs - watched.differsSinceMs < this.#options.holdMs) return;
    if (isActive) this.#end(watched, nowMs);
    else this.#raise(watched, message(), nowMs);
  }

  /** It happened. */
  happened(name: AlarmName, subject: string, message: string, nowMs: number): void {
    const watched = this.#watch(name, subject);
    if (watched === null) return;
    watched.endsAtMs = nowMs + this.#options.eventStaysMs;
    if (watched.active === null) this.#raise(watched, message, nowMs);
    else watched.active = { ...watched.active, message };
  }

  /** Ends what happened long enough ago, and forgets subjects that are well. */
  tick(nowMs: number): void {
    for (const [key, watched] of this.#watched) {
      if (watched.endsAtMs > 0 && watched.active !== null && watched.endsAtMs <= nowMs) this.#end(watched, nowMs);
      if (watched.active === null && watched.differsSinceMs < 0) this.#watched.delete(key);
    }
  }

  #watch(name: AlarmName, subject: string): Watched | null {
    const key = `${name} ${subject}`;
    const known = this.#watched.get(key);
    if (known !== undefined) return known;
    if (this.#watched.size >= SUBJECTS_MAX * Object.keys(ALARMS).length) return null;
    const watched: Watched = { name, subject, active: null, differsSinceMs: -1, endsAtMs: 0 };
    this.#watched.set(key, watched);
    return watched;
  }

  #raise(watched: Watched, message: string, nowMs: number): void {
    const { name, subject } = watched;
    const { log, tell } = this.#options;
    const alarm = { name, subject, message, activatedAtMs: nowMs };
    watched.active = alarm;
    watched.differsSinceMs = -1;
    log.warn('alarm.activated', message, { alarm: name, ...(subject === '' ? {} : { subject }) });
    tell('activate', alarm);
  }

  #end(watched: Watched, nowMs: number): void {
    const { active } = watched;
    if (active === null) return;
    const { log, tell, historyMax } = this.#options;
    const past = { ...active, deactivatedAtMs: nowMs };
    watched.active = null;
    watched.differsSinceMs = -1;
    watched.endsAtMs = 0;
    this.#past.push(past);
    while (this.#past.length > historyMax) this.#past.shift();
    log.info('alarm.deactivated', `alarm ${active.name} is resolved`, {
      alarm: active.name,
      ...(active.subject === '' ? {} : { subject: active.subject }),
    });
    tell('deactivate', past);
  }
}
