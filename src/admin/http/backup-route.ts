import type { ServerResponse } from 'node:http';
import type { FastifyInstance } from 'fastify';
import { BrokerError } from '../../base/errors.js';
import { BACKUP_ORDER_BYTES_MAX, BACKUP_SILENCE_MS_MAX } from '../backup-limits.js';
import type { AdminAccess } from '../ports.js';
import type { Callers } from './callers.js';
import { ADMIN_OF_ALL } from './roles.js';

/** Streams a backup to a remote robust-ctl. The body is the backup's order as plain text, since it may exceed the API's limits for JSON. */
export function addBackupRoute(app: FastifyInstance, access: Pick<AdminAccess, 'backup'>, callers: Callers): void {
  const options = { config: { needs: ADMIN_OF_ALL }, bodyLimit: BACKUP_ORDER_BYTES_MAX };
  app.post('/api/control/backup', options, async ({ headers, ip, body }, reply) => {
    const authorization = headers.authorization ?? '';
    const caller = callers.ofToken(authorization, ip);
    if (caller === null) throw new BrokerError('RMQ-1032', '(this route needs a token)', { cure: 'Use an API token' });
    if (typeof body !== 'string') throw new BrokerError('RMQ-1036', '(the body must be the order of a backup, as text/plain)');
    const source = access.backup?.(body === '' ? null : body, caller.by);
    if (source === undefined) throw new BrokerError('RMQ-1043', '(this node has only the role meta)');
    const response = reply.hijack().raw;
    response.setTimeout(BACKUP_SILENCE_MS_MAX, () => response.destroy());
    response.writeHead(200, { 'content-type': 'application/octet-stream', 'cache-control': 'no-store', 'x-accel-buffering': 'no' });
    try {
      // Leaving the loop ends the source, which releases its snapshot and logs the outcome.
      for await (const piece of source) {
        if (response.destroyed || callers.ofToken(authorization, ip) === null) break;
        await write(response, piece);
      }
      response.end();
    } catch {
      response.destroy();
    }
  });
}

/** Resolves when the piece is written or the client has gone, so that the client sets the speed. */
function write(response: ServerResponse, piece: Uint8Array): Promise<void> {
  return new Promise((resolve) => {
    response.once('close', resolve);
    response.write(piece, () => {
      response.off('close', resolve);
      resolve();
    });
  });
}
