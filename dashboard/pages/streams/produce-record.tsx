import type { JSX } from 'preact';
import type { StreamRow } from '../../../src/admin/questions/streams.js';
import { ask } from '../../api/ask.js';
import { AskFirst } from '../../parts/ask-first.js';
import { Field, TextArea, Tick, textOf } from '../../parts/form.js';
import { t } from '../../texts/texts.js';

export function ProduceRecord({ of: stream, onDone }: { readonly of: StreamRow; readonly onDone: () => void }): JSX.Element {
  const { name, tenant, partitions, settings } = stream;
  const onDo = async (fields: FormData): Promise<string> => {
    const chosen = textOf(fields, 'partition');
    const { partition, offset } = await ask('stream-produce', {
      name,
      tenant,
      key: textOf(fields, 'key') || null,
      payload: fields.has('tombstone') ? null : textOf(fields, 'value'),
      headers: headersOf(textOf(fields, 'headers')),
      partition: chosen === '' ? null : Number(chosen),
    });
    onDone();
    return t.produce.done(partition, offset);
  };
  return (
    <AskFirst isMain action={t.produce.action} submit={t.produce.submit} about={t.produce.about} onDo={onDo}>
      <Field name="key" label={t.records.key} required={settings.compact} placeholder={settings.compact ? '' : t.produce.noKey} />
      <TextArea name="value" label={t.records.value} rows={5} />
      {settings.compact && <Tick name="tombstone" label={t.produce.tombstone} />}
      <TextArea name="headers" label={t.produce.headers} hint={t.produce.headersHint} rows={2} />
      <Field name="partition" type="number" min={0} max={partitions - 1} label={t.records.partition} placeholder={t.produce.byKey} />
    </AskFirst>
  );
}

/** As with kcat, a line without `=` is a header with a null value. */
function headersOf(text: string): (readonly [name: string, value: string | null])[] {
  const lines = text.split(/\r?\n/).filter((line) => line.trim() !== '');
  return lines.map((line) => {
    const [name, value = null] = line.split(/=(.*)/);
    return [name.trim(), value];
  });
}
