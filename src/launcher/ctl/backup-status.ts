import { BACKUP_STATUS, type BackupRow } from '../../admin/questions/backups.js';
import { bytesText, columns, secondText } from './columns.js';
import { questionVerb } from './question-verb.js';
import type { Verb } from './verb.js';

export const BACKUP_STATUS_VERB: Verb = questionVerb('backup-status', BACKUP_STATUS, {
  examples: ['backup-status', 'backup-status -o json', 'backup-status --data-path ./data'],
  text: ({ running, latest }) => {
    const rows = running === null ? latest : [running, ...latest];
    if (rows.length === 0) return 'No backups are recorded. `robust-ctl backup FILE` makes one.\n';
    return columns(['STARTED', 'KIND', 'STATE', 'COPIED', 'LOCATION', 'ERROR'], rows.map(cellsOf));
  },
});

function cellsOf({ startedAtMs, kind, state, copiedBytes, storedBytes, expectedBytes, location, error }: BackupRow): string[] {
  const total = state === 'copying' ? ` of about ${bytesText(expectedBytes)}` : '';
  return [secondText(startedAtMs), kind, state, bytesText(storedBytes ?? copiedBytes) + total, location || '-', error || '-'];
}
