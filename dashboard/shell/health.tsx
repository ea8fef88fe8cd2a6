import type { JSX } from 'preact';
import type { OverviewPage } from '../../src/admin/questions/overview.js';
import { Icon } from '../parts/icon.js';
import type { Tone } from '../parts/page.js';
import { t } from '../texts/texts.js';
import { linkTo } from './route.js';

export interface HealthProps {
  /** Null until the first answer. */
  readonly overview: OverviewPage | null;
  /** The latest request for it failed, so what it says may be out of date. */
  readonly isStale: boolean;
}

/** The state of the broker in the top bar, as a link to its cause. */
export function Health({ overview, isStale }: HealthProps): JSX.Element {
  const [tone, text, page] = healthOf(overview, isStale);
  return (
    <a class={`badge health ${tone}`} href={linkTo([page])} aria-label={t.health.label(text)}>
      <Icon name={tone === 'good' ? 'check' : 'alarm'} />
      {text}
    </a>
  );
}

function healthOf(overview: OverviewPage | null, isStale: boolean): readonly [Tone, text: string, page: string] {
  if (overview === null || isStale) return ['plain', t.health.unknown, 'cluster'];
  if (overview.alarms > 0) return ['bad', t.health.alarms(overview.alarms), 'alarms'];
  if (overview.silent.length > 0 || overview.failedChecks.length > 0) return ['warning', t.health.degraded, 'cluster'];
  return ['good', t.health.healthy, 'cluster'];
}
