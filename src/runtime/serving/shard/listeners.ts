import type { Origin } from '../../../auth/ports.js';
import { assert } from '../../../base/assert.js';
import { CAUSE } from '../../../broker/topics/cause.js';
import type { ListenerDefinition } from '../../../settings/listeners.js';
import { COUNT, LISTENERS_MAX } from '../../../telemetry/metrics/slots.js';
import { NativeTransport } from '../../../transport/native/native-transport.js';
import type { ConnectionId, PeerFacts } from '../../../transport/ports.js';
import type { TlsMaterial } from '../../../transport/tls/material.js';
import type { ListenerCells } from '../../core/threads/listener-cells.js';
import { AcceptLimits } from './accept-limits.js';
import { type MovedConnection, type MovingListeners, ShardConnectionMoves } from './connection-moves.js';
import { CredentialWatch } from './credential-watch.js';
import { type Gates, ListenerGates } from './listener-gates.js';
import type { ListenerHandOver, ShardHandOver } from './orders.js';
import { originOf } from './origins.js';
import type { ShardParts } from './parts.js';

/** The limit for the sockets that wait for the node or a listener to start. */
const WAITING_MAX = 10_000;
/** Ticks between two looks at deadlines. */
const DEADLINE_TICKS = 5;

/** One listener as this shard has it. */ /** Connections move only while the node and their listener are below this share of their limits. */
const MOVING_LIMIT_SHARE = 7 / 8;

interface Listener extends Gates {
  handOver: ListenerHandOver;
  /** It listens no more. What it had accepted before still comes. */
  readonly isRetired: boolean;
}

/**
 * The way of a connection from an accepted descriptor to its protocol, on one shard:
 *
 *   tcp, unix              descriptor ---------------> socket connection
 *   PROXY, tls, ws, wss    descriptor -> NativeGate -> socket connection
 *   their fallback         descriptor -> node:net [-> ProxyGate] [-> TlsGate] [-> node:http, ws] -> virtual connection
 *   ws by uWebSockets.js   listens by itself -> virtual connection
 */
export class ShardListeners implements MovingListeners {
  readonly #parts: ShardParts;
  readonly #handOver: ShardHandOver;
  readonly #cells: ListenerCells;
  /** Called when a connection came in: it belongs to the protocol of its listener from now on. */
  readonly #onOpen: (connection: ConnectionId, listener: ListenerDefinition) => void;
  /** Listeners, by tag. */
  readonly #byTag: (Listener | undefined)[] = [];
  /** That were replaced, or are gone: connections of theirs may be there still. */
  readonly #retired: Listener[] = [];
  readonly #early: { readonly tag: number; readonly descriptor: number }[] = [];
  /** The listener's tag, by ConnectionId. 0: it was not accepted. */
  readonly #tags: number[] = [];
  /** The origins of all but plain connections that have not moved. They are noted at once, because a client may be gone when its login is read. */
  readonly #knownOrigins: Map<ConnectionId, Origin> = new Map();
  readonly #credentials: CredentialWatch = new CredentialWatch();
  readonly #gates: ListenerGates;
  readonly #limits: AcceptLimits;
  /** Null if connections cannot move: there is one shard, or a cluster, or no native reactor. */
  readonly #moves: ShardConnectionMoves | null = null;
  #ticks = 0;
  #isClosed = false;

  constructor(parts: ShardParts, handOver: ShardHandOver, onOpen: (connection: ConnectionId, listener: ListenerDefinition) => void) {
    this.#parts = parts;
    this.#handOver = handOver;
    this.#cells = parts.listenerCells;
    this.#onOpen = onOpen;
    this.#gates = new ListenerGates(parts, handOver, (definition, connection, peer) => this.#enterKnown(definition, connection, peer));
    this.#limits = new AcceptLimits(parts.listenerCells, parts.clock, parts.log);
    const { transport, places, engine, engines, clock } = parts;
    if (places === null || !(transport instanceof NativeTransport)) return;
    this.#moves = new ShardConnectionMoves({ transport, places, fronts: engine.context.peers, listeners: this, clock });
    engines.mqtt.moves = this.#moves;
  }

  /** Sockets that are no connections yet. */
  get waiting(): number {
    return this.#gates.waiting;
  }

  /** All connections of clients have numbers below this. */
  get connectionIdEnd(): number {
    return this.#tags.length;
  }

  /** Whether the connection came through a listener, unlike that of a bridge. */
  isClient(connection: ConnectionId): boolean {
    return this.#tags[connection] > 0;
  }

  async start(): Promise<void> {
    const handOver = this.#handOver;
    this.#parts.rocketMqListeners.take(handOver.listeners);
    for (const listener of handOver.listeners) await this.#open(listener);
    for (const [tag, material] of handOver.tls) this.setMaterial(tag, material);
    for (const listener of handOver.listeners) this.acceptFrom(listener);
    // libuv watches a shared descriptor from its next poll on, and aborts the process if main closed it before that: nobody may tell
    // us to stop yet. Two rounds, for we may be within a poll.
    for (let round = 0; round < 2; round += 1) await new Promise<void>((resolve) => this.#parts.platform.loop.soon(resolve));
  }

  /**
   * There are other listeners from now on. One that says something new takes the place of the old one. Connections of the old one, and of a
   * listener that is gone, stay.
   */
  async take({ listeners, tls }: Pick<ShardHandOver, 'listeners' | 'tls'>): Promise<void> {
    this.#parts.rocketMqListeners.take(listeners);
    const open = new Map(listeners.map((listener) => [listener.definition.tag, listener]));
    for (const [tag, listener] of this.#byTag.entries()) {
      if (listener === undefined || listener.isRetired || isSame(listener.handOver, open.get(tag))) continue;
      listener.web?.pauseAccepting();
      this.#retired.push(listener);
      this.#byTag[tag] = { ...listener, isRetired: true };
    }
    for (const [tag, listener] of open) {
      const known = this.#byTag[tag];
      if (known?.isRetired === false) continue;
      await this.#open(listener);
      const material = tls.get(tag);
      if (material !== undefined) this.setMaterial(tag, material);
      if (known?.handOver.descriptor !== listener.descriptor) this.acceptFrom(listener);
      this.#adoptEarly();
    }
  }

  /** Node transport: this thread accepts by itself. */
  acceptFrom(listener: ListenerHandOver): void {
    const { definition, descriptor } = listener;
    const { tag } = definition;
    if (descriptor < 0) return;
    const { transport } = this.#parts;
    const known = this.#byTag[tag];
    if (known !== undefined) known.handOver = listener;
    transport.acceptFrom(descriptor, tag, (from, descriptors, count) => {
      const current = this.#byTag[tag];
      // A descriptor that all threads share cannot be closed by one: connections of a removed listener are refused.
      if (current === undefined || current.isRetired || current.handOver.descriptor !== descriptor) transport.refuse(descriptors[0]);
      else this.adopt(from, descriptors, count);
      transport.submit();
    });
  }

  adopt(tag: number, descriptors: Int32Array, count: number): void {
    const { transport } = this.#parts;
    const listener = this.#byTag[tag];
    // Rings are quicker than orders, so an unknown listener is about to be opened. The Node transport accepts while the node still starts.
    if (listener === undefined || this.#parts.cells.holdsAccepted) {
      for (const descriptor of descriptors.subarray(0, count)) {
        if (this.#early.length < WAITING_MAX) this.#early.push({ tag, descriptor });
        else transport.refuse(descriptor);
      }
      return;
    }
    const isPlain = listener.carried === null && listener.web === null;
    for (let index = 0; index < count; index += 1) {
      const descriptor = descriptors[index];
      if (this.#isClosed || !this.#admits(listener.definition)) transport.refuse(descriptor);
      else if (listener.native !== null) listener.native.accept(descriptor);
      else if (isPlain) this.#enter(listener.definition, transport.adopt(descriptor, this.#gates.optionsOf(listener.definition)));
      else this.#gates.take(listener, transport.takeSocket(descriptor));
    }
  }

  /** A certificate or pre-shared key is watched by the shard that has checked it. Near a limit, another client could take the place. */
  describe(connection: ConnectionId): ReturnType<MovingListeners['describe']> {
    const tag = this.#tags[connection] ?? 0;
    if (this.#mqttListenerWithRoom(tag, MOVING_LIMIT_SHARE) === null) return null;
    const origin = this.#parts.origins.of(connection);
    return origin.certificate !== null || origin.pskIdentity !== '' ? null : [tag, origin];
  }

  attach([token, tag, origin]: MovedConnection, onAttached: (connection: ConnectionId) => void): void {
    const { transport } = this.#parts;
    if (this.#isClosed || !(transport instanceof NativeTransport)) return;
    const definition = this.#mqttListenerWithRoom(tag, 1);
    if (definition === null) {
      transport.closeDetached(token);
      return;
    }
    const connection = transport.attach(token, this.#gates.optionsOf(definition));
    if (connection < 0) return;
    this.#knownOrigins.set(connection, origin);
    onAttached(connection);
    this.#enter(definition, connection);
  }

  /** The material may be that of a listener which has given way to another program, and which the shard does not have. */
  setMaterial(tag: number, material: TlsMaterial): void {
    const listener = this.#byTag[tag];
    try {
      (listener?.native ?? listener?.gate)?.setMaterial(material);
    } catch (error) {
      // The main thread has checked the material. If it missed a fault, ending this shard would end its successors too.
      const fields = { listener: listener?.definition.name, error };
      this.#parts.log.error('tls.refused', 'a shard cannot use the new certificates or keys; it keeps those that it has', fields);
    }
  }

  /** The connection's number is given back. */
  onReleased(connection: ConnectionId): void {
    const tag = this.#tags[connection] ?? 0;
    this.#tags[connection] = 0;
    this.#knownOrigins.delete(connection);
    this.#credentials.delete(connection);
    this.#moves?.onReleased(connection);
    if (tag > 0) this.#cells.add(tag, this.#handOver.shard, -1);
  }

  /** Every tick of the shard. */
  tick(): void {
    this.#adoptEarly();
    if (this.#moves?.takeBackDue() === true) this.#parts.transport.submit();
    this.#ticks += 1;
    if (this.#ticks % DEADLINE_TICKS !== 0) return;
    this.#gates.enforceDeadlines();
    const { counts } = this.#parts.metrics;
    for (const [tag, listener] of this.#byTag.entries()) {
      const gate = listener?.native ?? listener?.gate ?? null;
      gate?.advance();
      if (gate !== null) counts[COUNT.handshakesWaiting + Math.min(tag, LISTENERS_MAX - 1)] = gate.waiting;
    }
  }

  /** Every tick. Disconnects the clients whose certificate or pre-shared key has ended. @param inTurn runs work as a turn of the shard. */
  endInvalidCredentials(inTurn: (work: () => void) => void): void {
    const { engine, clock } = this.#parts;
    const ended = this.#credentials.takeEnded(clock.nowMs());
    if (ended.length === 0) return;
    inTurn(() => {
      for (const [id, { isExpired, sentence }] of ended) {
        const connection = engine.context.connections[id] ?? null;
        if (connection !== null && connection.phase !== 'closing')
          connection.end(isExpired ? CAUSE.credentialsExpired : CAUSE.notAuthorized, sentence);
      }
    });
  }

  pauseAccepting(): void {
    for (const listener of this.#byTag) listener?.web?.pauseAccepting();
  }

  /** @returns names of those that cannot listen now; try again later. */
  resumeAccepting(): string[] {
    return this.#byTag.flatMap((listener) =>
      listener === undefined || listener.isRetired || listener.web?.resumeAccepting() !== false ? [] : [listener.definition.name],
    );
  }

  /** uWebSockets.js first of all: with its listener open it aborts the process when the thread ends. Idempotent. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    const all = [...this.#byTag, ...this.#retired];
    for (const listener of all) listener?.web?.close();
    for (const listener of all) listener?.gate?.close();
    this.#gates.close();
  }

  #adoptEarly(): void {
    if (this.#early.length === 0 || this.#parts.cells.holdsAccepted) return;
    for (const { tag, descriptor } of this.#early.splice(0)) this.adopt(tag, Int32Array.of(descriptor), 1);
    this.#parts.transport.submit();
  }

  #admits(listener: ListenerDefinition): boolean {
    return this.#parts.cells.evacuation === 0 && this.#limits.admits(listener, this.#handOver.settings.mqtt.connections_max);
  }

  #mqttListenerWithRoom(tag: number, share: number): ListenerDefinition | null {
    const definition = this.#byTag[tag]?.definition;
    if (definition?.protocol !== 'mqtt') return null;
    return this.#limits.isBelow(definition, this.#handOver.settings.mqtt.connections_max, share) ? definition : null;
  }

  #enter(listener: ListenerDefinition, connection: ConnectionId): void {
    if (connection < 0) return;
    const { tag } = listener;
    while (this.#tags.length <= connection) this.#tags.push(0);
    this.#tags[connection] = tag;
    this.#cells.add(tag, this.#handOver.shard, 1);
    this.#parts.origins.note(connection, tag);
    this.#onOpen(connection, listener);
  }

  /** Opens a connection that has come through a gate. */
  #enterKnown(definition: ListenerDefinition, connection: ConnectionId, peer: PeerFacts): void {
    this.#knownOrigins.set(connection, originOf(definition, peer));
    if (peer.credential !== undefined) this.#credentials.add(connection, peer.credential);
    this.#enter(definition, connection);
    this.#parts.transport.submit();
  }

  async #open(listener: ListenerHandOver): Promise<void> {
    const { definition, port } = listener;
    const { origins, log, kafkaNode } = this.#parts;
    const { tag, host, kind, name, protocol } = definition;
    if (protocol === 'kafka') kafkaNode.listen(listener);
    const gates = this.#gates.openNative(listener) ?? (await this.#gates.openOnNode(listener));
    this.#byTag[tag] = { ...gates, definition, handOver: listener, isRetired: false };
    origins.listen(tag, (id) => this.#knownOrigins.get(id) ?? this.#originOf(tag, id));
    origins.place(tag, { kind, host, port });
    log.debug('listener.open', 'a shard is accepting connections', { name });
  }

  /** Returns the origin of a plain connection. */
  #originOf(tag: number, id: ConnectionId): Origin {
    const current = this.#byTag[tag];
    assert(current !== undefined, 'a connection came by a listener');
    const { address, port } = this.#parts.transport.peerOf(id);
    return originOf(current.definition, { address, port, isEncrypted: false, certificate: null, pskIdentity: '' });
  }
}

function isSame(known: ListenerHandOver, given: ListenerHandOver | undefined): boolean {
  return JSON.stringify(known) === JSON.stringify(given);
}
