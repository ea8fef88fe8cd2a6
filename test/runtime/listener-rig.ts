import assert from 'node:assert/strict';
import type { Socket } from 'node:net';
import type { RunningNode } from '../../src/runtime/main/node.js';
import { SETTINGS_SCHEMA, type Settings } from '../../src/settings/schema.js';
import { settingsFor } from './running-node.js';

/** mqtt.tls as given, the other default listeners off, and further ones. */
export function settingsWith(transport: 'native' | 'node', tls: object, listeners: readonly object[] = [], hasHttp = false): Settings {
  const { data_path } = settingsFor(transport, 3);
  return SETTINGS_SCHEMA.parse({
    data_path,
    runtime: { shards: 3, transport },
    kafka: { tcp: { enabled: false } },
    amqp: { tcp: { enabled: false }, management: { enabled: false } },
    rocketmq: { name_server: { enabled: false }, broker: { enabled: false }, grpc: { enabled: false } },
    mqtt: { tcp: { port: 0 }, ws: { enabled: false }, wss: { enabled: false }, tls: { port: 0, ...tls }, listeners },
    grpc: { enabled: false },
    http: { port: 0, enabled: hasHttp },
  });
}

export function listenerOf(node: RunningNode, name: string): { readonly url: string; readonly host: string; readonly port: number } {
  return node.listeners.find((listener) => listener.name === name) ?? assert.fail(`there is ${name}`);
}

/** Also with an error, which is not what it is about. */
export async function closed(socket: Socket): Promise<void> {
  socket.on('error', () => {});
  socket.resume();
  if (!socket.closed) await new Promise<void>((resolve) => socket.once('close', () => resolve()));
}
