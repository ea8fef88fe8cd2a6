import type { JSX } from 'preact';
import type { BackupRow } from '../../../src/admin/questions/backups.js';
import { useAnswer } from '../../api/use-answer.js';
import { Badge } from '../../parts/badge.js';
import { Empty } from '../../parts/empty.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { nodeColumn } from '../../parts/node-column.js';
import { ProblemNotice } from '../../parts/notice.js';
import { count, duration, moment, size } from '../../parts/numbers.js';
import { Page, Silent, type Tone } from '../../parts/page.js';
import { Prose } from '../../parts/prose.js';
import { Stats } from '../../parts/stats.js';
import { type Column, Table } from '../../parts/table.js';
import { Bar } from '../../parts/usage.js';
import { t } from '../../texts/texts.js';

const AGAIN_MS = 2000;
const TONES: Readonly<Record<BackupRow['state'], Tone>> = {
  copying: 'plain',
  interrupted: 'warning',
  sent: 'plain',
  saved: 'good',
  failed: 'bad',
};

const COLUMNS: readonly Column<BackupRow>[] = [
  { name: t.backups.started, cell: ({ startedAtMs }) => moment(startedAtMs) },
  {
    name: t.words.state,
    isWide: true,
    cell: ({ state, error }) => (
      <>
        <Badge tone={TONES[state]}>{t.backups.states[state]}</Badge> {error !== '' && <ForeignText of={error} lengthMax={1000} />}
      </>
    ),
  },
  {
    name: t.backups.location,
    isWide: true,
    cell: ({ location }) => (location === '-' ? t.backups.standardOutput : <ForeignText of={location || '–'} />),
  },
  { name: t.words.type, cell: ({ kind }) => t.backups.kinds[kind] },
  { name: t.words.size, isNumber: true, cell: ({ copiedBytes, storedBytes }) => size(storedBytes ?? copiedBytes) },
  {
    name: t.backups.duration,
    isNumber: true,
    cell: ({ startedAtMs, endedAtMs }) => (endedAtMs === null ? '–' : duration(endedAtMs - startedAtMs)),
  },
  { name: t.backups.resumes, isNumber: true, isExtra: true, cell: ({ resumes }) => count(resumes) },
];

export function BackupsPage(): JSX.Element {
  const { value, problem } = useAnswer('backup-status', {}, { everyMs: AGAIN_MS });
  const running = value?.running;
  const rows = value && (running ? [running, ...value.latest] : value.latest);
  const verified = value?.latest.find(({ state }) => state === 'saved');
  return (
    <Page title={t.backups.title} about={<Prose of={t.backups.about} />}>
      <ProblemNotice problem={problem} />
      <Silent of={value} />
      {rows !== null && rows.length > 0 && (
        <Stats
          stats={[
            {
              label: t.backups.lastVerified,
              value: verified ? t.parts.ago(duration(Math.max(0, Date.now() - verified.startedAtMs))) : t.backups.noneListed,
            },
            {
              label: t.backups.running,
              value: running ? t.backups.progress(size(running.copiedBytes), size(running.expectedBytes)) : t.backups.noneRunning,
              about: running && <Bar label={t.backups.running} share={running.copiedBytes / running.expectedBytes} />,
            },
          ]}
        />
      )}
      <Table
        caption={t.backups.title}
        rows={rows}
        empty={<Empty title={t.backups.none} about={t.backups.noneAbout} command="robust-ctl backup first.backup" />}
        keyOf={({ id, node }) => `${id} ${node}`}
        columns={[...COLUMNS, ...nodeColumn(rows ?? [], ({ node }) => node)]}
      />
    </Page>
  );
}
