import assert from 'node:assert/strict';
import type { Socket } from 'node:net';
import type { RunningNode } from '../../src/runtime/main/node.js';
import type { Settings } from '../../src/settings/schema.js';
import { settingsWithListeners } from '../harness/settings.js';
import { settingsFor } from './running-node.js';

/** mqtt.tls as given, the other default listeners off, and further ones. */
export function settingsWith(transport: 'native' | 'node', tls: object, listeners: readonly object[] = [], hasHttp = false): Settings {
  const { data_path } = settingsFor(transport, 3);
  return settingsWithListeners(['mqtt.tcp', 'mqtt.tls'], {
    data_path,
    runtime: { shards: 3, transport },
    mqtt: { tls, listeners },
    http: { enabled: hasHttp },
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
