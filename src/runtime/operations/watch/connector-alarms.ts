import { DEFAULT_TENANT } from '../../../base/tenant-names.js';
import type { ConnectorReport, TimedSentence } from '../../../connectors/control/ports.js';
import type { AlarmSettings } from '../../../settings/watch-schema.js';
import type { AlarmName } from './alarm-kinds.js';
import type { AlarmState, Alarms } from './alarms.js';

const STATE_ALARMS: readonly AlarmName[] = ['connector-unavailable', 'connector-misconfigured', 'connector-dead-letters'];

interface WatchedConnector {
  /** When it stopped working, however often its state has changed since. Null while it works or is paused. */
  downSinceMs: number | null;
  /** The time of the last gap that was seen. */
  gapAtMs: number;
}

/** Raises the alarms about the sinks and sources that run on this node. */
export class ConnectorAlarms {
  readonly #alarms: Alarms;
  /** By the subject of their alarms. A connector that was deleted or has moved stays until its alarms are resolved. */
  readonly #watched = new Map<string, WatchedConnector>();

  constructor(alarms: Alarms) {
    this.#alarms = alarms;
  }

  /** Call it once a second. */
  look(reports: readonly ConnectorReport[], settings: AlarmSettings, nowMs: number): void {
    const gone = new Map(this.#watched);
    for (const report of reports) {
      const subject = `${report.tenant}/${report.name}`;
      gone.delete(subject);
      this.#lookAt(subject, report, settings, nowMs);
    }
    if (gone.size === 0) return;
    const raised = new Set(this.#alarms.active.map(({ subject }) => subject));
    for (const [subject, watched] of gone) {
      watched.downSinceMs = null;
      for (const name of STATE_ALARMS) this.#alarms.look(name, subject, 'good', () => '', nowMs);
      if (!raised.has(subject)) this.#watched.delete(subject);
    }
  }

  #lookAt(subject: string, report: ConnectorReport, settings: AlarmSettings, nowMs: number): void {
    const alarms = this.#alarms;
    const { state, lastError, lastGap, deadLettersWaiting, counts } = report;
    const watched = this.#watched.get(subject) ?? { downSinceMs: null, gapAtMs: 0 };
    this.#watched.set(subject, watched);
    const isAway = state === 'unavailable' || state === 'starting';
    watched.downSinceMs = isAway || state === 'misconfigured' ? (watched.downSinceMs ?? nowMs) : null;
    const downMs = nowMs - (watched.downSinceMs ?? nowMs);

    const away: AlarmState = !isAway ? 'good' : downMs >= settings.connector_unavailable_for ? 'bad' : 'between';
    const awayText = (): string => messageOf(report, `has been unavailable for ${Math.round(downMs / 1000)} s`, lastError);
    alarms.look('connector-unavailable', subject, away, awayText, nowMs, isAway ? nowMs - downMs : nowMs);

    const setup: AlarmState = state === 'misconfigured' ? 'bad' : state === 'starting' ? 'between' : 'good';
    alarms.look('connector-misconfigured', subject, setup, () => messageOf(report, 'is misconfigured', lastError), nowMs);

    const lettersText = (): string => messageOf(report, `has dead letters waiting (${deadLettersWaiting})`, null);
    alarms.look('connector-dead-letters', subject, deadLettersWaiting > 0 ? 'bad' : 'good', lettersText, nowMs);

    if (lastGap === null || lastGap.atMs === watched.gapAtMs) return;
    watched.gapAtMs = lastGap.atMs;
    // The last gap survives restarts, and an old one must not raise the alarm again.
    if (nowMs - lastGap.atMs < settings.event_stays)
      alarms.happened('connector-gap', subject, messageOf(report, `has missed records (${counts.missed} in all)`, lastGap), nowMs);
  }
}

/** Clients of the default tenant can read alarms under `$SYS`. A cause may quote data, so that of another tenant is left out. */
function messageOf({ kind, tenant, name }: ConnectorReport, what: string, cause: TimedSentence | null): string {
  if (tenant !== DEFAULT_TENANT) return `${kind} "${name}" of tenant "${tenant}" ${what}`;
  return `${kind} "${name}" ${what}${cause === null ? '' : `: ${cause.text}`}`;
}
