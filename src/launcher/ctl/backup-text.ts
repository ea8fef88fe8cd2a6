import type { BackupProgress, BackupReport } from '../../admin/backup-report.js';
import { bytesText, counted, facts, printable, secondText } from './columns.js';
import type { ProgressLine } from './progress-line.js';

const PROGRESS_MS = 200;

/** @param end the last sentence, which says what was done. */
export function backupText({ takenAtMs, version, clusterId, bytes, lanes, objects, warnings }: BackupReport, end: string): string {
  const summary = facts([
    ['Taken', `${secondText(takenAtMs)}, by version ${version}`],
    ['Cluster', printable(clusterId)],
    ['Size', `${bytesText(bytes)}, from ${counted(lanes, 'lane')}${objects === 0 ? '' : ` and ${counted(objects, 'remote object')}`}`],
  ]);
  return `${summary}${warnings.map((warning) => `warning: ${printable(warning)}\n`).join('')}\n${end}\n`;
}

export function progressOn(line: ProgressLine): BackupProgress {
  let shownMs = 0;
  return (phase, bytes, expectedBytes) => {
    if (performance.now() - shownMs < PROGRESS_MS) return;
    shownMs = performance.now();
    line.show(`${phase}: ${bytesText(bytes)} of about ${bytesText(Math.max(bytes, expectedBytes))}`);
  };
}
