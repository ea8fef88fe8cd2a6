import type { JSX } from 'preact';
import type { SchemaDetails } from '../../../src/admin/questions/schemas.js';
import { ask } from '../../api/ask.js';
import { useAnswer } from '../../api/use-answer.js';
import { AskFirst } from '../../parts/ask-first.js';
import { Badge } from '../../parts/badge.js';
import { Choice, numberIn, textOf } from '../../parts/form.js';
import { ProblemNotice } from '../../parts/notice.js';
import { Box, Facts, Page } from '../../parts/page.js';
import { goTo, linkTo, type PlaceProps, replaceQuery } from '../../shell/route.js';
import { t } from '../../texts/texts.js';
import { SourceText } from '../connectors/connector-parts.js';
import { RegisterSchema, referenceLines } from './register-schema.js';
import { SchemaBindings } from './schema-bindings.js';

const LEVELS: readonly SchemaDetails['compatibility'][] = [
  'backward',
  'backward_transitive',
  'forward',
  'forward_transitive',
  'full',
  'full_transitive',
  'none',
];

export function SchemaPage({ rest, query }: PlaceProps): JSX.Element {
  const [tenant, subject = ''] = rest;
  const { value: schema, problem, again } = useAnswer('schema-show', { subject, tenant, version: numberIn(query.get('version')) });
  const parent = { title: t.schemas.title, link: linkTo(['schemas']) };
  const onRegistered = (): void => {
    replaceQuery({ version: '' });
    again();
  };
  const onConfigure = async (fields: FormData): Promise<string> => {
    await ask('schema-configure', { tenant, subject, compatibility: textOf(fields, 'compatibility') });
    again();
    return '';
  };
  const onDelete = async (fields: FormData): Promise<string> => {
    await ask('schema-delete', { subject, tenant, version: numberIn(textOf(fields, 'version')) });
    goTo(parent.link);
    return '';
  };
  const actions = schema && (
    <>
      <RegisterSchema of={schema} onDone={onRegistered} />
      <AskFirst isForAdmins action={t.schemas.configure} submit={t.words.save} about={t.schemas.configureAbout} onDo={onConfigure}>
        <Choice
          name="compatibility"
          label={t.schemas.compatibility}
          value={schema.compatibility}
          options={[...optionsOf(LEVELS), ['inherit', t.schemas.inherit]]}
        />
      </AskFirst>
      <AskFirst isForAdmins isDanger action={t.words.delete} about={t.schemas.deleteAbout} onDo={onDelete}>
        <Choice name="version" label={t.schemas.version} options={[...optionsOf([schema.version]), ['', t.schemas.allVersions]]} />
      </AskFirst>
    </>
  );
  return (
    <Page title={subject} parent={parent} badges={schema && <Badge>{t.schemas.formats[schema.type]}</Badge>} actions={actions}>
      <ProblemNotice problem={problem} />
      {schema !== null && (
        <>
          <Version of={schema} />
          <SchemaBindings of={schema} onDone={again} />
        </>
      )}
    </Page>
  );
}

function Version({ of }: { readonly of: SchemaDetails }): JSX.Element {
  return (
    <Box title={t.schemas.schema}>
      <div class="filters">
        <Choice
          name="version"
          label={t.schemas.version}
          value={String(of.version)}
          options={optionsOf(of.versions)}
          onChange={(version) => replaceQuery({ version })}
        />
      </div>
      <Facts
        facts={[
          [t.schemas.id, of.id],
          [t.schemas.compatibility, of.compatibility],
          [t.schemas.references, <SourceText key={of.id} of={referenceLines(of) || '–'} />],
        ]}
      />
      <SourceText of={of.schema} />
    </Box>
  );
}

function optionsOf(values: readonly (string | number)[]): (readonly [string, string])[] {
  return values.map((value) => [String(value), String(value)]);
}
