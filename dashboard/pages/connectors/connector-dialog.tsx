import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { ConnectorDetails, ConnectorSaved } from '../../../src/admin/questions/connector-forms.js';
import { ask } from '../../api/ask.js';
import type { ResponseOf } from '../../api/fields.js';
import { AskFirst } from '../../parts/ask-first.js';
import { Choice, Field, Opened, openedOf, TextArea, Tick, textOf } from '../../parts/form.js';
import { useList } from '../../parts/list.js';
import { ProblemNotice } from '../../parts/notice.js';
import { moment } from '../../parts/numbers.js';
import { Trial } from '../../parts/trial.js';
import { chosenTenant } from '../../shell/operator.js';
import { t } from '../../texts/texts.js';
import type { Kind } from './connector-parts.js';
import { OPTION_FIELD, requestOf } from './connector-request.js';
import { ConnectionFindings } from './findings.js';
import { NameFields } from './name-fields.js';
import { ProposedTable } from './row-preview.js';
import { SqlEditor } from './rule-trial.js';

type ConnectorType = ResponseOf<'sink-type-list'>['items'][number];

const INPUTS = ['filters', 'streams', 'rule', 'sql'] as const;
/** These options are shown at once, even if the type does not require them. */
const MAIN_OPTIONS = ['table', 'topic', 'to_topic', 'to_stream'];
const TYPES_WITH_TABLES = ['postgresql', 'mysql', 'clickhouse', 'cassandra'];

interface EditProps {
  readonly kind: Kind;
  /** The connector to edit. Without it, a new one is created. */
  readonly of?: ConnectorDetails | undefined;
}

export function ConnectorDialog({ kind, of, onSaved }: EditProps & { readonly onSaved: (saved: ConnectorSaved) => void }): JSX.Element {
  const onDo = async (fields: FormData): Promise<string> => {
    const { from, ...request } = { ...requestOf(fields, of), shouldTest: !fields.has('skipTest') };
    const saved = await (of === undefined
      ? ask(`${kind}-create`, { ...request, from, name: textOf(fields, 'name') })
      : ask(`${kind}-update`, { ...request, name: of.name, expected: openedOf(fields) }));
    onSaved(saved);
    return of === undefined ? saved.text : '';
  };
  const texts = of
    ? { action: t.words.edit, submit: t.words.save, about: t.connectors.editAbout }
    : { action: t[kind].create, submit: t.words.create, about: t.connectors.createAbout };
  return (
    <AskFirst isForAdmins isWide isMain={!of} {...texts} onDo={onDo}>
      <NameFields of={of} />
      {of && <Opened value={of.revision} />}
      <DefinitionFields kind={kind} of={of} />
      <Tick name="skipTest" label={t.connectors.skipTest} />
    </AskFirst>
  );
}

function DefinitionFields({ kind, of }: EditProps): JSX.Element {
  const { value, problem } = useList(`${kind}-type-list`, {});
  const [chosen, choose] = useState(of?.type ?? 'postgresql');
  const types = value?.items ?? [];
  const type = types.find(({ name }) => name === chosen) ?? (of ? undefined : types.at(0));
  // The server takes the type from the URL, so the choice follows it.
  const onUrl = (url: string): void =>
    choose(types.find(({ schemes }) => schemes.some((scheme) => url.toLowerCase().startsWith(`${scheme}:`)))?.name ?? chosen);
  const onTest = async (fields: FormData): Promise<JSX.Element> => {
    const findings = await ask(`${kind}-test`, { ...requestOf(fields, of), name: textOf(fields, 'name') });
    return <ConnectionFindings of={findings} sql={textOf(fields, 'sql')} />;
  };
  const onPropose = async (fields: FormData): Promise<JSX.Element> => (
    <ProposedTable of={await ask('sink-propose-table', { ...requestOf(fields, of), name: textOf(fields, 'name') })} />
  );
  const names = types.map(({ name }) => [name, name] as const);
  return (
    <>
      <ProblemNotice problem={problem} />
      {!of && (
        <Choice name="type" label={t.words.type} value={type?.name ?? ''} options={names} hint={type?.guarantee ?? ''} onChange={choose} />
      )}
      <Field
        name="url"
        label={t.connectors.url}
        required
        defaultValue={of?.url ?? ''}
        placeholder={type?.exampleUrl ?? ''}
        onInput={(event) => onUrl(event.currentTarget.value)}
      />
      <OptionFields type={type} of={of} />
      {kind === 'sink' && <InputFields kind={kind} of={of} />}
      {TYPES_WITH_TABLES.includes(type?.name ?? '') && <Trial needsAllFields action={t.rowPreview.propose} onTry={onPropose} />}
      <Trial needsAllFields action={t.connectors.test} onTry={onTest} />
    </>
  );
}

/** Every stored option has a field, even before the type is known, because saving removes those that the form lacks. */
function OptionFields({ type, of }: { readonly type: ConnectorType | undefined; readonly of: EditProps['of'] }): JSX.Element {
  const described = type?.options ?? [];
  const patterns = described.filter(({ name }) => name.endsWith('*'));
  const names = new Set(['password', ...described.map(({ name }) => name), ...Object.keys(of?.options ?? {})]);
  const main: JSX.Element[] = [];
  const more: JSX.Element[] = [];
  for (const name of [...names].filter((name) => !name.endsWith('*'))) {
    const { description = '', isRequired = false } = described.find((option) => option.name === name) ?? {};
    const isSecret = name === 'password' || type?.secretOptions.includes(name) === true;
    const field = {
      name: OPTION_FIELD + name,
      label: name === 'password' ? t.connectors.password : name,
      hint: description,
      required: isRequired && !isSecret,
      defaultValue: of?.options[name] ?? '',
      placeholder: of?.secrets[name] === undefined ? '' : t.connectors.stored,
    };
    const hasLines = /\bPEM\b/.test(description) || /[\r\n]/.test(field.defaultValue);
    const isMain = isRequired || name === 'password' || MAIN_OPTIONS.includes(name) || field.defaultValue !== '';
    const masked = isSecret ? ({ type: 'password', autocomplete: 'new-password' } as const) : {};
    (isMain ? main : more).push(hasLines ? <TextArea key={name} {...field} /> : <Field key={name} {...field} {...masked} />);
  }
  const hint = [t.connectors.otherOptionsHint, ...patterns.map(({ name, description }) => `${name}: ${description}`)].join(' ');
  const secrets = Object.entries(of?.secrets ?? {}).map((pair) => pair.join('='));
  return (
    <>
      <div class="field-grid">{main}</div>
      <details>
        <summary>{t.connectors.moreOptions}</summary>
        <div class="field-grid">
          {more}
          <TextArea name="options" label={t.connectors.otherOptions} hint={hint} />
          <TextArea name="secrets" label={t.connectors.secrets} hint={t.connectors.secretsHint} defaultValue={secrets.join('\n')} />
          {of?.secrets['url'] === undefined && <Tick name="isUrlSecret" label={t.connectors.isUrlSecret} />}
        </div>
      </details>
    </>
  );
}

function InputFields({ of }: EditProps): JSX.Element {
  const used: readonly string[] = INPUTS.filter((name) => of !== undefined && of[name].length > 0);
  const [input, setInput] = useState(used.at(0) ?? 'filters');
  const rules = useList(input === 'rule' ? 'rule-list' : null, { tenant: of?.tenant ?? chosenTenant() }).value?.items ?? [];
  const { inputs, onePerLine } = t.connectors;
  // A sink can read filters and streams together.
  const lists = input === 'filters' || input === 'streams' ? (['filters', 'streams'] as const) : [];
  return (
    <>
      <Choice name="input" label={t.connectors.reads} value={input} options={Object.entries(inputs)} onChange={setInput} />
      {lists
        .filter((name) => name === input || used.includes(name))
        .map((name) => (
          <TextArea
            key={name}
            name={name}
            label={inputs[name]}
            rows={2}
            required={name === input}
            hint={onePerLine}
            defaultValue={of?.[name].join('\n') ?? ''}
          />
        ))}
      {input === 'rule' && (
        <Field name="rule" label={inputs.rule} required defaultValue={of?.rule ?? ''} suggestions={rules.map(({ name }) => name)} />
      )}
      {input === 'sql' && <SqlEditor sql={of?.sql ?? ''} />}
      <div class="field-grid">
        {!of && <FromField defaultValue="now" />}
        <Field
          name="until"
          label={t.connectors.until}
          hint={t.connectors.untilHint}
          placeholder={of?.untilMs ? moment(of.untilMs) : 'never'}
        />
      </div>
    </>
  );
}

export function FromField({ defaultValue = '' }: { readonly defaultValue?: string }): JSX.Element {
  return <Field name="from" label={t.connectors.from} hint={t.connectors.fromHint} required defaultValue={defaultValue} />;
}
