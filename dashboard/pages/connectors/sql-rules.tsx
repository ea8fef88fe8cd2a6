import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { RuleFindings, RuleRow } from '../../../src/admin/questions/sql-rules.js';
import { ask } from '../../api/ask.js';
import { useAnswer } from '../../api/use-answer.js';
import { AskFirst } from '../../parts/ask-first.js';
import { Empty } from '../../parts/empty.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { Opened, openedOf, textOf } from '../../parts/form.js';
import { List, useList } from '../../parts/list.js';
import { ProblemNotice } from '../../parts/notice.js';
import { Box, Facts, Page } from '../../parts/page.js';
import { mayChange } from '../../shell/operator.js';
import { goTo, linkTo, type PlaceProps } from '../../shell/route.js';
import { useTenant } from '../../shell/tenant.js';
import { t } from '../../texts/texts.js';
import { listed } from '../consumers/consumer-cells.js';
import { ConnectorLink, keyOfNamed, OriginBadge, RuleLink, SourceText, tenantOf } from './connector-parts.js';
import { Findings } from './findings.js';
import { NameFields } from './name-fields.js';
import { RuleTrial, SqlEditor } from './rule-trial.js';

export function SqlRulesPage(): JSX.Element {
  const list = useList('rule-list', { tenant: useTenant() });
  const [saved, setSaved] = useState<RuleFindings | null>(null);
  const onCreate = async (fields: FormData): Promise<string> => {
    const rule = { tenant: tenantOf(fields), name: textOf(fields, 'name'), sql: textOf(fields, 'sql') };
    const answer = await ask('rule-create', rule);
    setSaved(answer);
    list.again();
    return answer.text;
  };
  const create = (
    <AskFirst isForAdmins isMain isWide action={t.sqlRules.create} submit={t.words.create} about={t.sqlRules.createAbout} onDo={onCreate}>
      <NameFields of={undefined} />
      <SqlEditor sql="" />
    </AskFirst>
  );
  return (
    <Page title={t.sqlRules.title} about={t.sqlRules.about} actions={create}>
      <Findings of={saved} />
      <List
        list={list}
        caption={t.sqlRules.title}
        empty={<Empty title={t.sqlRules.none} command="robust-ctl rule create --help" />}
        keyOf={keyOfNamed}
        columns={[
          { name: t.words.name, cell: ({ tenant, name }) => <RuleLink tenant={tenant} name={name} showsTenant /> },
          { name: t.connectors.inputs.sql, isWide: true, cell: ({ sql }) => <ForeignText of={sql.replace(/\s+/g, ' ')} lengthMax={140} /> },
          { name: t.connectors.usedBy, cell: (rule) => <SinkLinks of={rule} /> },
        ]}
      />
    </Page>
  );
}

export function SqlRulePage({ rest }: PlaceProps): JSX.Element {
  const [tenant, name = ''] = rest;
  const { value: rule, problem, again } = useAnswer('rule-show', { name, tenant });
  const [saved, setSaved] = useState<RuleFindings | null>(null);
  const parent = { title: t.sqlRules.title, link: linkTo(['sql-rules']) };
  const onSave = async (fields: FormData): Promise<string> => {
    const answer = await ask('rule-update', { name, tenant, sql: textOf(fields, 'sql'), expected: openedOf(fields) }).finally(again);
    setSaved(answer);
    return answer.text;
  };
  const onDelete = async (): Promise<string> => {
    await ask('rule-delete', { name, tenant });
    goTo(parent.link);
    return '';
  };
  const actions = rule?.origin === 'command' && (
    <>
      <AskFirst isForAdmins isWide action={t.words.edit} submit={t.words.save} about={t.sqlRules.editAbout} onDo={onSave}>
        <NameFields of={rule} />
        <SqlEditor sql={rule.sql} />
        <Opened value={rule.revision} />
      </AskFirst>
      <AskFirst isForAdmins isDanger action={t.words.delete} about={t.sqlRules.deleteAbout} onDo={onDelete} />
    </>
  );
  return (
    <Page title={name} parent={parent} badges={rule && <OriginBadge of={rule} />} actions={actions}>
      <ProblemNotice problem={problem} />
      <Findings of={saved} />
      {rule !== null && (
        <>
          <Box title={t.connectors.definition}>
            <SourceText of={rule.sql} />
            <Facts facts={[[t.connectors.usedBy, <SinkLinks key={name} of={rule} />]]} />
          </Box>
          {mayChange() && (
            <Box title={t.sqlRules.test}>
              <form key={rule.sql} class="wide" onSubmit={(event) => event.preventDefault()}>
                <NameFields of={rule} />
                <input type="hidden" name="sql" value={rule.sql} />
                <RuleTrial />
              </form>
            </Box>
          )}
        </>
      )}
    </Page>
  );
}

function SinkLinks({ of: { tenant, usedBy } }: { readonly of: RuleRow }): JSX.Element {
  return (
    <>{usedBy.length === 0 ? '–' : listed(usedBy.map((name) => <ConnectorLink key={name} kind="sink" tenant={tenant} name={name} />))}</>
  );
}
