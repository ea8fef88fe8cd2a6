import type { JSX } from 'preact';
import type { AlarmRow } from '../../../src/admin/questions/alarms.js';
import { Badge } from '../../parts/badge.js';
import { CauseLinks, type CauseLinksProps } from '../../parts/causes.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { duration } from '../../parts/numbers.js';
import { capitalized, Prose } from '../../parts/prose.js';
import { linkTo } from '../../shell/route.js';
import { t } from '../../texts/texts.js';
import { PAGE_OF } from '../connectors/connector-parts.js';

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
  'limit-near': { causes: ['tenants', 'streams'] },
  'descriptors-short': { causes: ['clients'] },
  'authentication-source-down': { causes: ['sources'] },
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
      {name.startsWith('connector-') ? <AlarmedConnector of={alarm} /> : <CauseLinks {...(CAUSES[name] ?? { causes: ['cluster'] })} />}
    </div>
  );
}

/** The subject is `tenant/name`, where the tenant has no slash, and the message begins with the kind of the connector. */
function AlarmedConnector({ of: alarm }: { readonly of: AlarmRow }): JSX.Element {
  const [tenant, name = ''] = alarm.subject.split(/\/(.*)/s);
  const kind = alarm.message.startsWith('source') ? 'source' : 'sink';
  const query = alarm.name === 'connector-dead-letters' ? { tab: 'dead-letters' } : {};
  return (
    <span class="links">
      <a href={linkTo([PAGE_OF[kind], tenant, name], query)}>
        <ForeignText of={t.connectors.open(kind, name)} />
      </a>
    </span>
  );
}
