import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { Tenant } from '../../../src/admin/questions/mqtt-rules.js';
import type { TenantUsageRow } from '../../../src/admin/questions/tenant-usage.js';
import { ask } from '../../api/ask.js';
import { Amount, amountOf } from '../../parts/amount.js';
import { AskFirst } from '../../parts/ask-first.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { Field, FilterField, Opened, openedOf, Tick, textOf } from '../../parts/form.js';
import { List, useList } from '../../parts/list.js';
import { count, rate, size, sizeRate } from '../../parts/numbers.js';
import { Page } from '../../parts/page.js';
import type { Column } from '../../parts/table.js';
import { Usage } from '../../parts/usage.js';
import { isAdmin } from '../../shell/operator.js';
import { type PlaceProps, replaceQuery } from '../../shell/route.js';
import { useTenant } from '../../shell/tenant.js';
import { t } from '../../texts/texts.js';

const AGAIN_MS = 5000;

type Quota = keyof Tenant['quotas'];
const QUOTAS = Object.keys(t.tenants.quotas) as Quota[];
const FORMATS: Partial<Record<Quota, typeof count>> = { messagesPerSecond: rate, bytesPerSecond: sizeRate, storageBytes: size };
const AMOUNTS: Partial<Record<Quota, 'size' | 'sizeRate'>> = { bytesPerSecond: 'sizeRate', storageBytes: 'size' };

const COLUMNS: readonly Column<TenantUsageRow>[] = [
  {
    name: t.words.name,
    cell: ({ name, comment }) => (
      <span class="lines">
        <ForeignText of={name} lengthMax={60} />
        {comment !== '' && (
          <small class="quiet">
            <ForeignText of={comment} lengthMax={80} />
          </small>
        )}
      </span>
    ),
  },
  ...QUOTAS.map((quota) => ({
    name: t.tenants.quotas[quota],
    isNumber: true,
    cell: ({ quotas, usage }: TenantUsageRow) => (
      <Usage label={t.tenants.quotas[quota]} used={usage[quota]} limit={quotas[quota]} format={FORMATS[quota] ?? count} />
    ),
  })),
];

/** Tenants, with their use against their quotas. */
export function TenantsPage({ query }: PlaceProps): JSX.Element {
  const prefix = query.get('match') ?? '';
  const list = useList('tenant-usage-list', { tenant: useTenant(), prefix }, AGAIN_MS);
  /** @param expected 0 for a new tenant, so that it cannot replace one of the same name. */
  const onPut = async (name: string, fields: FormData, expected: number): Promise<string> => {
    const limitOf = (quota: Quota): number => (AMOUNTS[quota] ? (amountOf(fields, quota) ?? 0) : Number(textOf(fields, quota)));
    const quotas: Partial<Record<Quota, number>> = Object.fromEntries(QUOTAS.map((quota) => [quota, limitOf(quota)]));
    await ask('mqtt-tenant-put', { name, quotas, comment: textOf(fields, 'comment'), expected }).finally(list.again);
    return '';
  };
  const onDelete = async (name: string, fields: FormData): Promise<string> => {
    await ask(fields.has('everything') ? 'mqtt-tenant-clear' : 'mqtt-tenant-delete', { name });
    list.again();
    return '';
  };
  const create = (
    <AskFirst
      isForAdmins
      isMain
      isWide
      action={t.tenants.create}
      submit={t.words.create}
      about={t.tenants.quotasAbout}
      onDo={(fields) => onPut(textOf(fields, 'name'), fields, 0)}
    >
      <Field name="name" label={t.words.name} required maxLength={255} />
      <QuotaFields of={null} />
    </AskFirst>
  );
  const actions: Column<TenantUsageRow> = {
    name: t.words.actions,
    isActions: true,
    cell: (tenant) => (
      <>
        <AskFirst
          isForAdmins
          isWide
          action={t.words.edit}
          submit={t.words.save}
          about={t.tenants.edit(tenant.name)}
          onDo={(fields) => onPut(tenant.name, fields, openedOf(fields))}
        >
          <QuotaFields of={tenant} />
          <Opened value={tenant.revision} />
        </AskFirst>{' '}
        {tenant.name !== 'default' && (
          <AskFirst
            isForAdmins
            isDanger
            action={t.words.delete}
            about={t.tenants.deleteAbout(tenant.name)}
            onDo={(fields) => onDelete(tenant.name, fields)}
          >
            <Tick name="everything" label={t.tenants.withEverything} />
          </AskFirst>
        )}
      </>
    ),
  };
  return (
    <Page title={t.tenants.title} about={t.tenants.about} actions={create}>
      <List
        list={list}
        caption={t.tenants.title}
        filters={<FilterField label={t.tenants.filter} value={prefix} onFilter={(text) => replaceQuery({ match: text })} />}
        empty={t.words.noMatch}
        keyOf={({ name }) => name}
        columns={isAdmin() ? [...COLUMNS, actions] : COLUMNS}
      />
    </Page>
  );
}

function QuotaFields({ of }: { readonly of: Tenant | null }): JSX.Element {
  // The list is refreshed while the dialog is open; the fields keep what they began with.
  const [tenant] = useState(of);
  const fields = QUOTAS.map((quota) => {
    const shared = { name: quota, label: t.tenants.quotas[quota], placeholder: t.words.noLimit };
    const limit = tenant?.quotas[quota] || null;
    const kind = AMOUNTS[quota];
    if (kind !== undefined) return <Amount key={quota} {...shared} kind={kind} defaultValue={limit} />;
    const unit = quota === 'messagesPerSecond' ? t.tenants.messagesUnit : '';
    return <Field key={quota} {...shared} type="number" min={0} unit={unit} defaultValue={limit ?? ''} />;
  });
  return (
    <>
      <div class="field-row">{fields}</div>
      <Field name="comment" label={t.words.comment} maxLength={1024} defaultValue={tenant?.comment ?? ''} />
    </>
  );
}
