import { randomUUID } from 'node:crypto';
import type { SavedBackupReport, SaveRequest } from '../../../admin/backup-report.js';
import { BrokerError } from '../../../base/errors.js';
import type { Settings } from '../../../settings/schema.js';
import { Interruption, readArchive, readHeader, reportOf } from './archive.js';
import type { OutcomeOrder, PassOrder } from './backup-order.js';
import { BackupWriter, type Base } from './backup-writer.js';
import { checkChain } from './check-chain.js';
import { absoluteName, detailOf, readManifest, referenceTo, withLink } from './links.js';
import { LINKS_MAX } from './manifest.js';
import { neededKeysOf } from './needed-keys.js';
import { withLocation } from './open-location.js';
import type { BackupLocation } from './ports.js';

const PASSES_MAX = 100;
const RETRY_MS_MIN = 250;
const RETRY_MS_MAX = 4000;

/** `robust-ctl backup`: checks what the broker sends, stores it, and reads it back. A backup that fails is removed. */
export async function saveBackup(settings: () => Settings, request: SaveRequest): Promise<SavedBackupReport> {
  const id = randomUUID();
  const base = await readBase(settings, request);
  const chainGap = request.base === null || base === null ? null : await checkChain(settings, request.base, base.manifest.chain);
  if (chainGap !== null && !request.hasBasesElsewhere)
    throw new BrokerError('RMQ-1043', `(the chain does not lead back to its full backup, which a restore needs: ${chainGap})`, {
      cure: 'Take a full backup, put the link back, or pass --bases-elsewhere if you keep the earlier links in another place',
    });
  return await withLocation(request.location, settings, 'RMQ-1043', async (location) => {
    const draft = await location.create(request.overwrites);
    try {
      if (base !== null && request.overwrites) await refuseOwnLink(location, request.location, base);
      const writer = new BackupWriter(id, base, draft);
      await copyPasses(id, request, base, writer);
      const header = await writer.end();
      const encryptionKeys = neededKeysOf(writer.catalogue);
      const stored = await draft.finish();
      if (stored !== null) await readArchive(stored, ({ bytes }) => request.onProgress('verifying', bytes, writer.bytes));
      await draft.publish();
      if (stored !== null) await reportOutcome(request, { kind: 'outcome', id, error: null, storedBytes: writer.bytes });
      return { ...reportOf({ header, bytes: writer.bytes, objects: writer.objects, passes: writer.passes }), encryptionKeys, chainGap };
    } catch (error) {
      await draft.discard().catch(() => {}); // The first error says more, and what remains is no valid backup.
      await reportOutcome(request, { kind: 'outcome', id, error: textOf(error) });
      throw error;
    }
  });
}

async function readBase(settings: () => Settings, { base, location }: SaveRequest): Promise<Base | null> {
  if (base === null) return null;
  const manifest = await withLink(base, settings, 'RMQ-1043', readManifest);
  const { chain, takenAtMs } = manifest;
  if (chain.length >= LINKS_MAX)
    throw new BrokerError('RMQ-1043', `(the chain of ${base} already has ${LINKS_MAX} links)`, { cure: 'Take a full backup' });
  return { manifest, reference: { id: chain[chain.length - 1], name: referenceTo(base, location), takenAtMs } };
}

async function refuseOwnLink(location: BackupLocation, name: string, { manifest }: Base): Promise<void> {
  const replaced = (await location.exists()) ? await readHeader(location.read()).catch(() => null) : null;
  if (replaced !== null && manifest.chain.includes(replaced.id))
    throw new BrokerError('RMQ-1043', `(the new backup would replace ${name}, which it builds on)`, { cure: 'Choose another name' });
}

/** Asks for passes until one is complete. Each is a new snapshot, and leaves out what the earlier ones have stored. */
async function copyPasses(id: string, request: SaveRequest, base: Base | null, writer: BackupWriter): Promise<void> {
  let [deadlineMs, retryMs] = [0, 0];
  for (let attempt = 1; ; attempt += 1) {
    const order: PassOrder = {
      kind: 'pass',
      id,
      attempt,
      resumes: writer.passes,
      copiedBytes: writer.bytes,
      location: absoluteName(request.location),
      base: request.base === null ? null : absoluteName(request.base),
      clusterId: writer.header?.cluster.id ?? base?.manifest.clusterId ?? null,
      held: writer.holdings.held,
    };
    try {
      return await copyPass(request, order, writer);
    } catch (error) {
      if (!(error instanceof Interruption)) throw error;
      if (attempt === 1 || writer.passes > order.resumes) [deadlineMs, retryMs] = [performance.now() + request.retryForMs, RETRY_MS_MIN];
      if (performance.now() >= deadlineMs || writer.passes >= PASSES_MAX) throw error;
      await request.onInterrupted(detailOf(error), retryMs);
      retryMs = Math.min(2 * retryMs, RETRY_MS_MAX);
    }
  }
}

async function copyPass({ connect, onProgress }: SaveRequest, order: PassOrder, writer: BackupWriter): Promise<void> {
  let isComplete = false;
  async function* received(): AsyncGenerator<Uint8Array> {
    try {
      yield* connect(order);
    } catch (error) {
      const wasReached = writer.passes > 0 || order.attempt > 1;
      throw wasReached ? new Interruption(textOf(error)) : error;
    }
    if (!isComplete) throw new Interruption('the broker closed the connection; it may have stopped');
  }
  await readArchive(received(), async (item) => {
    await writer.take(item);
    isComplete = item.content.kind === 'end';
    await onProgress('copying', writer.bytes, writer.header?.expectedBytes ?? 0);
  });
}

async function reportOutcome({ connect }: SaveRequest, order: OutcomeOrder): Promise<void> {
  try {
    for await (const _ of connect(order));
  } catch {
    // Only `backup-status` shows the outcome. A broker that has stopped, or an older one, does not change it.
  }
}

function textOf(error: unknown): string {
  if (error instanceof BrokerError) return detailOf(error);
  return error instanceof Error ? error.message : String(error);
}
