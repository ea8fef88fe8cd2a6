import { authorityOf } from '../../../base/authority.js';
import { BrokerError } from '../../../base/errors.js';
import type { Logger } from '../../../base/logger.js';
import { PROTOCOLS } from '../../../base/protocols.js';
import type { ShardId } from '../../../broker/core/model.js';
import type { HttpSettings } from '../../../settings/http-schema.js';
import {
  HTTP_TAG,
  httpTlsOf,
  isTlsKind,
  type ListenedSettings,
  type ListenerDefinition,
  listenersWithSecondPorts,
  MANAGEMENT_TAG,
  managementOf,
  managementTlsOf,
  pathOfListener,
} from '../../../settings/listeners.js';
import type { Settings } from '../../../settings/schema.js';
import { LISTENERS_MAX } from '../../../telemetry/metrics/slots.js';
import { NativeAcceptor } from '../../../transport/native/native-acceptor.js';
import { NodeAcceptor } from '../../../transport/node/node-acceptor.js';
import { type Acceptor, COUNTER, COUNTERS_COUNT, type OnAccepted } from '../../../transport/ports.js';
import { claimSocketPath, removeSocket } from '../../../transport/socket-path.js';
import { chooseTlsEngine, type TlsEngineChoice } from '../../../transport/tls/choose-engine.js';
import { claimPort } from '../../../transport/websocket/claim-port.js';
import { ListenerCells } from '../../core/threads/listener-cells.js';
import { PlaceCells } from '../../core/threads/place-cells.js';
import { TicketSecret } from '../../core/tls/ticket-secret.js';
import { TlsFiles } from '../../core/tls/tls-files.js';
import type { ListenerHandOver, ShardHandOver } from '../shard/orders.js';
import { EarlyArrivals } from './early-arrivals.js';
import { type EnginesInUse, enginesInUse, type ServedListener, webSocketEngineOf } from './engines.js';
import { HttpPort } from './http-port.js';
import { type ManagementChange, ManagementPort } from './management-port.js';

/** No listener of the acceptor: uWebSockets.js listens by itself. */
const NONE = -1;
/** It was one. */
const CLOSED = -2;

export interface OpenListener {
  /** Name in the settings. */
  readonly name: string;
  readonly secondPortOf?: string | undefined;
  readonly url: string;
  /** The path of a unix socket. */
  readonly host: string;
  /** 0: of a unix socket. */
  readonly port: number;
  readonly isTls: boolean;
}

interface Bound extends ServedListener {
  readonly port: number;
  listener: number;
  readonly shown: OpenListener;
}

/** Ports and files of other settings: taken, and not yet in use. */
export interface ListenersChange {
  /** The shards are about to hear of them. */
  commit(): void;
  /** All is as it was. */
  undo(): void;
}

/**
 * The ports of the node, on the main thread. All of them are taken before any shard starts, so that a port in use is one clear
 * error and nothing is half started. With the native transport main accepts and deals; else the shards accept, on a descriptor
 * that they share. uWebSockets.js listens on each shard by itself, on a port that was claimed here.
 */
export class Listeners {
  readonly certificates: TlsFiles;
  /** Null if it is disabled. It outlives the others: until the end it says that the node is not ready. */
  http: HttpPort | null = null;
  readonly management: ManagementPort;
  readonly #tlsEngine: TlsEngineChoice;
  #bound: readonly Bound[] = [];
  /** Tags, by name: a listener keeps its tag, and gets it again when it comes back. */
  readonly #tags = new Map<string, number>();
  readonly #arrivals: EarlyArrivals = new EarlyArrivals();
  readonly #log: Logger;
  readonly #acceptor: Acceptor;
  readonly #cells: ListenerCells;
  readonly #placeCells = PlaceCells.createMemory();
  /** Counters of main's acceptor, by COUNTER. */
  readonly #counters: Float64Array = new Float64Array(COUNTERS_COUNT);

  /** @throws BrokerError RMQ-1003, RMQ-1017, RMQ-1038. */
  static async open(settings: Settings, transportKind: 'native' | 'node', log: Logger): Promise<Listeners> {
    const listeners = new Listeners(settings, transportKind, log);
    try {
      for (const definition of listeners.#tagged(settings)) {
        if (lacksFirstPort(definition, listeners.#bound)) continue;
        const bound = await listeners.#bind(definition, await listeners.#engineOf(definition));
        if (bound !== null) listeners.#bound = [...listeners.#bound, bound];
      }
      (await listeners.management.prepare(managementOf(settings))).commit();
      if (settings.http.enabled) listeners.http = await HttpPort.claim(settings.http, log);
      listeners.secureHttp();
    } catch (error) {
      listeners.close();
      throw error;
    }
    return listeners;
  }

  private constructor(settings: Settings, transportKind: 'native' | 'node', log: Logger) {
    this.#log = log;
    this.#tlsEngine = chooseTlsEngine(settings.runtime.tls_engine, transportKind);
    this.management = new ManagementPort(log);
    this.#cells = ListenerCells.create(settings.runtime.shards);
    this.certificates = new TlsFiles(
      [...this.#tagged(settings), ...httpTlsOf(settings.http), ...managementTlsOf(settings)],
      settings.data_path,
      log,
      settings.grpc.enabled ? settings.grpc.tls : undefined,
      this.#tlsEngine.kind,
      new TicketSecret(settings.data_path, log),
    );
    this.#acceptor = transportKind === 'native' ? NativeAcceptor.open(this.#arrivals.onAccepted, this.#counters) : new NodeAcceptor();
  }

  /** The connections of clients, on all listeners. */
  get connections(): number {
    return this.#cells.total;
  }

  /** Gives the HTTP ports the certificates that are in force. */
  secureHttp(): void {
    const material = this.certificates.all.get(HTTP_TAG);
    if (material !== undefined) this.http?.secure(material);
    const ofManagement = this.certificates.all.get(MANAGEMENT_TAG);
    if (ofManagement !== undefined) this.management.secure(ofManagement);
  }

  get engines(): EnginesInUse {
    return enginesInUse(this.#bound, this.#tlsEngine);
  }

  get open(): readonly OpenListener[] {
    return this.#bound.map(({ shown }) => shown);
  }

  /**
   * Takes what other settings need: new ports, and certificates. A listener whose place is the same goes on listening.
   * @throws BrokerError RMQ-1003, RMQ-1017, RMQ-1038: then nothing has changed.
   */
  async prepare(settings: ListenedSettings & { readonly http: HttpSettings }): Promise<ListenersChange> {
    const before = this.#bound;
    const definitions = this.#tagged(settings);
    const useFiles = this.certificates.prepare([...definitions, ...httpTlsOf(settings.http), ...managementTlsOf(settings)]);
    const now: Bound[] = [];
    const opened: Bound[] = [];
    const held: number[] = [];
    let management: ManagementChange | null = null;
    const undo = (): void => {
      management?.undo();
      for (const bound of opened) this.#closeBound(bound);
      for (const tag of held)
        this.#arrivals.release(
          tag,
          before.some(({ definition }) => definition.tag === tag),
        );
      for (const bound of before) if (bound.listener === CLOSED) bound.listener = this.#listen(bound.definition, bound.port).listener;
    };
    try {
      // A second port that is no longer wanted may be the new port of another listener.
      for (const bound of before) if (isFormerSecondPort(bound, definitions)) this.#closeBound(bound);
      for (const definition of definitions) {
        if (lacksFirstPort(definition, now)) continue;
        const engine = await this.#engineOf(definition);
        const known = before.find((bound) => bound.definition.tag === definition.tag);
        if (known !== undefined && placeOf(known.definition) === placeOf(definition)) {
          now.push({ ...known, definition, engine });
          continue;
        }
        if (known !== undefined && isInTheWay(known.definition, definition)) this.#closeBound(known);
        this.#arrivals.hold(definition.tag);
        held.push(definition.tag);
        const bound = await this.#bind(definition, engine);
        if (bound === null) continue;
        opened.push(bound);
        now.push(bound);
      }
      management = await this.management.prepare(managementOf(settings));
    } catch (error) {
      undo();
      throw error;
    }
    const commit = (): void => {
      management?.commit();
      this.#commit(now, opened, useFiles);
    };
    return { undo, commit };
  }

  #commit(now: readonly Bound[], opened: readonly Bound[], useFiles: () => void): void {
    useFiles();
    this.secureHttp();
    const gone = this.#bound.filter(
      (bound) =>
        !now.some(
          ({ listener, port, definition }) => listener === bound.listener && port === bound.port && definition.tag === bound.definition.tag,
        ),
    );
    this.#bound = now;
    for (const bound of gone) this.#closeBound(bound);
    for (const { name, url, host, port } of opened.map(({ shown }) => shown))
      this.#log.info('listener.ready', `listening on ${url}`, { name, url, host, port });
    for (const { shown } of gone) this.#log.info('listener.closed', `${shown.url} no longer accepts connections`, { name: shown.name });
    // In a turn of its own: the shards have been told by then.
    setImmediate(() => {
      for (const { definition } of opened) this.#arrivals.release(definition.tag, true);
    });
  }

  /** The descriptors of the node transport are shared by all threads, and stay: shards refuse connections that come by them. */
  #closeBound(bound: Bound): void {
    if (bound.listener < 0 || this.#acceptor.kind !== 'native') return;
    this.#acceptor.closeListener(bound.listener);
    if (bound.definition.kind === 'unix') removeSocket(bound.definition.socket);
    bound.listener = CLOSED;
  }

  /** Tags of the settings are places in a list, which others may move up in. */
  #tagged(settings: ListenedSettings): ListenerDefinition[] {
    const definitions = listenersWithSecondPorts(settings);
    const names = new Set(definitions.map(({ name }) => name));
    return definitions.map((definition) => {
      const tag = this.#tags.get(definition.name) ?? this.#freeTag(names);
      this.#tags.set(definition.name, tag);
      return { ...definition, tag };
    });
  }

  /** One that was never used, or else that of a listener that is gone, and all its connections with it. */
  #freeTag(names: ReadonlySet<string>): number {
    const used = new Set(this.#tags.values());
    for (let tag = 1; tag < LISTENERS_MAX; tag += 1) if (!used.has(tag)) return tag;
    for (const [name, tag] of this.#tags) {
      if (names.has(name) || this.#cells.connectionsOf(tag) > 0) continue;
      this.#tags.delete(name);
      return tag;
    }
    throw new BrokerError('RMQ-1003', '(too many listeners were removed: their connections must end first)');
  }

  /** Takes the connections that main accepts from now on, and those that it accepted so far. */
  passTo(deal: OnAccepted): void {
    this.#arrivals.passTo(deal);
  }

  get isAcceptingOnMain(): boolean {
    return this.#acceptor.kind === 'native';
  }

  /** Connections that main could not accept; where shards accept, they count. */
  get acceptErrors(): number {
    return this.#counters[COUNTER.acceptErrors];
  }

  /** Definitions of open listeners. */
  get definitions(): readonly ListenerDefinition[] {
    return this.#bound.map(({ definition }) => definition);
  }

  /** Listeners for a shard that starts. */
  handOver(): Pick<ShardHandOver, 'listeners' | 'listenerCells' | 'placeCells' | 'tls'> {
    const tls = new Map([...this.certificates.all].filter(([tag]) => tag !== HTTP_TAG && tag !== MANAGEMENT_TAG));
    return { listeners: this.#forShards(), listenerCells: this.#cells.memory, placeCells: this.#placeCells, tls };
  }

  #forShards(): ListenerHandOver[] {
    return this.#bound.map(({ definition, port, listener, engine }) => {
      return {
        definition,
        port,
        engine: engine?.kind ?? null,
        descriptor: listener < 0 ? NONE : this.#acceptor.listeningDescriptorOf(listener),
      };
    });
  }

  /**
   * A shard died. If its thread closed the descriptors that it shared with the others, opens them anew.
   * @returns what the other shards must accept from now.
   */
  onShardDown(shard: ShardId): ListenerHandOver[] {
    this.#cells.clearShard(shard);
    if (!this.#acceptor.losesListeners) return [];
    for (const bound of this.#bound) {
      if (bound.listener < 0) continue;
      this.#acceptor.closeListener(bound.listener);
      if (bound.definition.kind === 'unix') removeSocket(bound.definition.socket);
      bound.listener = this.#listen(bound.definition, bound.port).listener;
    }
    return this.#forShards().filter(({ descriptor }) => descriptor !== NONE);
  }

  close(): void {
    this.#acceptor.close();
    this.#arrivals.close();
    this.management.close();
    for (const { definition } of this.#bound) if (definition.kind === 'unix') removeSocket(definition.socket);
  }

  /** @returns null if the node does without. */
  async #bind(definition: ListenerDefinition, engine: Bound['engine']): Promise<Bound | null> {
    const { name, protocol, kind, host, path, socket } = definition;
    try {
      if (kind === 'unix') await claimSocketPath(socket);
      const isByItself = engine?.kind === 'uws';
      const { port, listener } = isByItself
        ? { port: await claimPort(host, definition.port), listener: NONE }
        : this.#listen(definition, definition.port);
      const where = kind === 'unix' ? `//${socket}` : `//${authorityOf(host, port)}${engine === null ? '' : path}`;
      const shown = {
        name,
        secondPortOf: definition.secondPortOf,
        url: `${PROTOCOLS[protocol].schemes[definition.takesPlainText === true ? 'tcp' : kind]}:${where}`,
        host: kind === 'unix' ? socket : host,
        port,
        isTls: isTlsKind(kind),
      };
      return { definition, port, listener, engine, shown };
    } catch (error) {
      const told = renamed(definition, error);
      if (!definition.isOptional || !(told instanceof BrokerError)) throw told;
      this.#log.info('listener.left-out', `${name} is not open: ${told.message}`, { name, host, port: definition.port });
      return null;
    }
  }

  #listen(
    { kind, host, socket, socket_mode, tag }: ListenerDefinition,
    port: number,
  ): { readonly port: number; readonly listener: number } {
    if (kind !== 'unix') return this.#acceptor.listen(host, port, tag);
    return { port: 0, listener: this.#acceptor.listenUnix(socket, Number.parseInt(socket_mode, 8), tag) };
  }

  #engineOf(definition: ListenerDefinition): Promise<Bound['engine']> {
    return webSocketEngineOf(definition, this.#acceptor.kind, this.#tlsEngine);
  }
}

function isFormerSecondPort({ definition, port }: Bound, wanted: readonly ListenerDefinition[]): boolean {
  return definition.secondPortOf !== undefined && !wanted.some((other) => other.tag === definition.tag && other.port === port);
}

function lacksFirstPort({ secondPortOf }: ListenerDefinition, bound: readonly Bound[]): boolean {
  return secondPortOf !== undefined && !bound.some(({ definition }) => definition.name === secondPortOf);
}

/** A listener keeps its socket while this text stays the same. uWebSockets.js has sockets of its own. */
function placeOf({ kind, host, port, socket, socket_mode, engine }: ListenerDefinition): string {
  return JSON.stringify(kind === 'unix' ? [kind, socket, socket_mode] : [kind, host, port, kind === 'ws' && engine === 'uws']);
}

/** The new one cannot be there beside the old one. */
function isInTheWay(before: ListenerDefinition, after: ListenerDefinition): boolean {
  return after.kind === 'unix' ? before.socket === after.socket : after.port !== 0 && before.port === after.port;
}

/** Says in the error which listener it is about, and which setting helps. */
function renamed(definition: ListenerDefinition, error: unknown): unknown {
  if (!(error instanceof BrokerError) || error.code !== 'RMQ-1003') return error;
  const { name, kind, host, port, socket } = definition;
  const where = kind === 'unix' ? `on ${socket}` : `on ${host}:${port}`;
  const why = error.message.slice(error.message.indexOf(where) + where.length);
  const cure =
    kind === 'unix'
      ? `Stop the process that uses the socket, or set another socket in ${name}`
      : `Stop the process that uses the port, or set ${pathOfListener(definition, 'port')} (0 picks a free one)`;
  return new BrokerError('RMQ-1003', `${where} (${name.replace('.', ' ')})${why}`, { cause: error, cure });
}
