/* Numbers, sizes and times as people read them. All take null for "not known". */

const LANGUAGE = 'en-GB';
const UNKNOWN = '–';
const whole = new Intl.NumberFormat(LANGUAGE, { maximumFractionDigits: 0 });
const short = new Intl.NumberFormat(LANGUAGE, { maximumFractionDigits: 1 });
const two = new Intl.NumberFormat(LANGUAGE, { maximumFractionDigits: 2 });
const clock = new Intl.DateTimeFormat(LANGUAGE, { hour: '2-digit', minute: '2-digit', second: '2-digit' });
const day = new Intl.DateTimeFormat(LANGUAGE, { dateStyle: 'medium', timeStyle: 'medium' });

const KIB = 1024;
const SECOND_MS = 1000;
const MINUTE_MS = 60 * SECOND_MS;
const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;

type Maybe = number | null | undefined;

/** 12,345 */
export function count(value: Maybe): string {
  return value === null || value === undefined ? UNKNOWN : whole.format(value);
}

/** 0.4/s, 12,345/s */
export function rate(value: Maybe): string {
  if (value === null || value === undefined) return UNKNOWN;
  return `${(value < 10 ? short : whole).format(value)}/s`;
}

/** 1.5 MiB */
export function size(value: Maybe): string {
  if (value === null || value === undefined) return UNKNOWN;
  const power = Math.min(5, Math.floor(Math.log(Math.max(value, 1)) / Math.log(KIB)));
  return `${(power === 0 ? whole : short).format(value / KIB ** power)} ${['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'][power]}`;
}

/** 1.5 MiB/s */
export function sizeRate(value: Maybe): string {
  return value === null || value === undefined ? UNKNOWN : `${size(value)}/s`;
}

/** 250 ms, 3 s, 4 min 12 s, 2 d 3 h: two units at most. */
export function duration(ms: Maybe): string {
  if (ms === null || ms === undefined) return UNKNOWN;
  if (ms < SECOND_MS) return `${whole.format(Math.max(0, ms))} ms`;
  if (ms < MINUTE_MS) return `${(ms < 10 * SECOND_MS ? short : whole).format(ms / SECOND_MS)} s`;
  const [large, small, unit, rest] =
    ms < HOUR_MS ? [MINUTE_MS, SECOND_MS, 'min', 's'] : ms < DAY_MS ? [HOUR_MS, MINUTE_MS, 'h', 'min'] : [DAY_MS, HOUR_MS, 'd', 'h'];
  const left = Math.floor((ms % large) / small);
  return `${whole.format(Math.floor(ms / large))} ${unit}${left === 0 ? '' : ` ${left} ${rest}`}`;
}

/** 14:03:12 */
export function timeOfDay(atMs: number): string {
  return clock.format(atMs);
}

/** 20 Dec 2026, 14:03:12; today the time is enough. */
export function moment(atMs: Maybe): string {
  if (atMs === null || atMs === undefined) return UNKNOWN;
  return new Date(atMs).toDateString() === new Date().toDateString() ? clock.format(atMs) : day.format(atMs);
}

/** 1.5 cores */
export function cores(value: Maybe): string {
  return value === null || value === undefined ? UNKNOWN : `${two.format(value)} ${value === 1 ? 'core' : 'cores'}`;
}

/** 12 % */
export function share(value: Maybe): string {
  return value === null || value === undefined ? UNKNOWN : `${whole.format(value * 100)} %`;
}

/** Reads a time as `moment` shows it, or an ISO time without a zone, in the browser's zone. Any other text is returned as it is. */
export function withZone(text: string): string {
  const local = /^\d\d?:\d\d(?::\d\d)?$/.test(text)
    ? `${new Date().toDateString()} ${text}`
    : /^\d{4}-\d\d-\d\d$/.test(text)
      ? `${text}T00:00`
      : text;
  const ms = /\d{4}[ ,-].*\d:\d\d(?:\.\d+)?$/.test(local) ? Date.parse(local) : Number.NaN;
  return Number.isNaN(ms) ? text : new Date(ms).toISOString();
}
