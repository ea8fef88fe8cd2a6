import { connect, Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import pg from 'pg';
import { sharedLookup } from '../../base/host-lookups.js';
import type { PostgresqlSettings } from '../../settings/auth-source-schema.js';
import type { Connection } from './questions.js';
import { type SourceTls, serverName } from './tls-options.js';

const CANCEL_MS_MAX = 1000;
const CANCEL_REQUEST = 80_877_102;
const SSL_REQUEST = 80_877_103;

/** @param onCancel is given the end of each request that a server forgets a question. */
export function openPostgresql(
  settings: PostgresqlSettings,
  tls: SourceTls | null,
  onCancel: (done: Promise<void>) => void,
): Connection<pg.Client> {
  const { host, port, user, password, database } = settings;
  const socket = new Socket();
  // The driver connects the socket itself, and has no option for the look-up. A host that begins with a slash is a Unix socket.
  const connectWith = socket.connect.bind(socket);
  if (!host.startsWith('/')) socket.connect = () => connectWith({ host, port, lookup: sharedLookup });
  const client = new pg.Client({
    ...{ host, port, user, password, database, application_name: 'robustmq' },
    ...{ ssl: tls ?? false, stream: () => socket },
  });
  let isOpen = true;
  const onEnd = (): void => {
    isOpen = false;
  };
  client.on('end', onEnd).on('error', onEnd);
  return {
    ready: client.connect(),
    isOpen: () => isOpen && !socket.destroyed,
    end: (isAsked) => {
      isOpen = false;
      if (isAsked) {
        onCancel(cancel(settings, tls, Reflect.get(client, 'processID'), Reflect.get(client, 'secretKey')));
        socket.destroy();
        return;
      }
      void client.end().catch(() => {});
      setImmediate(() => socket.destroy()); // Its good-bye is written by then, and nobody waits for another.
    },
  };
}

/**
 * Without it a server goes on with a question that nobody waits for, as on a locked table, with a process for each. Done when the server has heard it, or
 * when that takes too long.
 *
 *     CancelRequest => length:i32 = 16, code:i32, process:i32, secret:i32        PostgreSQL, Message Formats
 *     SSLRequest    => length:i32 = 8, code:i32          answered by "S" for yes
 */
function cancel({ host, port }: PostgresqlSettings, tls: SourceTls | null, process: unknown, secret: unknown): Promise<void> {
  if (typeof process !== 'number' || typeof secret !== 'number') return Promise.resolve(); // It never said who answers.
  return new Promise((resolve) => {
    const socket = connect({ host, port, lookup: sharedLookup });
    const timer = setTimeout(() => socket.destroy(), CANCEL_MS_MAX);
    socket
      .on('error', () => {})
      .once('close', () => {
        clearTimeout(timer);
        resolve();
      });
    const request = message(CANCEL_REQUEST, process, secret);
    if (tls === null) {
      socket.write(request);
      return;
    }
    socket.write(message(SSL_REQUEST));
    socket.once('data', (answer: Buffer) => {
      if (answer.toString() !== 'S') socket.destroy();
      else
        connectTls({ ...tls, socket, host, ...serverName(host) })
          .on('error', () => socket.destroy())
          .write(request);
    });
  });
}

function message(...words: readonly number[]): Buffer {
  const bytes = Buffer.alloc(4 + 4 * words.length);
  for (const [index, word] of [bytes.length, ...words].entries()) bytes.writeInt32BE(word, 4 * index);
  return bytes;
}
