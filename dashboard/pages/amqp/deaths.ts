type Fields = Readonly<Record<string, unknown>>;

const REASONS = ['rejected', 'expired', 'maxlen', 'delivery_limit'] as const;
const DEATH_HEADER = /^x-(?:death|(?:first|last)-death-(?:exchange|queue|reason))$/;
/** The latest time that a `Date` can hold. */
const SECONDS_MAX = 8.64e12;

/** One table of the header `x-death`. */
export interface Death {
  readonly reason: (typeof REASONS)[number];
  readonly queue: string;
  readonly count: number;
  /** The first death in this queue for this reason, in seconds since the epoch. */
  readonly time: number;
  readonly exchange: string;
  readonly 'routing-keys': readonly string[];
  readonly 'original-expiration'?: string;
}

/** Takes a dead letter's history out of its properties. A publisher can write any `x-death`, so a malformed one stays a plain header. */
export function splitDeaths(properties: Fields): { readonly deaths: readonly Death[]; readonly properties: Fields } {
  const { headers, ...others } = properties;
  const fields: Fields = Object(headers);
  const deaths = fields['x-death'];
  if (!Array.isArray(deaths) || deaths.length === 0 || !deaths.every(isDeath)) return { deaths: [], properties };
  const rest = Object.entries(fields).filter(([name]) => !DEATH_HEADER.test(name));
  return { deaths, properties: rest.length === 0 ? others : { ...others, headers: Object.fromEntries(rest) } };
}

function isDeath(value: unknown): value is Death {
  const { reason, queue, count, time, exchange, 'routing-keys': keys, 'original-expiration': expiration = '' }: Fields = Object(value);
  const hasTexts = Array.isArray(keys) && [queue, exchange, expiration, ...keys].every((text) => typeof text === 'string');
  const hasNumbers = typeof count === 'number' && typeof time === 'number' && Math.abs(time) < SECONDS_MAX;
  return hasTexts && hasNumbers && REASONS.some((known) => known === reason);
}
