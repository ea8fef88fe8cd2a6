import type { JSX } from 'preact';
import { t } from '../texts/texts.js';
import { count } from './numbers.js';

const WARNING_SHARE = 0.8;
const BAD_SHARE = 0.95;

export interface UsageProps {
  /** Names the bar for screen readers. */
  readonly label: string;
  readonly used: number | null;
  /** 0 means no limit: only the use is shown. */
  readonly limit: number;
  readonly format?: (value: number | null) => string;
}

/** Use against a limit, as "3 of 10" above a bar. */
export function Usage({ label, used, limit, format = count }: UsageProps): JSX.Element {
  if (limit <= 0) return <span class="usage">{format(used)}</span>;
  const share = (used ?? 0) / limit;
  return (
    <span class="usage">
      {t.parts.usage(format(used), format(limit))}
      <Bar label={label} share={share} tone={share >= BAD_SHARE ? 'bad' : share >= WARNING_SHARE ? 'warning' : 'plain'} />
    </span>
  );
}

export interface BarProps {
  readonly label: string;
  /** From 0 to 1. */
  readonly share: number;
  readonly tone?: 'plain' | 'warning' | 'bad';
}

/** The bar alone, for example to compare the rows of a table. */
export function Bar({ label, share, tone = 'plain' }: BarProps): JSX.Element {
  return <progress class={`meter ${tone}`} aria-label={label} max={1} value={Number.isFinite(share) ? Math.min(1, share) : 0} />;
}
