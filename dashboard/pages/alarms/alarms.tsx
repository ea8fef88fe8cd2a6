import type { JSX } from 'preact';
import { useAnswer } from '../../api/use-answer.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { List, useList } from '../../parts/list.js';
import { nodeColumn } from '../../parts/node-column.js';
import { ProblemNotice } from '../../parts/notice.js';
import { duration, moment } from '../../parts/numbers.js';
import { Box, Page, Silent, State } from '../../parts/page.js';
import { capitalized } from '../../parts/prose.js';
import { t } from '../../texts/texts.js';
import { ActiveAlarm, titleOf } from './active-alarm.js';

const AGAIN_MS = 5000;
const ACTIVE_MAX = 1000;

/** Active alarms with what to do about each, and those that are resolved. */
export function AlarmsPage(): JSX.Element {
  const active = useAnswer('alarm-list', { limit: ACTIVE_MAX }, { everyMs: AGAIN_MS });
  const past = useList('alarm-list', { isPast: true }, AGAIN_MS);
  return (
    <Page title={t.alarms.title} about={t.alarms.about}>
      <Box title={t.alarms.active}>
        <ProblemNotice problem={active.problem} />
        <Silent of={active.value} />
        {active.value?.items.length === 0 && <State tone="good">{t.alarms.noneActive}</State>}
        {active.value?.items.map((alarm) => (
          <ActiveAlarm key={`${alarm.name} ${alarm.subject} ${alarm.node}`} alarm={alarm} hasAdvice />
        ))}
      </Box>
      <Box title={t.alarms.past}>
        <List
          list={past}
          caption={t.alarms.past}
          empty={t.alarms.nonePast}
          keyOf={({ name, subject, node, activatedAtMs }) => `${name} ${subject} ${node} ${activatedAtMs}`}
          columns={[
            { name: t.alarms.alarm, cell: titleOf },
            ...nodeColumn(past.value?.items, ({ node }) => node),
            { name: t.alarms.message, isWide: true, cell: ({ message }) => <ForeignText of={capitalized(message)} lengthMax={1000} /> },
            { name: t.alarms.since, isNumber: true, cell: ({ activatedAtMs }) => moment(activatedAtMs) },
            {
              name: t.alarms.lasted,
              isNumber: true,
              cell: ({ activatedAtMs, deactivatedAtMs }) => duration((deactivatedAtMs ?? activatedAtMs) - activatedAtMs),
            },
          ]}
        />
      </Box>
    </Page>
  );
}
