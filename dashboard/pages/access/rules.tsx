import type { JSX } from 'preact';
import type { AclRule } from '../../../src/admin/questions/mqtt-access.js';
import type { Kept } from '../../../src/admin/questions/resources.js';
import { ask } from '../../api/ask.js';
import { useAnswer } from '../../api/use-answer.js';
import { AskFirst } from '../../parts/ask-first.js';
import { Empty } from '../../parts/empty.js';
import { plainText } from '../../parts/foreign-text.js';
import { List, useList } from '../../parts/list.js';
import { ProblemNotice } from '../../parts/notice.js';
import { Page } from '../../parts/page.js';
import type { PlaceProps } from '../../shell/route.js';
import { useTenant } from '../../shell/tenant.js';
import { t } from '../../texts/texts.js';
import { RULE_COLUMNS } from './rule-columns.js';
import { NewRule } from './rule-dialog.js';
import { IMPACT_ROWS, RuleImpact } from './rule-impact.js';
import { tenantColumn } from './tenant-column.js';
import { TryOut } from './try-out.js';

/** The access rules of one tenant or of all, in the order in which they are checked. */
export function RulesPage({ query }: PlaceProps): JSX.Element {
  const selected = useTenant();
  const tenant = query.get('tenant') ?? selected;
  const list = useList('mqtt-acl-rule-list', { tenant });
  return (
    <Page title={t.rules.title} about={t.rules.about(tenant)} actions={<NewRule tenant={tenant} onCreated={list.again} />}>
      <List
        list={list}
        caption={t.rules.title}
        empty={<Empty title={t.rules.none} about={t.rules.noneAbout} />}
        keyOf={(rule) => `${rule.tenant} ${rule.name}`}
        columns={[
          ...RULE_COLUMNS,
          ...tenantColumn(list.value?.items),
          { name: t.words.actions, isActions: true, cell: (rule) => <DeleteRule rule={rule} onDone={list.again} /> },
        ]}
      />
      <TryOut tenant={tenant} user="" />
    </Page>
  );
}

export function DeleteRule({ rule, onDone }: { readonly rule: Kept<AclRule>; readonly onDone: () => void }): JSX.Element {
  const onDelete = async (): Promise<string> => {
    await ask('mqtt-acl-rule-delete', { name: rule.name, tenant: rule.tenant, expected: rule.revision }).finally(onDone);
    return '';
  };
  return (
    <AskFirst isForAdmins isDanger isWide action={t.words.delete} about={t.rules.deleteAbout(plainText(rule.name))} onDo={onDelete}>
      <DeleteImpact rule={rule} />
    </AskFirst>
  );
}

/** It is only rendered, and so only asks, while its dialog is open. */
function DeleteImpact({ rule: { tenant, name } }: { readonly rule: AclRule }): JSX.Element {
  const { value, problem } = useAnswer('acl-delete-test', { name, tenant, limit: IMPACT_ROWS });
  return (
    <>
      <ProblemNotice problem={problem} />
      <RuleImpact preview={value} />
    </>
  );
}
