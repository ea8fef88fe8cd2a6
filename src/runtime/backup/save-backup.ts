import type { BackupReport, SaveRequest } from '../../admin/backup-report.js';
import { BrokerError } from '../../base/errors.js';
import type { Settings } from '../../settings/schema.js';
import { readArchive } from './archive.js';
import { SIGNATURE } from './frames.js';
import { withLocation } from './open-location.js';
import type { BackupDraft } from './ports.js';

/** `robust-ctl backup`: checks what the broker sends, stores it, and reads it back. A backup that fails is removed. */
export function saveBackup(settings: () => Settings, request: SaveRequest): Promise<BackupReport> {
  return withLocation(request.location, settings, 'RMQ-1043', async (location) => {
    const draft = await location.create(request.overwrites);
    try {
      const report = await copy(request, draft);
      const stored = await draft.finish();
      if (stored !== null) await readArchive(stored, ({ bytes }) => request.onProgress('verifying', bytes, report.bytes));
      await draft.publish();
      return report;
    } catch (error) {
      await draft.discard().catch(() => {}); // The first error says more, and what remains is no valid backup.
      throw error;
    }
  });
}

function copy({ source, onProgress }: SaveRequest, draft: BackupDraft): Promise<BackupReport> {
  let isComplete = false;
  async function* received(): AsyncGenerator<Uint8Array> {
    yield* source;
    if (!isComplete) throw new BrokerError('RMQ-1043', '(the broker closed the connection; it may have stopped)');
  }
  return readArchive(received(), async ({ header, frame: { kind, head, body }, bytes }) => {
    await draft.write(kind === 'header' ? [SIGNATURE, head, body] : [head, body]);
    isComplete = kind === 'end';
    await onProgress('copying', bytes, header.expectedBytes);
  });
}
