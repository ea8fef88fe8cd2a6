import { rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import type { Origin } from '../../../src/auth/ports.js';
import type { BrokerEngine } from '../../../src/broker/engine.js';
import { runThread } from '../../../src/runtime/core/threads/hand-over.js';
import { isShardHandOver, runShard } from '../../../src/runtime/serving/shard/thread.js';
import { CarriedConnections, NOBODY } from '../../../src/transport/carried-connections.js';
import type { ConnectionId } from '../../../src/transport/ports.js';
import { StreamCarrier } from '../../../src/transport/stream-carrier.js';
import { LineEngine } from './line-protocol.js';

const ORIGIN: Origin = { listener: 'line', address: '', port: 0, isEncrypted: false, certificate: null, pskIdentity: '', tenant: '' };

/* Thread of a shard that speaks the line protocol too, on `line-<shard>.sock` in its data directory. */
runThread(isShardHandOver, (handOver, port) =>
  runShard(handOver, port, [
    (broker, take) => {
      const engine = new LineEngine(broker);
      listen(broker, engine, join(handOver.settings.data_path, `line-${handOver.shard}.sock`), take);
      return engine;
    },
  ]),
);

/** Listens on a unix socket. */
function listen(broker: BrokerEngine, engine: LineEngine, path: string, take: (connection: ConnectionId) => void): void {
  const { transport, connections } = broker.context;
  const { originOf } = broker.context.access;
  // The runtime knows the origins of its own listeners only.
  Object.assign(broker.context.access, {
    originOf: (id: ConnectionId) => (connections[id]?.protocol === engine.name ? ORIGIN : originOf(id)),
  });
  const carried = new CarriedConnections(transport, engine.connectionOptions, (connection) => {
    take(connection);
    transport.submit();
  });
  rmSync(path, { force: true });
  createServer((socket) => {
    const carrier = new StreamCarrier(
      socket,
      () => NOBODY,
      () => {},
    );
    const attached = carried.attach(carrier);
    if (attached !== null) carrier.start(attached);
  }).listen(path);
}
