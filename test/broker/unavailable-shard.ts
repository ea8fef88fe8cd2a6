import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { runThread } from '../../src/runtime/core/threads/hand-over.js';
import { isShardHandOver, runShard } from '../../src/runtime/serving/shard/thread.js';
import { FRAMING } from '../../src/transport/ports.js';

/* The thread of a shard that is unavailable while the file `unavailable` in its data directory has a reason. */
runThread(isShardHandOver, (handOver, port) =>
  runShard(handOver, port, [
    (broker) => ({
      name: 'switch',
      connectionOptions: { framing: FRAMING.u32be, frameBytesMax: 4, gated: false, highMarkBytes: 1, lowMarkBytes: 0, outputBytesMax: 1 },
      connectionCount: 0,
      onOpen: () => {},
      onReleased: () => {},
      onRows: () => {},
      beginDrain: () => {},
      sendAway: () => {},
      onTick: () => {
        const why = readFileSync(join(handOver.settings.data_path, 'unavailable'), 'utf8') || null;
        if (why !== broker.context.unavailable) broker.setUnavailable(why);
      },
    }),
  ]),
);
