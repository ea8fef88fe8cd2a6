import type { JSX } from 'preact';
import { ask } from '../../api/ask.js';
import { useAnswer } from '../../api/use-answer.js';
import { Field, Tick, textOf } from '../../parts/form.js';
import { t } from '../../texts/texts.js';
import { allowRest, allowUser } from './allow.js';

/** Fields for the topics of a user. If they would be the tenant's first rules, it offers not to lock all other clients out. */
export function RightsFields({ tenant }: { readonly tenant: string }): JSX.Element {
  const { value } = useAnswer('mqtt-acl-first-test', { tenant });
  return (
    <>
      <Field name="publish" label={t.users.mayPublish} hint={t.users.filtersHint} />
      <Field name="subscribe" label={t.users.maySubscribe} hint={t.users.filtersHint} />
      {value?.isFirst && <Tick name="others" label={t.users.others} defaultChecked />}
    </>
  );
}

/** Saves the rules that `RightsFields` describe. @throws Problem. */
export async function saveRights(tenant: string, user: string, fields: FormData): Promise<void> {
  const filters = { publish: textOf(fields, 'publish').trim(), subscribe: textOf(fields, 'subscribe').trim() };
  if (fields.has('others') && filters.publish + filters.subscribe !== '')
    await allowRest(await ask('acl-put-test', { tenant, name: user, permission: 'allow', filter: '#' }));
  await allowUser(tenant, user, filters);
}
