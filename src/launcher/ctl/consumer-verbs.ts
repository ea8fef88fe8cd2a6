import { CONSUMER_LIST, type ConsumerPage, type ConsumerRow } from '../../admin/questions/consumers.js';
import { TRANSACTION_LIST, type TransactionRow } from '../../admin/questions/transactions.js';
import { type Column, tableText } from './answer-text.js';
import { numberText } from './columns.js';
import { questionVerb } from './question-verb.js';
import type { VerbGroup } from './verb.js';

/* Layouts of the commands that show which consumers are behind, and what holds them back. */

const LAG_COLUMN: Column<ConsumerRow> = ['>LAG', ({ lag, isLowerBound }) => `${numberText(lag)}${isLowerBound ? '+' : ''}`];

export const CONSUMER_VERBS: VerbGroup = {
  topic: 'consumer',
  summary: 'Consumers of all protocols, by lag',
  verbs: [
    questionVerb('consumer list', CONSUMER_LIST, {
      description: 'BLOCKED is the age of the oldest record that an open transaction holds back; see `transaction list`',
      examples: ['consumer list', 'consumer list --stream orders --sort lagMs', 'consumer list --kind session --limit 10 -o json'],
      columns: [
        'name',
        'kind',
        'tenant',
        'state',
        'members',
        LAG_COLUMN,
        ['>TIME LAG', 'lagMs'],
        ['>BLOCKED', 'blockedMs'],
        ['READS', ({ filter, streams }) => filter || streams.join(',') || '-'],
      ],
    }),
  ],
};

/** Names in one cell of a table. */
const NAMES_MAX = 3;

const TRANSACTION_COLUMNS: readonly Column<TransactionRow>[] = [
  'transactionalId',
  'tenant',
  'producerId',
  'state',
  ['>AGE', 'ageMs'],
  ['>TIMEOUT', 'timeoutMs'],
  'heldRecords',
  [
    'PARTITIONS',
    (row) =>
      namesText(
        row.partitions.map(({ stream, partition }) => `${stream}:${partition}`),
        row.partitionCount,
      ),
  ],
  ['BLOCKED GROUPS', (row) => namesText(row.blockedGroups, row.blockedGroupCount)],
];

export const TRANSACTION_VERBS: VerbGroup = {
  topic: 'transaction',
  summary: 'Open Kafka transactions, and the consumer groups that they block',
  verbs: [
    questionVerb('transaction list', TRANSACTION_LIST, {
      examples: ['transaction list', 'transaction list --group ledger', 'transaction list --stream payments -o json'],
      columns: TRANSACTION_COLUMNS,
    }),
  ],
};

/** The section of `stream describe` and `group show`; empty if there is no open transaction. */
export function transactionsText(rows: readonly TransactionRow[]): string {
  if (rows.length === 0) return '';
  return `Open transactions hold back records from read_committed consumers:\n${tableText(rows, TRANSACTION_COLUMNS)}`;
}

/** The section of `stream describe` and `stream delete`; empty if the stream certainly has no readers. */
export function readersText(page: ConsumerPage | null): string {
  if (page === null) return 'The readers of the stream could not be listed.\n';
  const { items, total, silent, isPartial } = page;
  const doubt = silent.length > 0 || isPartial ? 'Not all readers of the stream could be listed.\n' : '';
  if (total === 0) return doubt;
  const more = total > items.length ? `and ${numberText(total - items.length)} more; see \`consumer list --stream\`\n` : '';
  return `The stream is read by:\n${tableText(items, ['name', 'kind', 'protocol', 'state', LAG_COLUMN])}${more}${doubt}`;
}

function namesText(names: readonly string[], total: number): string {
  const more = total > NAMES_MAX ? ` and ${numberText(total - NAMES_MAX)} more` : '';
  return `${names.slice(0, NAMES_MAX).join(',') || '-'}${more}`;
}
