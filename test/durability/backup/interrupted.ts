import assert from 'node:assert/strict';
import { setTimeout as delay } from 'node:timers/promises';
import type { BackupReport } from '../../../src/admin/backup-report.js';
import { receiveBackup } from '../../../src/launcher/ctl/receive-backup.js';
import { saveBackup } from '../../../src/runtime/operations/backup/save-backup.js';
import { WAIT_MS } from '../tiered-broker.js';

export interface Disturbance {
  readonly afterBytes: number;
  readonly run: () => Promise<unknown>;
}

/** Takes a backup, and reads nothing during each disturbance. The broker's side then stays where it is. */
export async function disturbedBackup(
  { dataPath }: { readonly dataPath: string },
  location: string,
  base: string | null,
  ...disturbances: Disturbance[]
): Promise<BackupReport> {
  const report = await saveBackup(() => assert.fail('a file needs no settings'), {
    location,
    base,
    overwrites: false,
    hasBasesElsewhere: false,
    retryForMs: WAIT_MS,
    connect: (order) => receiveBackup(dataPath, new AbortController().signal, order),
    onInterrupted: (_why, waitMs) => delay(waitMs),
    onProgress: async (phase, bytes) => {
      if (phase === 'copying' && disturbances.length > 0 && bytes >= disturbances[0].afterBytes) await disturbances.shift()?.run();
    },
  });
  assert.equal(disturbances.length, 0);
  return report;
}
