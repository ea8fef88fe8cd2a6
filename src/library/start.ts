import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import type { Broker, BrokerAddresses, start as declaredStart, StartOptions } from './api.js';
import { ChildBroker } from './child-broker.js';
import { settingsFileText } from './settings-file.js';

/* The entry of `import { start } from 'robustmq'`. It runs in the user's process, so it installs no handler and loads none of the broker. */

export const start: typeof declaredStart = async (options: StartOptions = {}): Promise<Broker> => {
  const { settings = {}, env, ...others } = options;
  const [unknown] = Object.keys(others);
  if (unknown !== undefined) throw new TypeError(`start() has no option "${unknown}". Its options are "settings" and "env".`);

  const folder = mkdtempSync(resolve(tmpdir(), 'robustmq-'));
  const removeFolder = (): void => rmSync(folder, { recursive: true, force: true });
  let child: ChildBroker | undefined;
  try {
    const dataPath = dataPathOf(settings['data_path'] ?? join(folder, 'data'));
    const settingsPath = join(folder, 'settings.toml');
    writeFileSync(settingsPath, settingsFileText(dataPath, settings), { mode: 0o600 });
    child = new ChildBroker({ folder, settingsPath, dataPath, env });
    return brokerOf(child, await child.waitUntilReady(), dataPath, removeFolder);
  } catch (error) {
    await child?.stop();
    removeFolder();
    throw error;
  }
};

function dataPathOf(value: unknown): string {
  if (typeof value !== 'string' || value === '') throw new TypeError('The setting data_path must be the path of a folder.');
  return resolve(value);
}

function brokerOf(child: ChildBroker, listeners: Broker['listeners'], dataPath: string, removeFolder: () => void): Broker {
  const stop = async (): Promise<void> => {
    const failure = await child.stop();
    removeFolder();
    if (failure !== null) throw failure;
  };
  return {
    addresses: addressesOf(listeners),
    listeners,
    dataPath,
    pid: child.pid,
    ctl: (...args) => child.ctl(args),
    log: () => child.log(),
    stop,
    [Symbol.asyncDispose]: stop,
  };
}

function addressesOf(listeners: Broker['listeners']): BrokerAddresses {
  const url = (name: string): string => listeners[name] ?? '';
  const hostAndPort = (name: string): string => url(name).replace(/^.*:\/\//, '');
  return {
    mqtt: url('mqtt.tcp'),
    webSocket: url('mqtt.ws'),
    kafka: hostAndPort('kafka.tcp'),
    amqp: url('amqp.tcp'),
    rocketmq: hostAndPort('rocketmq.name_server'),
    rocketmqGrpc: hostAndPort('rocketmq.grpc'),
    http: url('http'),
  };
}
