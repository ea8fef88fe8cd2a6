import type { JSX } from 'preact';
import type { AlarmRow } from '../../../src/admin/questions/alarms.js';
import { Badge } from '../../parts/badge.js';
import { CauseLinks, type CauseLinksProps } from '../../parts/causes.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { duration } from '../../parts/numbers.js';
import { capitalized, Prose } from '../../parts/prose.js';
import { t } from '../../texts/texts.js';

/** Alarms that are not listed here lead to the details of the node. */
const CAUSES: Readonly<Record<string, CauseLinksProps>> = {
  'publishes-refused': { causes: ['refused', 'rules', 'tenants', 'audit'] },
  'disk-filling': { causes: ['streams', 'busiest'] },
  'disk-low': { causes: ['streams'] },
  'disk-full': { causes: ['streams'] },
  'overload-shedding': { causes: ['busiest', 'cluster'], setting: 'mqtt.overload' },
  'memory-short': { causes: ['queues'], setting: 'mqtt.overload.memory_max' },
  'high-memory': { causes: ['queues', 'tenants'] },
  'high-cpu': { causes: ['busiest', 'cluster'] },
  'connections-high': { causes: ['clients'], setting: 'mqtt.connections_max' },
  'descriptors-short': { causes: ['clients'] },
  'authentication-source-down': { causes: ['sources'] },
  'connector-unavailable': { causes: ['sinks', 'dataSources'] },
  'connector-misconfigured': { causes: ['sinks', 'dataSources'] },
  'connector-dead-letters': { causes: ['sinks', 'dataSources'] },
  'connector-gap': { causes: ['sinks', 'dataSources'] },
};

export function titleOf({ name }: AlarmRow): string {
  return t.alarms.titles[name] ?? name;
}

/** What is wrong, and links to the cause. `hasAdvice` adds what the alarm means and what to do. */
export function ActiveAlarm({ alarm, hasAdvice = false }: { readonly alarm: AlarmRow; readonly hasAdvice?: boolean }): JSX.Element {
  const { name, message, summary, advice, activatedAtMs } = alarm;
  return (
    <div class="notice bad lines">
      <p>
        <strong>{titleOf(alarm)}</strong> <span class="quiet">{t.parts.forTime(duration(Date.now() - activatedAtMs))}</span>{' '}
        {alarm.node !== undefined && (
          <>
            <Badge>{t.alarms.raisedBy(alarm.node)}</Badge>{' '}
          </>
        )}
        {hasAdvice && <Badge>{name}</Badge>}
      </p>
      <ForeignText of={capitalized(message)} lengthMax={1000} />
      {hasAdvice && (
        <p>
          <Prose of={`${summary} ${advice}`} />
        </p>
      )}
      <CauseLinks {...(CAUSES[name] ?? { causes: ['cluster'] })} />
    </div>
  );
}
