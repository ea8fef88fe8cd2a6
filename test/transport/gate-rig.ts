import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { RecordingLogger } from '../../src/base/logger.js';
import { WAY_IN_SLOTS } from '../../src/telemetry/metrics/slots.js';
import { CarriedConnections } from '../../src/transport/carried-connections.js';
import { ListenerEvents } from '../../src/transport/listener-events.js';
import { Arrivals } from '../../src/transport/native/arrivals.js';
import { NativeAcceptor } from '../../src/transport/native/native-acceptor.js';
import { type CompressionLimits, NativeGate } from '../../src/transport/native/native-gate.js';
import { NativeTransport } from '../../src/transport/native/native-transport.js';
import type { ConnectionId, ConnectionOptions, PeerFacts } from '../../src/transport/ports.js';
import { ProxyGate, ProxyRules } from '../../src/transport/proxy-gate.js';
import { SocketDeadlines } from '../../src/transport/socket-deadlines.js';
import { StreamCarrier } from '../../src/transport/stream-carrier.js';
import { ClientTrust } from '../../src/transport/tls/client-trust.js';
import { NO_ADDRESS_LIMITS, STALLED_MAX } from '../../src/transport/tls/handshake-queue.js';
import type { KeyPair, TlsMaterial } from '../../src/transport/tls/material.js';
import { TlsGate, type TlsGateOptions } from '../../src/transport/tls/tls-gate.js';
import { upgradeRulesOf } from '../../src/transport/websocket/upgrade.js';
import { eventually } from '../resilience/deadline.js';
import { OPTIONS } from './probe.js';
import { UNDER_TEST, type UnderTestOptions } from './under-test.js';

export const TLS_ENGINES = ['native', 'node'] as const;
export const STEP_TIMEOUT_MS = 10_000;
const HOST = '127.0.0.1';

export const TLS_OPTIONS: Omit<TlsGateOptions, 'trust' | 'nowMs'> = {
  verify: 'none',
  versionMin: '1.2',
  versionMax: '1.3',
  ciphers: '',
  identityFrom: 'cn',
  handshakesMax: 16,
  waitingMax: 64,
  handshakeTimeoutMs: STEP_TIMEOUT_MS,
  alpn: [],
  hasPreSharedKeys: false,
  requiresKey: false,
  crlScope: 'chain',
  recordBytesMax: 16_384,
  stalledMax: STALLED_MAX,
  addressLimits: NO_ADDRESS_LIMITS,
};

export interface GateRigOptions {
  /** The default is `native`. The engine `node` serves only TLS here. */
  readonly engine?: (typeof TLS_ENGINES)[number];
  /** Null makes a listener without TLS. */
  readonly material: TlsMaterial | null;
  readonly tls?: Partial<TlsGateOptions>;
  readonly hasWebSocket?: boolean;
  readonly compression?: () => CompressionLimits;
  /** The addresses that may send the PROXY header, which is then required. */
  readonly proxies?: readonly string[];
  readonly transport?: UnderTestOptions;
}

export interface Opened {
  readonly connection: ConnectionId;
  readonly peer: PeerFacts;
}

export function materialOf(pair: KeyPair, rest: Partial<TlsMaterial> = {}): TlsMaterial {
  return { ...pair, ca: '', crl: '', byServerName: [], preSharedKeys: new Map(), ticketKeys: randomBytes(48), ...rest };
}

/** One listener of one shard on the native transport, without a broker. Its clock moves only by `pass`. */
export class GateRig {
  readonly options: GateRigOptions;
  readonly transport: NativeTransport;
  readonly gate: NativeGate | TlsGate;
  readonly port: number;
  readonly log: RecordingLogger = new RecordingLogger();
  readonly counts: Float64Array = new Float64Array(WAY_IN_SLOTS);
  readonly opened: Opened[] = [];
  /** The options of the next connection. */
  readonly connectionOptions: ConnectionOptions = { ...OPTIONS };
  readonly #events: ListenerEvents = new ListenerEvents(this.counts, this.log, () => this.#nowMs);
  readonly #deadlines: SocketDeadlines = new SocketDeadlines();
  readonly #clients: Socket[] = [];
  readonly #arrivals: Arrivals;
  readonly #acceptor: NativeAcceptor;
  readonly #proxy: ProxyRules | null;
  #accepted = 0;
  #nowMs = 0;

  constructor(options: GateRigOptions) {
    const { material, proxies } = options;
    this.options = options;
    this.transport = NativeTransport.open(options.transport ?? UNDER_TEST);
    this.#arrivals = new Arrivals(this.transport);
    this.#proxy = proxies === undefined ? null : new ProxyRules('v1', proxies);
    const tls = { ...TLS_OPTIONS, trust: new ClientTrust(), nowMs: () => this.#nowMs, ...options.tls };
    this.gate = options.engine === 'node' ? this.#openNodeGate(tls) : this.#openNativeGate(material === null ? null : tls);
    if (material !== null) this.gate.setMaterial(material);
    this.#acceptor = NativeAcceptor.open((_tag, descriptors, count) => {
      for (const descriptor of descriptors.subarray(0, count)) this.#accept(descriptor);
    });
    this.port = this.#acceptor.listen(HOST, 0, 0).port;
  }

  /** The number of sockets that are in one of the steps. */
  get arriving(): number {
    return this.#arrivals.size + this.#deadlines.size;
  }

  /** Returns a socket that the gate has accepted. It is destroyed with the rig. */
  async connect(allowHalfOpen = false): Promise<Socket> {
    const socket = connect({ port: this.port, host: HOST, allowHalfOpen, noDelay: true }).on('error', () => {});
    const count = this.#clients.push(socket);
    await once(socket, 'connect');
    await eventually('the socket is accepted', () => this.#accepted >= count);
    return socket;
  }

  pass(ms: number): void {
    this.#nowMs += ms;
    this.#deadlines.advance(this.#nowMs);
    this.#arrivals.advance(this.#nowMs);
    this.gate.advance();
  }

  close(): void {
    if (this.gate instanceof TlsGate) this.gate.close();
    this.#deadlines.close();
    this.#arrivals.close();
    this.transport.close();
    this.#acceptor.close();
    for (const socket of this.#clients) socket.destroy();
  }

  #openNativeGate(tls: TlsGateOptions | null): NativeGate {
    const settings = { path: '/mqtt', origins: [], behind_proxy: false, proxy_trusted: [] };
    const rules = upgradeRulesOf(settings, (cause, address) => this.#events.onWebSocketRefused(cause, address));
    return new NativeGate(this.#arrivals, {
      proxy: this.#proxy,
      tls,
      takesPlainText: false,
      webSocket: this.options.hasWebSocket ? { rules, timeoutMs: STEP_TIMEOUT_MS, compression: this.options.compression ?? null } : null,
      connection: this.connectionOptions,
      events: this.#events,
      nowMs: () => this.#nowMs,
      onOpen: (connection, peer) => this.opened.push({ connection, peer }),
    });
  }

  #openNodeGate(tls: TlsGateOptions): TlsGate {
    const carried: CarriedConnections = new CarriedConnections(this.transport, this.connectionOptions, (connection) => {
      this.opened.push({ connection, peer: carried.peerOf(connection) });
    });
    return new TlsGate(tls, this.#deadlines, this.#events, (socket, peer) => {
      const carrier = new StreamCarrier(socket, peer, (ending) => ending.destroy());
      const attached = carried.attach(carrier);
      if (attached !== null) carrier.start(attached);
    });
  }

  #accept(descriptor: number): void {
    const { gate } = this;
    this.#accepted += 1;
    if (gate instanceof NativeGate) {
      gate.accept(descriptor);
      return;
    }
    const socket = this.transport.takeSocket(descriptor).on('error', () => {});
    const proxy = this.#proxy === null ? null : new ProxyGate(this.#proxy, this.#deadlines, this.#events);
    if (proxy === null) gate.accept(socket, null, this.#nowMs);
    else proxy.accept(socket, this.#nowMs, (source) => gate.accept(socket, source, this.#nowMs));
  }
}
