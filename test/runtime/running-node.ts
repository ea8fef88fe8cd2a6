import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import mqtt from 'mqtt';
import { RecordingLogger } from '../../src/base/logger.js';
import { loadNative } from '../../src/native/binding.js';
import { type RunningNode, startNode } from '../../src/runtime/main/node.js';
import type { Watching } from '../../src/runtime/main/parts.js';
import type { Settings } from '../../src/settings/schema.js';
import { reportLogRecord } from '../harness/failure-log.js';
import { settingsWithListeners } from '../harness/settings.js';
import { eventually } from '../resilience/deadline.js';

/** Of one test. On a busy machine all takes its time, and where all is well nobody waits for it. */
export const DEADLINE_MS: number = 90_000;
export const TRANSPORTS: readonly ('native' | 'node')[] =
  'unavailable' in loadNative() ? (['node'] as const) : (['native', 'node'] as const);

/**
 * Settings with a data directory of their own, which goes with the process. MQTT over TCP and WebSocket is all that is served: what TLS, gRPC and
 * HTTP load and make is a good part of a start.
 */
export function settingsFor(transport: 'native' | 'node', shards: number, engine: 'auto' | 'uws' | 'ws' = 'auto'): Settings {
  const settings = settingsWithAllPorts(transport, shards, engine);
  const { mqtt, grpc, http } = settings;
  return {
    ...settings,
    mqtt: { ...mqtt, tls: { ...mqtt.tls, enabled: false }, wss: { ...mqtt.wss, enabled: false } },
    grpc: { ...grpc, enabled: false },
    http: { ...http, enabled: false },
  };
}

/** Anonymous clients stay welcome after the first user. */
export function keepingAnonymous(settings: Settings): Settings {
  return { ...settings, auth: { ...settings.auth, anonymous: true } };
}

/** As `settingsFor`, and every port of MQTT and of operators is served that is by default. */
export function settingsWithAllPorts(transport: 'native' | 'node', shards: number, engine: 'auto' | 'uws' | 'ws' = 'auto'): Settings {
  const directory = mkdtempSync(join(tmpdir(), 'robustmq-node-'));
  process.on('exit', () => rmSync(directory, { recursive: true, force: true }));
  return settingsWithListeners(['mqtt.tcp', 'mqtt.ws', 'mqtt.tls', 'mqtt.wss', 'grpc', 'http'], {
    data_path: directory,
    runtime: { shards, transport },
    mqtt: { ws: { engine } },
  });
}

export async function withNode(
  settings: Settings,
  run: (node: RunningNode, log: RecordingLogger) => Promise<void>,
  watching: Watching = {},
): Promise<void> {
  const log = new RecordingLogger();
  const node = await startNode(settings, log, watching);
  try {
    await run(node, log);
  } catch (error) {
    for (const { level, event, sentence, fields } of log.records) reportLogRecord(level, event, sentence, fields);
    throw error;
  } finally {
    await node.stop();
  }
}

function connectionsByShard(node: RunningNode): number[] {
  return Array.from({ length: node.shardCount }, (_, shard) => node.connectionsOf(shard));
}

/** @param options for TLS. */
export function open(url: string, options: mqtt.IClientOptions = {}): Promise<mqtt.MqttClient> {
  return mqtt.connectAsync(url, { reconnectPeriod: 0, protocolVersion: 5, ...options });
}

export function nextMessage(client: mqtt.MqttClient): Promise<string> {
  return new Promise((resolve) => client.once('message', (topic, payload) => resolve(`${topic} ${payload}`)));
}

/** Opens clients until each of these shards has got one. */
export async function clientsOn(node: RunningNode, url: string, shards: readonly number[]): Promise<mqtt.MqttClient[]> {
  const byShard = new Map<number, mqtt.MqttClient>();
  const others: mqtt.MqttClient[] = [];
  while (shards.some((shard) => !byShard.has(shard))) {
    assert.ok(others.length < 200, 'every shard gets connections');
    const before = connectionsByShard(node);
    const client = await open(url);
    await eventually('the connection is counted', () => connectionsByShard(node).some((count, shard) => count > before[shard]));
    const shard = connectionsByShard(node).findIndex((count, index) => count > before[index]);
    if (byShard.has(shard) || !shards.includes(shard)) others.push(client);
    else byShard.set(shard, client);
  }
  const left = node.connections() - others.length;
  await Promise.all(others.map((client) => client.endAsync()));
  await eventually('the others are gone', () => node.connections() === left);
  return shards.map((shard) => byShard.get(shard) ?? assert.fail('each has one'));
}
