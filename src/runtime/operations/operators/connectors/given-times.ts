import type { ConnectorAsk } from '../../../../admin/questions/connectors.js';
import type { ConnectorDefinition } from '../../../../connectors/control/ports.js';
import { ambiguityOfDuration, parseDuration } from '../../../../settings/units.js';
import { invalid } from './ground.js';

type Period = Pick<ConnectorDefinition, 'fromMs' | 'untilMs'>;

const DATE_AND_TIME = /^(\d{4}-\d\d-\d\d)(?:[t ]\d\d:\d\d(?::\d\d(?:\.\d+)?)?(z|[+-]\d\d:?\d\d)?)?$/;

/** Applies `from` and `until` to the period of a sink. @throws BrokerError RMQ-1047. */
export function periodOf(before: Period, { from, until }: Pick<ConnectorAsk, 'from' | 'until'>, nowMs: number): Period {
  const ambiguity = ambiguityOfDuration(from ?? '') ?? ambiguityOfDuration(until ?? '');
  if (ambiguity !== null) throw invalid(ambiguity);
  const [start, end] = [from, until].map((text) => text?.trim().toLowerCase());
  const fromMs = start === undefined || start === '' ? before.fromMs : timeOf('from', start, nowMs);
  const untilMs = end === undefined ? before.untilMs : end === '' || end === 'never' ? null : timeOf('until', end, nowMs);
  if (untilMs !== null && untilMs <= fromMs) throw invalid(`until must be later than from, which is ${new Date(fromMs).toISOString()}`);
  return { fromMs, untilMs };
}

function timeOf(field: string, text: string, nowMs: number): number {
  if (text === 'earliest') return 0;
  if (text === 'now' || text === 'latest') return nowMs;
  if (/^\d{13}$/.test(text)) return Number(text);
  const ageMs = /[a-z]$/.test(text) ? parseDuration(text) : null;
  if (ageMs !== null) return Math.max(0, Math.floor(nowMs - ageMs));
  const [, date, zone] = DATE_AND_TIME.exec(text) ?? [];
  const ms = Date.parse(text.toUpperCase().replace(' ', 'T'));
  // Date.parse would turn the 30th of February into a day in March.
  if (date === undefined || Number.isNaN(ms) || !new Date(date).toISOString().startsWith(date))
    throw invalid(`${field} must be now, earliest, an age such as 7d, or a time such as 2026-03-01T12:00Z`);
  if (text !== date && zone === undefined) throw invalid(`${field} needs a time zone: add Z for UTC, or an offset such as +01:00`);
  return Math.max(0, ms);
}
