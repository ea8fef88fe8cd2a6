import { SILENT_LOGGER } from '../../../src/base/logger.js';
import { startNode } from '../../../src/runtime/main/node.js';
import { spawnShard } from '../../../src/runtime/serving/shard/spawn.js';
import { loadSettings } from '../../../src/settings/parse.js';

/* A whole broker whose shards are those of worker-shard.ts. The arguments are settings. */
const { settings } = loadSettings({ configPath: null, environment: {}, assignments: process.argv.slice(2) });
const entry = new URL('./worker-shard.js', import.meta.url);
await startNode(settings, SILENT_LOGGER, { spawn: (handOver, events) => spawnShard(handOver, events, entry) });
