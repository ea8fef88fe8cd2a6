import { connect, type Socket } from 'node:net';
import { type Connection as Client, createConnection } from 'mysql2/promise';
import { sharedLookup } from '../../base/host-lookups.js';
import type { MysqlSettings } from '../../settings/auth-source-schema.js';
import type { Connection } from './questions.js';
import type { SourceTls } from './tls-options.js';

export function openMysql(settings: MysqlSettings, tls: SourceTls | null): Connection<Client> {
  const { host, port, user, password, database, timeout } = settings;
  let socket: Socket | null = null;
  let client: Client | null = null;
  let isOpen = true;
  const onEnd = (): void => {
    isOpen = false;
  };
  const logIn = async (): Promise<Client> => {
    client = await createConnection({
      ...{ host, port, user, password, database, connectTimeout: timeout },
      // By default it trusts any certificate of the authority, whatever its host.
      ...(tls === null ? {} : { ssl: { ...tls, verifyIdentity: tls.rejectUnauthorized } }),
      stream: () => {
        socket = connect({ host, port, lookup: sharedLookup }).setNoDelay(true).once('close', onEnd);
        return socket;
      },
    });
    return client.on('error', onEnd).on('end', onEnd);
  };
  return {
    ready: logIn(),
    isOpen: () => isOpen,
    end: (isAsked) => {
      isOpen = false;
      if (!isAsked) void client?.end().catch(() => {}); // Its good-bye is written by the next turn, and nobody waits for another.
      setImmediate(() => socket?.destroy()); // The driver leaves it to the other side, which may be gone. The server ends a question then whose client is.
    },
  };
}
