import type { AclRule } from '../../../src/admin/questions/mqtt-access.js';
import { Badge } from '../../parts/badge.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { count } from '../../parts/numbers.js';
import type { Column } from '../../parts/table.js';
import { t } from '../../texts/texts.js';

export const RULE_COLUMNS: readonly Column<AclRule>[] = [
  { name: t.words.name, cell: ({ name }) => <ForeignText of={name} lengthMax={60} /> },
  {
    name: t.rules.permission,
    cell: ({ permission }) => <Badge tone={permission === 'allow' ? 'good' : 'bad'}>{t.rules.permissions[permission]}</Badge>,
  },
  {
    name: t.rules.who,
    cell: ({ principal: { kind, value } }) => (
      <>
        {t.rules.kinds[kind]} {value !== '' && <ForeignText of={value} lengthMax={60} />}
      </>
    ),
  },
  { name: t.rules.actions, cell: actionsText },
  { name: t.rules.appliesTo, cell: ({ filter }) => <ForeignText of={filter} lengthMax={80} /> },
  { name: t.rules.order, isNumber: true, isExtra: true, cell: ({ order }) => count(order) },
];

function actionsText({ actions, qos, retain }: AclRule): string {
  const limits = [qos.length > 0 && `${t.client.qos} ${qos.join(', ')}`, retain !== 'any' && t.rules.retain[retain]].filter(Boolean);
  return `${actions.join(', ')}${limits.length === 0 ? '' : ` (${limits.join('; ')})`}`;
}
