import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connectAsync } from 'mqtt';
import { said } from '../../clients/run-ctl.js';
import { BrokerProcess } from '../../harness/broker-process.js';
import { freePort } from '../../harness/free-port.js';
import { eventually } from '../../resilience/deadline.js';
import { TestAuthority } from '../../runtime/test-authority.js';
import { PASSWORD } from '../suite/stored-reading.js';

/** The other side of a connector. Its users `sink` and `admin` have PASSWORD, and its certificate is for localhost only. */
export interface OtherBroker {
  readonly port: number;
  readonly tlsPort: number;
  readonly ca: string;
  /** Changes the password of `sink`, or changes it back. */
  setPasswordValid(isValid: boolean): Promise<void>;
  kill(): Promise<void>;
  restart(): Promise<void>;
  close(): Promise<void>;
}

export function localhostAuthority(): TestAuthority {
  const authority = new TestAuthority('of connectors');
  authority.issue('server', '/CN=localhost', 'DNS:localhost');
  return authority;
}

const SERVER_BUSY = 0x89;

/** Returns false only if the broker is busy. Any other refusal fails the test. */
async function canLogIn(url: string, username: string): Promise<boolean> {
  const options = { username, password: PASSWORD, protocolVersion: 5, reconnectPeriod: 0 } as const;
  const client = await connectAsync(url, options, false).catch((error: { code?: number }) =>
    error.code === SERVER_BUSY ? null : Promise.reject(error),
  );
  await client?.endAsync();
  return client !== null;
}

export async function startSecondRobustmq(
  protocol: 'kafka' | 'amqp' | 'mqtt',
  ...more: readonly string[]
): Promise<OtherBroker & { readonly broker: BrokerProcess }> {
  const [port, tlsPort] = [await freePort(), await freePort()];
  const authority = localhostAuthority();
  const tls = ['enabled=true', `port=${tlsPort}`, `cert=${authority.path('server.pem')}`, `key=${authority.path('server.key')}`];
  const listeners = ['tcp.enabled=true', `tcp.port=${port}`, ...tls.map((setting) => `tls.${setting}`)];
  const broker = new BrokerProcess({
    settings: [...listeners.map((setting) => `${protocol}.${setting}`), 'auth.anonymous=false', ...more],
  });
  const setPassword = async (verb: string, user: string, password: string): Promise<void> => {
    const file = join(authority.folder, 'password');
    writeFileSync(file, password);
    await said(broker, 'user', verb, user, '--password-file', file);
  };
  await broker.start();
  for (const user of ['sink', 'admin']) {
    await setPassword('add', user, PASSWORD);
    // The first login computes a hash at a low priority, which a busy machine may not finish in time. The broker remembers the result.
    await eventually(`${user} can log in`, () => canLogIn(broker.url, user), 60_000);
  }
  return {
    broker,
    port,
    tlsPort,
    ca: authority.read('ca.pem').toString(),
    setPasswordValid: (isValid) => setPassword('passwd', 'sink', isValid ? PASSWORD : 'another password'),
    kill: async () => void (await broker.kill()),
    restart: async () => void (await broker.start()),
    close: () => broker.dispose(),
  };
}
