import type { JSX } from 'preact';
import { useAnswer } from '../../api/use-answer.js';
import { Field, Tick, textOf } from '../../parts/form.js';
import { t } from '../../texts/texts.js';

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

/** Reads the `RightsFields`. */
export function grantOf(fields: FormData): { readonly publish: string[]; readonly subscribe: string[]; readonly allowRest: boolean } {
  const filtersIn = (name: string): string[] => textOf(fields, name).match(/\S*[^\s,]/g) ?? []; // A comma inside a filter belongs to it.
  return { publish: filtersIn('publish'), subscribe: filtersIn('subscribe'), allowRest: fields.has('others') };
}
