import { SILENT_LOGGER } from '../../../src/base/logger.js';
import { startNode } from '../../../src/runtime/main/node.js';
import { spawnShard } from '../../../src/runtime/serving/shard/spawn.js';
import { loadSettings } from '../../../src/settings/parse.js';

/* A whole broker whose shards speak the line protocol too. Arguments are settings. Says on which port MQTT is when it serves. */
const { settings } = loadSettings({ configPath: null, environment: {}, assignments: process.argv.slice(2) });
const entry = new URL('./line-shard.js', import.meta.url);
const node = await startNode(settings, SILENT_LOGGER, { spawn: (handOver, events) => spawnShard(handOver, events, entry) });
process.stdout.write(`${node.listeners.find(({ name }) => name === 'mqtt.tcp')?.url}\n`);
process.on('SIGTERM', () => void node.stop().then(() => process.exit(0)));
