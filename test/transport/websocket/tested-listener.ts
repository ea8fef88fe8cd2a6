import assert from 'node:assert/strict';
import { SILENT_LOGGER } from '../../../src/base/logger.js';
import { ListenerEvents } from '../../../src/transport/listener-events.js';
import { Arrivals } from '../../../src/transport/native/arrivals.js';
import { NativeAcceptor } from '../../../src/transport/native/native-acceptor.js';
import { NativeGate } from '../../../src/transport/native/native-gate.js';
import { NativeTransport } from '../../../src/transport/native/native-transport.js';
import { NodeAcceptor } from '../../../src/transport/node/node-acceptor.js';
import type { Transport } from '../../../src/transport/ports.js';
import type { WsEngineChoice } from '../../../src/transport/websocket/choose-engine.js';
import { claimPort } from '../../../src/transport/websocket/claim-port.js';
import { BY_ADDRESS } from '../../../src/transport/websocket/engine.js';
import { WebSocketListener, type WebSocketListenerOptions } from '../../../src/transport/websocket/websocket-listener.js';

export type Engine = WsEngineChoice['kind'];
type Options = Pick<WebSocketListenerOptions, 'upgradeRules' | 'messageBytesMax' | 'connection' | 'onOpen'>;

export interface TestedListener {
  readonly listener: Pick<WebSocketListener, 'port' | 'close'>;
  readonly acceptor: { close(): void };
}

const HOST = '127.0.0.1';

/** Serves WebSocket on a free port with any of the three engines. */
export async function openListener(kind: Engine, transport: Transport, options: Options): Promise<TestedListener> {
  if (kind === 'native') return openNative(transport, options);
  const acceptor = new NodeAcceptor();
  const port = kind === 'uws' ? await claimPort(HOST, 0) : 0;
  const descriptor = kind === 'uws' ? BY_ADDRESS : acceptor.listeningDescriptorOf(acceptor.listen(HOST, 0, 0).listener);
  return { listener: await WebSocketListener.open(transport, { ...options, kind, host: HOST, port, descriptor }), acceptor };
}

function openNative(transport: Transport, { upgradeRules, connection, onOpen }: Options): TestedListener {
  assert.ok(transport instanceof NativeTransport);
  const arrivals = new Arrivals(transport);
  const gate = new NativeGate(arrivals, {
    proxy: null,
    tls: null,
    takesPlainText: false,
    webSocket: { rules: upgradeRules, timeoutMs: 10_000, compression: null },
    connection,
    events: new ListenerEvents(new Float64Array(0), SILENT_LOGGER, () => 0),
    nowMs: () => 0,
    onOpen,
  });
  const acceptor = NativeAcceptor.open((_tag, descriptors, count) => {
    for (const descriptor of descriptors.subarray(0, count)) gate.accept(descriptor);
  });
  const { port } = acceptor.listen(HOST, 0, 0);
  return { listener: { port, close: () => arrivals.close() }, acceptor };
}
