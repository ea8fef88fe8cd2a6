import type { Socket } from 'node:net';
import { assert } from '../../../base/assert.js';
import type { ProtocolEngine } from '../../../protocols/ports.js';
import { isTlsKind, type ListenerDefinition } from '../../../settings/listeners.js';
import { wayInOf } from '../../../telemetry/metrics/way-in.js';
import { CarriedConnections } from '../../../transport/carried-connections.js';
import { ListenerEvents } from '../../../transport/listener-events.js';
import { Arrivals } from '../../../transport/native/arrivals.js';
import { type CompressionLimits, NativeGate } from '../../../transport/native/native-gate.js';
import { NativeTransport } from '../../../transport/native/native-transport.js';
import type { ConnectionId, ConnectionOptions, PeerAddress, PeerFacts } from '../../../transport/ports.js';
import { ProxyGate, ProxyRules } from '../../../transport/proxy-gate.js';
import { SocketDeadlines } from '../../../transport/socket-deadlines.js';
import { StreamCarrier } from '../../../transport/stream-carrier.js';
import { chooseTlsEngine } from '../../../transport/tls/choose-engine.js';
import { ClientTrust } from '../../../transport/tls/client-trust.js';
import { detectTls } from '../../../transport/tls/detect-tls.js';
import { STALLED_MAX } from '../../../transport/tls/handshake-queue.js';
import { TlsGate, type TlsGateOptions } from '../../../transport/tls/tls-gate.js';
import { BY_ADDRESS, BY_OTHERS, MESSAGE_BYTES_MAX } from '../../../transport/websocket/engine.js';
import { type UpgradeRules, upgradeRulesOf } from '../../../transport/websocket/upgrade.js';
import { WebSocketListener } from '../../../transport/websocket/websocket-listener.js';
import { rulesOf } from '../../core/tls/check-material.js';
import { HandshakeLimits } from './handshake-limits.js';
import { compressionBudget } from './memory-budgets.js';
import type { ListenerHandOver, ShardHandOver } from './orders.js';
import type { ShardParts } from './parts.js';

/** The limit for the sockets that wait for one listener's handshake. */
const WAITING_MAX = 10_000;
/** A socket that was told to end is closed after this time. */
const LINGER_MS = 2000;
/** The request to become a WebSocket is there within. */
const UPGRADE_MS_MAX = 10_000;

const PLAIN = { isEncrypted: false, certificate: null, pskIdentity: '' };

/** The settings of a listener's PROXY, TLS and WebSocket steps. A step that the listener lacks is null. */
interface Steps {
  readonly proxy: ProxyRules | null;
  readonly tls: TlsGateOptions | null;
  readonly upgradeRules: UpgradeRules;
  readonly events: ListenerEvents;
}

/** The gates that run those steps: either `native` alone, or the others on Node's sockets. A plain listener has none. */
export interface Gates {
  readonly definition: ListenerDefinition;
  readonly native: NativeGate | null;
  readonly proxy: ProxyGate | null;
  readonly gate: TlsGate | null;
  readonly web: WebSocketListener | null;
  readonly carried: CarriedConnections | null;
}

type OnOpen = (definition: ListenerDefinition, connection: ConnectionId, peer: PeerFacts) => void;

/** Builds the gates of one shard's listeners, and owns the sockets that are in their PROXY, TLS and WebSocket steps. */
export class ListenerGates {
  readonly #parts: ShardParts;
  readonly #handOver: ShardHandOver;
  readonly #onOpen: OnOpen;
  readonly #deadlines: SocketDeadlines = new SocketDeadlines();
  /** The key is the listener's name, because a change of settings replaces its gate and may change its tag. */
  readonly #trusts: Map<string, ClientTrust> = new Map();
  #arrivals: Arrivals | null = null;

  constructor(parts: ShardParts, handOver: ShardHandOver, onOpen: OnOpen) {
    this.#parts = parts;
    this.#handOver = handOver;
    this.#onOpen = onOpen;
  }

  /** The number of sockets that are in one of the steps. */
  get waiting(): number {
    return this.#deadlines.size + (this.#arrivals?.size ?? 0);
  }

  optionsOf({ protocol, tag }: ListenerDefinition): ConnectionOptions {
    const engine: ProtocolEngine = this.#parts.engines[protocol];
    return engine.optionsOf?.(tag) ?? engine.connectionOptions;
  }

  /** Returns null if the listener has no steps, or if one of them needs Node's sockets. */
  openNative(listener: ListenerHandOver): Gates | null {
    const { definition, engine } = listener;
    const { proxy, tls, upgradeRules, events } = this.#stepsOf(listener);
    const { transport, clock } = this.#parts;
    const hasSteps = proxy !== null || tls !== null || engine !== null;
    if (!hasSteps || !(transport instanceof NativeTransport) || engine === 'uws' || engine === 'ws') return null;
    if (tls !== null && chooseTlsEngine(this.#handOver.settings.runtime.tls_engine, transport.kind).kind === 'node') return null;
    this.#arrivals ??= new Arrivals(transport);
    const compression = definition.compression ? (): CompressionLimits => this.#compressionLimits() : null;
    const native = new NativeGate(this.#arrivals, {
      proxy,
      tls,
      takesPlainText: definition.takesPlainText === true,
      webSocket: engine === null ? null : { rules: upgradeRules, timeoutMs: tls?.handshakeTimeoutMs ?? UPGRADE_MS_MAX, compression },
      connection: this.optionsOf(definition),
      events,
      nowMs: () => clock.monotonicMs(),
      onOpen: (connection, peer) => this.#onOpen(definition, connection, peer),
    });
    return { definition, native, proxy: null, gate: null, web: null, carried: null };
  }

  async openOnNode(listener: ListenerHandOver): Promise<Gates> {
    const { definition, port, engine } = listener;
    const { proxy, tls, upgradeRules, events } = this.#stepsOf(listener);
    assert(engine !== 'native', 'main chooses native WebSockets only where the reactor can serve them');
    const { transport, cells } = this.#parts;
    const { host } = definition;
    const connection = this.optionsOf(definition);
    const onOpen = (opened: ConnectionId, peer: PeerFacts): void => this.#onOpen(definition, opened, peer);
    const isByItself = engine === 'uws';
    let web: WebSocketListener | null = null;
    // uWebSockets.js must not begin to listen when the process ends.
    if (engine !== null && (!isByItself || cells.beginMustClose(this.#handOver.shard))) {
      const descriptor = isByItself ? BY_ADDRESS : BY_OTHERS;
      web = await WebSocketListener.open(transport, {
        kind: engine,
        host,
        port,
        descriptor,
        upgradeRules,
        messageBytesMax: this.#messageBytesMax(),
        connection,
        onOpen,
      });
    }
    const isCarried = engine === null && (tls !== null || proxy !== null);
    const carried = isCarried ? new CarriedConnections(transport, connection, onOpen) : null;
    const onSecure = (socket: Socket, peer: () => PeerFacts): void => {
      if (web !== null) this.#serveWeb(web, socket, peer, definition.handshake_timeout);
      else if (carried !== null) this.#carry(carried, socket, peer);
    };
    return {
      definition,
      native: null,
      proxy: proxy === null ? null : new ProxyGate(proxy, this.#deadlines, events),
      gate: tls === null ? null : new TlsGate(tls, this.#deadlines, events, onSecure),
      web,
      carried,
    };
  }

  enforceDeadlines(): void {
    const nowMs = this.#parts.clock.monotonicMs();
    this.#deadlines.advance(nowMs);
    this.#arrivals?.advance(nowMs);
  }

  close(): void {
    this.#deadlines.close();
    this.#arrivals?.close();
  }

  /** Sends an accepted socket through the gates that work on Node's sockets. */
  take(listener: Gates, socket: Socket): void {
    socket.on('error', () => socket.destroy());
    if (listener.proxy === null) this.#pass(listener, socket, null);
    else listener.proxy.accept(socket, this.#parts.clock.monotonicMs(), (source) => this.#pass(listener, socket, source));
  }

  /** @param source the client that a proxy speaks for; null: there is no proxy. */
  #pass({ definition, gate, web, carried }: Gates, socket: Socket, source: PeerAddress | null): void {
    const peer = (): PeerFacts => ({ ...PLAIN, ...(source ?? { address: socket.remoteAddress ?? '', port: socket.remotePort ?? 0 }) });
    const nowMs = this.#parts.clock.monotonicMs();
    if (gate !== null && carried !== null && definition.takesPlainText === true) {
      detectTls(socket, this.#deadlines, nowMs + definition.handshake_timeout, (isTls) => {
        if (isTls) gate.accept(socket, source, nowMs);
        else this.#carry(carried, socket, peer);
      });
    } else if (gate !== null) {
      gate.accept(socket, source, nowMs);
    } else if (web !== null) {
      this.#serveWeb(web, socket, peer, UPGRADE_MS_MAX);
      socket.resume(); // Where it was accepted paused.
    } else if (carried !== null) this.#carry(carried, socket, peer);
  }

  #serveWeb(web: WebSocketListener, socket: Socket, peer: () => PeerFacts, timeoutMs: number): void {
    this.#deadlines.set(socket, this.#parts.clock.monotonicMs() + timeoutMs);
    web.accept(socket, peer, () => this.#deadlines.clear(socket));
  }

  #carry(carried: CarriedConnections, socket: Socket, peer: () => PeerFacts): void {
    const carrier = new StreamCarrier(socket, peer, (ending) => this.#deadlines.set(ending, this.#parts.clock.monotonicMs() + LINGER_MS));
    const attached = carried.attach(carrier);
    if (attached !== null) carrier.start(attached);
    socket.resume();
  }

  #compressionLimits(): CompressionLimits {
    const { settings, peers } = this.#handOver;
    return { messageBytesMax: this.#messageBytesMax(), memoryBytesMax: compressionBudget(settings, peers.length) };
  }

  #messageBytesMax(): number {
    return Math.max(MESSAGE_BYTES_MAX, this.#handOver.settings.mqtt.packet_bytes_max);
  }

  #stepsOf({ definition, engine }: ListenerHandOver): Steps {
    const { metrics, log, clock, rocketMqListeners } = this.#parts;
    const { tag, kind, name, proxy_protocol: versions, proxy_trusted } = definition;
    const events = new ListenerEvents(wayInOf(metrics.counts, tag), log.child({ listener: name }), () => clock.monotonicMs());
    const alpn = engine !== null ? ['http/1.1'] : rocketMqListeners.isGrpc(tag) ? ['h2'] : [];
    const upgradeRules = upgradeRulesOf(definition, (cause, address) => events.onWebSocketRefused(cause, address));
    return {
      proxy: versions === 'off' ? null : new ProxyRules(versions, kind === 'unix' ? null : proxy_trusted),
      tls: isTlsKind(kind) ? this.#tlsOptionsOf(definition, alpn, upgradeRules) : null,
      upgradeRules,
      events,
    };
  }

  #tlsOptionsOf(definition: ListenerDefinition, alpn: readonly string[], { proxies }: UpgradeRules): TlsGateOptions {
    const { engine, clock } = this.#parts;
    const trust = this.#trusts.get(definition.name) ?? new ClientTrust();
    this.#trusts.set(definition.name, trust);
    return {
      ...rulesOf(definition),
      identityFrom: definition.identity_from,
      handshakesMax: definition.handshakes_max,
      waitingMax: WAITING_MAX,
      stalledMax: STALLED_MAX,
      handshakeTimeoutMs: definition.handshake_timeout,
      alpn,
      hasPreSharedKeys: definition.psk_file !== '',
      requiresKey: definition.psk_required,
      trust,
      addressLimits: new HandshakeLimits(() => engine.context.access.quotas, clock, proxies),
      nowMs: () => clock.monotonicMs(),
    };
  }
}
