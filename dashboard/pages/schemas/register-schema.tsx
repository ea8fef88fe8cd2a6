import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { SchemaDetails } from '../../../src/admin/questions/schemas.js';
import { ask } from '../../api/ask.js';
import type { FieldsOf } from '../../api/fields.js';
import { AskFirst } from '../../parts/ask-first.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { Choice, TextArea, textOf } from '../../parts/form.js';
import { State } from '../../parts/page.js';
import { Trial } from '../../parts/trial.js';
import { t } from '../../texts/texts.js';
import { pairsOf, tenantOf } from '../connectors/connector-parts.js';
import { NameFields } from '../connectors/name-fields.js';

const LATEST = -1;

export interface RegisterSchemaProps {
  /** The version that the new one starts from. Without it, the dialog asks for the subject. */
  readonly of?: SchemaDetails;
  readonly onDone: () => void;
}

export function RegisterSchema({ of, onDone }: RegisterSchemaProps): JSX.Element {
  const [type, setType] = useState<string>(of?.type ?? 'json');
  const onDo = async (fields: FormData): Promise<string> => {
    const { text } = await ask('schema-register', requestOf(fields));
    onDone();
    return text;
  };
  const action = of ? t.schemas.registerVersion : t.schemas.register;
  return (
    <AskFirst isForAdmins isMain isWide action={action} submit={t.schemas.registerSubmit} about={t.schemas.registerAbout} onDo={onDo}>
      <NameFields of={of && { tenant: of.tenant, name: of.subject }} label={t.schemas.subject} />
      <Choice name="type" label={t.schemas.format} value={type} options={Object.entries(t.schemas.formats)} onChange={setType} />
      <TextArea name="schema" label={t.schemas.schema} rows={10} required defaultValue={of?.schema ?? ''} />
      <TextArea
        name="references"
        label={t.schemas.references}
        rows={2}
        hint={t.schemas.referencesHint}
        defaultValue={of ? referenceLines(of) : ''}
      />
      <Trial needsAllFields action={t.schemas.test} onTry={testCompatibility} />
    </AskFirst>
  );
}

export function referenceLines({ references }: SchemaDetails): string {
  return references.map(({ name, subject, version }) => `${name}=${subject}:${version}`).join('\n');
}

async function testCompatibility(fields: FormData): Promise<JSX.Element> {
  const { isCompatible, reasons } = await ask('schema-test', requestOf(fields));
  if (isCompatible) return <State tone="good">{t.schemas.compatible}</State>;
  return (
    <div class="notice bad lines">
      <strong>{t.schemas.incompatible}</strong>
      {reasons.map((reason) => (
        <ForeignText key={reason} of={reason} lengthMax={1000} />
      ))}
    </div>
  );
}

function requestOf(fields: FormData): FieldsOf<'schema-test'> {
  const references = pairsOf(fields, 'references', t.schemas.references).map(([name, target]) => {
    const [, subject, version = LATEST] = /^(.*?)(?::(\d+))?$/s.exec(target.trim()) ?? [];
    return { name, subject, version: Number(version) };
  });
  return {
    subject: textOf(fields, 'name'),
    tenant: tenantOf(fields),
    type: textOf(fields, 'type'),
    schema: textOf(fields, 'schema'),
    references,
  };
}
