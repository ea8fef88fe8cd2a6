import { join } from 'node:path';
import * as z from 'zod';
import { BACKUP_RESULTS_MAX, BACKUP_ROW, type BackupRow } from '../../../admin/questions/backups.js';
import type { Clock } from '../../../base/clock.js';
import type { Logger } from '../../../base/logger.js';
import { readJsonFile, writeJsonFile } from '../../core/data-directory/json-file.js';

export const CLIENT_GONE = 'the client went away';

/** The latest backups that were taken through this node. Only operators read them, so a fault of the file fails no backup. */
export class BackupHistory {
  readonly #path: string;
  readonly #clock: Clock;
  readonly #log: Logger;
  /** The backups by their id, oldest first. */
  readonly #rows = new Map<string, BackupRow>();

  constructor(dataPath: string, clock: Clock, log: Logger) {
    this.#path = join(dataPath, 'backups.json');
    this.#clock = clock;
    this.#log = log;
    try {
      for (const row of readJsonFile(this.#path, z.array(BACKUP_ROW)) ?? [])
        this.#rows.set(row.id, row.state === 'copying' ? { ...row, state: 'interrupted', error: 'the node stopped' } : row);
    } catch (error) {
      log.warn('backup.history', 'the list of earlier backups cannot be read', { error });
    }
  }

  get rows(): BackupRow[] {
    return [...this.#rows.values()];
  }

  /** A backup begins, or goes on after an interruption. */
  begin(backup: Pick<BackupRow, 'id' | 'kind' | 'location' | 'resumes' | 'copiedBytes'>): void {
    const startedAtMs = this.#rows.get(backup.id)?.startedAtMs ?? Math.floor(this.#clock.nowMs());
    this.#rows.set(backup.id, { ...backup, state: 'copying', startedAtMs, endedAtMs: null, expectedBytes: backup.copiedBytes, error: '' });
    const ended = this.rows.filter(({ state }) => state !== 'copying');
    for (const { id } of ended.slice(0, -BACKUP_RESULTS_MAX)) this.#rows.delete(id);
    this.#save();
  }

  onProgress(id: string, copiedBytes: number, expectedBytes: number): void {
    const row = this.#rows.get(id);
    if (row !== undefined) this.#rows.set(id, { ...row, copiedBytes, expectedBytes: Math.max(copiedBytes, expectedBytes) });
  }

  end(id: string, state: Exclude<BackupRow['state'], 'copying'>, error = '', storedBytes?: number): void {
    const row = this.#rows.get(id);
    // Both the node and robust-ctl report a failure, and the first has its cause.
    if (row === undefined || (row.state === 'failed' && row.error !== CLIENT_GONE)) return;
    const expectedBytes = state === 'sent' ? row.copiedBytes : row.expectedBytes;
    const stored = storedBytes === undefined ? {} : { storedBytes };
    this.#rows.set(id, { ...row, ...stored, state, error, expectedBytes, endedAtMs: Math.floor(this.#clock.nowMs()) });
    this.#save();
  }

  #save(): void {
    try {
      writeJsonFile(this.#path, this.rows);
    } catch (error) {
      this.#log.warn('backup.history', 'the list of backups cannot be written', { error });
    }
  }
}
