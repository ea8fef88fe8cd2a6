import type { ConnectorDetails } from '../../../src/admin/questions/connector-forms.js';
import type { FieldsOf } from '../../api/fields.js';
import { textOf } from '../../parts/form.js';
import { withZone } from '../../parts/numbers.js';
import { t } from '../../texts/texts.js';
import { pairsOf, tenantOf } from './connector-parts.js';

/** The fields of options have this prefix before the option's name. */
export const OPTION_FIELD = 'option:';

/** Turns the dialog of a connector into a request. @param before the connector that is edited. @throws Problem. */
export function requestOf(fields: FormData, before: ConnectorDetails | undefined): Omit<FieldsOf<'sink-test'>, 'name'> {
  const given = (name: string): string | undefined => textOf(fields, name) || undefined;
  const time = (name: string): string | undefined => withZone(textOf(fields, name)) || undefined;
  const lines = (name: string): string[] | undefined => given(name)?.split(/\r?\n/).filter(Boolean);
  const options = new Map<string, string>();
  fields.forEach((value, field) => {
    const name = field.slice(OPTION_FIELD.length);
    if (field.startsWith(OPTION_FIELD) && (value !== '' || before?.options[name] === '')) options.set(name, String(value));
  });
  for (const [name, value] of pairsOf(fields, 'options', t.connectors.otherOptions)) options.set(name, value);
  const url = given('url')?.trim();
  const isUrlSecret = fields.has('isUrlSecret');
  return {
    tenant: tenantOf(fields),
    // Only the beginning of a secret URL is shown, and sending that back would replace the whole URL.
    url: url === before?.url && !isUrlSecret ? undefined : url,
    isUrlSecret: isUrlSecret || undefined,
    options: changesOf(before?.options ?? {}, options),
    secrets: changesOf(before?.secrets ?? {}, new Map(pairsOf(fields, 'secrets', t.connectors.secrets))),
    filters: lines('filters'),
    streams: lines('streams'),
    sql: given('sql'),
    rule: given('rule'),
    from: time('from'),
    until: time('until'),
  };
}

/** Returns the entries that differ, with null for those that were removed. */
function changesOf(before: Readonly<Record<string, string>>, after: ReadonlyMap<string, string>): Record<string, string | null> {
  const names = [...Object.keys(before), ...after.keys()].filter((name) => before[name] !== after.get(name));
  return Object.fromEntries(names.map((name) => [name, after.get(name) ?? null]));
}
