import { connect, type Socket } from 'node:net';
import { AbstractConnector, Redis } from 'ioredis';
import { sharedLookup } from '../../base/host-lookups.js';
import type { RedisSettings } from '../../settings/auth-source-schema.js';
import type { Connection } from './questions.js';
import { SourceOutage } from './source.js';
import { type SourceTls, serverName } from './tls-options.js';

/** So that firewalls do not forget it, and its end is heard. */
const KEEP_ALIVE_MS = 30_000;

/**
 * A connection to Redis, ready once the database is selected. Its driver would select it too, but go on in database 0 if it may not, with the accounts
 * that are there.
 */
export function openRedis(settings: RedisSettings, tls: SourceTls | null): Connection<Redis> {
  const { host, port, user, password, database, timeout } = settings;
  const client = new Redis({
    ...{ host, port, lazyConnect: true, connectTimeout: timeout, keepAlive: KEEP_ALIVE_MS },
    ...(user === '' ? {} : { username: user }),
    ...(password === '' ? {} : { password }),
    ...(tls === null ? { Connector: plainConnectorTo(host, port) } : { tls: { ...tls, ...serverName(host), lookup: sharedLookup } }),
    enableReadyCheck: false, // It asks INFO, which a user who may only read accounts may not, and then writes to the console.
    retryStrategy: () => null, // The next question opens another connection.
  });
  let why: Error | null = null;
  client.on('error', (error: Error) => {
    why ??= error;
  });
  let isOpen = true;
  client.on('end', () => {
    isOpen = false;
  });
  const end = (): void => {
    isOpen = false;
    const { stream } = client;
    client.disconnect();
    stream?.destroy(); // By itself it waits two seconds for the other side.
  };
  const logIn = async (): Promise<Redis> => {
    try {
      await client.connect();
    } catch (error) {
      end();
      throw why ?? error; // Its own sentence is that the connection is closed.
    }
    if (database === 0) return client;
    try {
      await client.select(database);
    } catch (cause) {
      end();
      throw new SourceOutage(`database ${database} cannot be selected: ${cause instanceof Error ? cause.message : ''}`, { cause });
    }
    return client;
  };
  return { ready: logIn(), isOpen: () => isOpen, end };
}

/** The driver's own connector passes the option `lookup` on only to a TLS socket. */
function plainConnectorTo(host: string, port: number): new () => AbstractConnector {
  return class extends AbstractConnector {
    constructor() {
      super(0); // The time that a disconnection waits for the server, in milliseconds.
    }

    override async connect(): Promise<Socket> {
      this.stream = connect({ host, port, lookup: sharedLookup }).once('error', (error) => {
        this.firstError = error;
      });
      return this.stream;
    }
  };
}
