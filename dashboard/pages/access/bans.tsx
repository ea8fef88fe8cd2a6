import type { JSX } from 'preact';
import type { Ban } from '../../../src/admin/questions/mqtt-access.js';
import type { Kept } from '../../../src/admin/questions/resources.js';
import { ask } from '../../api/ask.js';
import { AskFirst } from '../../parts/ask-first.js';
import { Empty } from '../../parts/empty.js';
import { ForeignText, plainText } from '../../parts/foreign-text.js';
import { Choice, Field, textOf } from '../../parts/form.js';
import { List, useList } from '../../parts/list.js';
import { moment } from '../../parts/numbers.js';
import { Page } from '../../parts/page.js';
import type { Column } from '../../parts/table.js';
import { ownTenant } from '../../shell/operator.js';
import { useTenant } from '../../shell/tenant.js';
import { t } from '../../texts/texts.js';
import { tenantColumn } from './tenant-column.js';

const HOUR_MS = 3_600_000;
/** 0 is permanent. */
const BAN_MS: Readonly<Record<string, number>> = { hour: HOUR_MS, day: 24 * HOUR_MS, week: 168 * HOUR_MS, forever: 0 };

const AUTHOR_COLUMN: Column<Ban> = { name: t.bans.by, isExtra: true, cell: ({ by }) => by && <ForeignText of={by} lengthMax={60} /> };

/** Who is kept out, whatever the password is. */
export function BansPage(): JSX.Element {
  const list = useList('mqtt-ban-list', { tenant: useTenant() });
  const onCreate = async (fields: FormData): Promise<string> => {
    const time = BAN_MS[textOf(fields, 'time')];
    const ban = { tenant: ownTenant(), untilMs: time === 0 ? 0 : Date.now() + time, reason: textOf(fields, 'reason') };
    const { text } = await ask('mqtt-ban-put', { kind: textOf(fields, 'kind'), value: textOf(fields, 'value'), ...ban, expected: 0 });
    list.again();
    return text;
  };
  const onLift = async ({ tenant, kind, value, revision }: Kept<Ban>): Promise<string> => {
    const { text } = await ask('mqtt-ban-delete', { kind, value, tenant, expected: revision });
    list.again();
    return text;
  };
  const create = (
    <AskFirst
      action={t.bans.create}
      submit={t.bans.submit}
      about={`${t.parts.inTenant(plainText(ownTenant()))} ${t.bans.createAbout}`}
      isMain
      onDo={onCreate}
    >
      <Choice name="kind" label={t.bans.kind} options={Object.entries(t.bans.kinds)} />
      <Field name="value" label={t.bans.value} hint={t.bans.valueHint} required maxLength={255} />
      <Choice name="time" label={t.bans.duration} options={Object.entries(t.bans.durations)} />
      <Field name="reason" label={t.bans.reason} maxLength={1024} />
    </AskFirst>
  );
  return (
    <Page title={t.bans.title} about={t.bans.about} actions={create}>
      <List
        list={list}
        caption={t.bans.title}
        empty={<Empty title={t.bans.none} about={t.bans.noneAbout} />}
        keyOf={({ tenant, kind, value }) => `${tenant} ${kind} ${value}`}
        columns={[
          { name: t.bans.banned, cell: ({ value }) => <ForeignText of={value} lengthMax={80} /> },
          ...tenantColumn(list.value?.items),
          { name: t.words.type, cell: ({ kind }) => t.bans.kinds[kind] },
          { name: t.bans.until, cell: ({ untilMs }) => (untilMs === 0 ? t.parts.never : moment(untilMs)) },
          { name: t.bans.reason, isWide: true, cell: ({ reason }) => reason && <ForeignText of={reason} lengthMax={200} /> },
          ...(list.value?.items.some(({ by }) => by !== '') ? [AUTHOR_COLUMN] : []),
          {
            name: t.words.actions,
            isActions: true,
            cell: (ban) => <AskFirst action={t.bans.lift} about={t.bans.liftAbout(plainText(ban.value))} onDo={() => onLift(ban)} />,
          },
        ]}
      />
    </Page>
  );
}
