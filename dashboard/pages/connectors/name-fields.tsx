import type { JSX } from 'preact';
import { Field } from '../../parts/form.js';
import { isOfAll } from '../../shell/operator.js';
import { t } from '../../texts/texts.js';
import { TenantField } from '../streams/streams.js';

export interface NameFieldsProps {
  /** What is edited. Its name and tenant cannot change, so the fields are hidden. */
  readonly of: { readonly tenant: string; readonly name: string } | undefined;
  readonly label?: string;
}

/** The fields `name` and `tenant` of a form that creates or edits something. */
export function NameFields({ of, label = t.words.name }: NameFieldsProps): JSX.Element {
  if (of !== undefined)
    return (
      <>
        <input type="hidden" name="name" value={of.name} />
        <input type="hidden" name="tenant" value={of.tenant} />
      </>
    );
  return (
    <div class="field-grid">
      <Field name="name" label={label} required />
      {isOfAll() && <TenantField />}
    </div>
  );
}
