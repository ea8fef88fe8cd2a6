import { connect } from 'node:net';
import { BACKUP_SILENCE_MS_MAX } from '../../admin/backup-limits.js';
import { BrokerError } from '../../base/errors.js';
import { notRunning } from '../background.js';
import { bodyOf, RemoteError, socketFailure } from '../control-client.js';
import { controlPathOf, LineBuffer, REQUEST_BYTES_MAX } from '../control-wire.js';
import type { NodeClient } from './node-client.js';

/** Yields the bytes of a backup of a local or a remote broker. */
export function backupOf(node: NodeClient, signal: AbortSignal, order: object): AsyncGenerator<Uint8Array> {
  if (node.remote === null) return receiveBackup(node.dataPath, signal, order);
  const body = JSON.stringify(order);
  node.remote.announce();
  return node.remote.stream('/api/control/backup', { body, signal, silenceMsMax: BACKUP_SILENCE_MS_MAX });
}

/** Asks a local server for a backup, and yields its bytes. @throws BrokerError RMQ-1009 or RMQ-1015, or a RemoteError. */
export async function* receiveBackup(dataPath: string, signal: AbortSignal, order: object | null = null): AsyncGenerator<Uint8Array> {
  const path = controlPathOf(dataPath);
  const request = order === null ? { verb: 'backup' } : { verb: 'backup', hasOrder: true };
  let isOrderDue = order !== null;
  const socket = connect({ path, signal }, () => socket.write(`${JSON.stringify(request)}\n`));
  socket.setTimeout(BACKUP_SILENCE_MS_MAX, () => socket.destroy(new BrokerError('RMQ-1015', `at ${path}: the backup has stalled`)));
  const buffer = new LineBuffer(REQUEST_BYTES_MAX);
  let line: string | null = null;
  try {
    for await (const chunk of socket as AsyncIterable<Buffer>) {
      if (line !== null) yield chunk;
      else if (isOrderDue && chunk.toString() === '\n') {
        isOrderDue = false;
        socket.write(`${JSON.stringify(order)}\n`);
      } else {
        line = buffer.push(chunk.toString());
        if (line === null) continue;
        bodyOf(line, path);
        yield chunk.subarray(chunk.indexOf('\n') + 1);
      }
    }
  } catch (error) {
    if (error instanceof BrokerError || error instanceof RemoteError) throw error;
    throw socketFailure(error, path) ?? notRunning(dataPath);
  }
}
