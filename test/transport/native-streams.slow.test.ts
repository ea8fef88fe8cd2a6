import { once } from 'node:events';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { connect } from 'node:tls';
import { createWebSocketStream, WebSocket } from 'ws';
import { skipFileIf, withoutOpenssl } from '../harness/requirements.js';
import { eventually } from '../resilience/deadline.js';
import { streamConformance } from './conformance.js';
import { fileConformance } from './conformance-files.js';
import { GateRig, type GateRigOptions } from './gate-rig.js';
import type { CreateUnderTest } from './under-test.js';
import { streamListeners } from './wire-client.js';

skipFileIf(withoutOpenssl());

/** The clients are node:tls and the package `ws`, which share no code with the reactor's framing. */
async function openStream(tcp: Socket, { material, hasWebSocket }: GateRigOptions): Promise<Duplex> {
  const socket = material === null ? tcp : connect({ socket: tcp, ca: material.ca, servername: 'localhost' }).on('error', () => {});
  if (material !== null) await once(socket, 'secureConnect');
  if (!hasWebSocket) return socket;
  const webSocket = new WebSocket('ws://localhost/mqtt', 'mqtt', { createConnection: (): Socket => socket });
  const stream = createWebSocketStream(webSocket).on('error', () => {});
  await once(webSocket, 'open');
  webSocket.pause(); // It would answer a close frame even if the test never reads.
  return stream;
}

for (const [name, listener] of Object.entries(streamListeners())) {
  const create: CreateUnderTest = async (transport) => {
    const rig = new GateRig({ ...listener, transport });
    return {
      transport: rig.transport,
      async dial(options, allowHalfOpen) {
        Object.assign(rig.connectionOptions, options);
        const tcp = await rig.connect(allowHalfOpen);
        const socket = await openStream(tcp, listener);
        await eventually('the socket has left the gate', () => rig.arriving === 0);
        return { socket, tcp, connection: rig.opened.pop()?.connection ?? -1 };
      },
      async close() {
        rig.close();
      },
    };
  };
  streamConformance(`native ${name}`, create);
  fileConformance(`native ${name}`, create);
}
