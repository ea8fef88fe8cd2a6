import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, isIP, type Server, type Socket } from 'node:net';
import { connect as connectTls, createSecureContext, type SecureContext, Server as TlsServer } from 'node:tls';
import { authorityOf } from '../../../base/authority.js';
import { BrokerError, systemCodeOf } from '../../../base/errors.js';
import { sharedLookup } from '../../../base/host-lookups.js';
import type { Logger } from '../../../base/logger.js';
import { peerNameCheck } from '../../../base/peer-name.js';
import type { NodeId } from '../../../raft/messages.js';
import type { PeerFiles } from '../../core/tls/read-material.js';
import type { ClusterPlan, PlanNode } from '../formation/ports.js';
import { splitAddress } from './address.js';
import { Greeting } from './greeting.js';
import type { ListenAddress } from './orders.js';
import { readPipeGreeting } from './pipe-greeting.js';
import type { Switchboard } from './switchboard.js';

const REDIAL_MS = 200;
/** Accepted connections that have not authenticated. When there are more, the oldest one is closed. */
export const GUESTS_MAX = 64;
/** A node that cannot be reached for this long is worth a warning, whatever the reason is. */
const UNREACHABLE_MS = 10_000;
/** A warning with the same reason is repeated this seldom. */
const WARNING_MS = 60_000;
const WARNINGS_MAX = 256;

export interface MeshOptions {
  readonly plan: ClusterPlan;
  readonly token: string;
  /** Null: the links use plain TCP. */
  readonly files: PeerFiles | null;
  readonly switchboard: Switchboard;
  readonly log: Logger;
}

/** A node with a higher id, which this node dials. */
interface Target {
  readonly address: string;
  attempt: Greeting | null;
  dialAtMs: number;
  failingSinceMs: number | null;
}

/** Keeps one connection to each other node of the plan. It dials and accepts, and gives authenticated connections to the switchboard. */
export class Mesh {
  readonly #token: string;
  readonly #switchboard: Switchboard;
  readonly #log: Logger;
  readonly #server: Server;
  /** It does not listen, but is given the connections that are no pipes. */
  readonly #tlsServer: TlsServer | null;
  readonly #targets = new Map<NodeId, Target>();
  /** By the addresses of their connections, oldest first. */
  readonly #guests = new Map<string, Greeting>();
  readonly #warnedMs = new Map<string, number>();
  readonly #incarnation = randomUUID();
  /** The incarnation that opened the latest link, for each node that dials this one. */
  readonly #linkHolders = new Map<NodeId, string>();
  readonly #peerName: string | undefined;
  #plan: ClusterPlan;
  #secureContext: SecureContext | null;

  constructor({ plan, token, files, switchboard, log }: MeshOptions) {
    this.#plan = plan;
    this.#token = token;
    this.#switchboard = switchboard;
    this.#log = log;
    this.#peerName = files?.peerName;
    this.#secureContext = files === null ? null : createSecureContext(files);
    this.#server = createServer((socket) => this.#accept(socket));
    this.#tlsServer = files === null ? null : new TlsServer({ ...files, requestCert: true, rejectUnauthorized: true });
    this.#tlsServer?.on('secureConnection', (socket) => this.#greet(socket));
    this.#tlsServer?.on('tlsClientError', (error: Error, socket: Socket & { readonly authorizationError?: unknown }) => {
      const why = String(socket.authorizationError ?? systemCodeOf(error));
      if (why !== 'ECONNRESET') this.#warn('hub.refused', 'a connection to the port of the cluster links failed TLS', why, {});
    });
  }

  /** Opens the port, and begins to dial. @returns the port. @throws BrokerError RMQ-1003. */
  async listen({ host, port, givesWay }: ListenAddress): Promise<number> {
    try {
      await once(this.#server.listen({ host, port }), 'listening');
    } catch (error) {
      const isInUse = systemCodeOf(error) === 'EADDRINUSE';
      if (isInUse && givesWay) return this.listen({ host, port: 0, givesWay: false });
      const why = isInUse ? 'in use' : error instanceof Error ? error.message : String(error);
      throw new BrokerError('RMQ-1003', `on ${authorityOf(host, port)} (cluster links): ${why}`, {
        cause: error,
        cure: 'Stop the process that uses the port, or set cluster.port',
      });
    }
    this.#server.on('error', (error) =>
      this.#warn('hub.accept-failed', 'a connection of another node could not be accepted', error.message, {}),
    );
    this.takePlan(this.#plan);
    return (this.#server.address() as AddressInfo).port;
  }

  takePlan(plan: ClusterPlan): void {
    const peers = peersIn(plan);
    for (const { id, uuid } of peersIn(this.#plan))
      if (!peers.some((peer) => peer.id === id && peer.uuid === uuid)) this.#switchboard.close(id, 'a node has left the cluster');
    this.#plan = plan;
    for (const [id, target] of this.#targets) {
      if (peers.some((peer) => peer.id === id && peer.linkAddress === target.address)) continue;
      this.#targets.delete(id);
      target.attempt?.abort('the address has changed');
    }
    for (const { id, linkAddress: address } of peers)
      if (id > plan.self && address !== '' && !this.#targets.has(id))
        this.#targets.set(id, { address, attempt: null, dialAtMs: 0, failingSinceMs: null });
    for (const [id, target] of this.#targets) this.#maybeDial(id, target);
  }

  /** Connections that are open keep the certificates that they have. */
  renew(files: PeerFiles): void {
    if (this.#tlsServer === null) return;
    this.#tlsServer.setSecureContext(files);
    this.#secureContext = createSecureContext(files);
  }

  /** @returns whether a connection is being opened, or has yet to be. */
  tick(nowMs: number): boolean {
    let isBusy = this.#guests.size > 0;
    for (const guest of this.#guests.values()) guest.tick(nowMs);
    for (const [id, target] of this.#targets) {
      target.attempt?.tick(nowMs);
      if (nowMs >= target.dialAtMs) this.#maybeDial(id, target);
      isBusy ||= !this.#switchboard.isLinked(id);
    }
    return isBusy;
  }

  #accept(socket: Socket): void {
    const key = keyOf(socket);
    const from = socket.remoteAddress;
    this.#guests.get(key)?.abort('the connection was replaced');
    if (this.#guests.size >= GUESTS_MAX) this.#guests.values().next().value?.abort('too many connections have not authenticated');
    const guest = new Greeting(socket, (outcome, greeted) => {
      this.#guests.delete(key);
      const sentence = 'a connection to the port of the cluster links was refused';
      if (outcome.kind === 'open') this.#switchboard.open(outcome.node, greeted, outcome.rest);
      else if (outcome.isPassing) this.#log.debug('hub.refused', sentence, { from, why: outcome.why });
      else this.#warn('hub.refused', sentence, outcome.why, { from });
    });
    this.#guests.set(key, guest);
    readPipeGreeting(socket, (name) => {
      if (this.#guests.get(key) !== guest) return;
      if (name === null) {
        if (this.#tlsServer === null) this.#greet(socket);
        else this.#tlsServer.emit('connection', socket);
      } else if (this.#switchboard.passPipe(name, socket)) {
        this.#guests.delete(key);
        guest.release();
      } else guest.abort('no thread expects the connection');
    });
  }

  #greet(socket: Socket): void {
    const guest = this.#guests.get(keyOf(socket));
    if (guest === undefined) socket.destroy();
    else
      guest.begin(socket, {
        plan: () => this.#plan,
        token: this.#token,
        dialled: null,
        claimLink: (node, by) => this.#claimLink(node, by),
      });
  }

  /** A clone must not take the link of its original. A restarted node dials again until the link of its former process has timed out. */
  #claimLink(node: NodeId, incarnation: string): boolean {
    if (this.#switchboard.isLinked(node) && this.#linkHolders.get(node) !== incarnation) return false;
    this.#linkHolders.set(node, incarnation);
    return true;
  }

  #maybeDial(node: NodeId, target: Target): void {
    if (target.attempt !== null || this.#switchboard.isLinked(node)) return;
    target.dialAtMs = performance.now() + REDIAL_MS;
    const address = splitAddress(target.address);
    if (address === null) {
      this.#onDialFailed(node, target, 'the address is not host:port', false);
      return;
    }
    const secureContext = this.#secureContext;
    const serverName = isIP(address.host) === 0 ? { servername: address.host } : peerNameCheck(this.#peerName);
    const to = { ...address, lookup: sharedLookup };
    const socket = secureContext === null ? connect(to) : connectTls({ ...to, ...serverName, secureContext, rejectUnauthorized: true });
    const attempt = new Greeting(socket, (outcome) => {
      target.attempt = null;
      if (outcome.kind === 'failed') this.#onDialFailed(node, target, outcome.why, outcome.isPassing);
      else {
        target.failingSinceMs = null;
        this.#switchboard.open(node, socket, outcome.rest);
      }
    });
    target.attempt = attempt;
    socket.once(secureContext === null ? 'connect' : 'secureConnect', () =>
      attempt.begin(socket, { plan: () => this.#plan, token: this.#token, dialled: node, incarnation: this.#incarnation }),
    );
  }

  #onDialFailed(node: NodeId, target: Target, why: string, isPassing: boolean): void {
    const nowMs = performance.now();
    target.failingSinceMs ??= nowMs;
    if (isPassing && nowMs - target.failingSinceMs < UNREACHABLE_MS) return;
    this.#warn('hub.unreachable', 'the link to another node cannot be opened', why, { node, address: target.address });
  }

  #warn(event: string, sentence: string, why: string, fields: { readonly node?: NodeId; readonly [name: string]: unknown }): void {
    const key = `${event} ${fields.node} ${why}`;
    const nowMs = performance.now();
    if (nowMs - (this.#warnedMs.get(key) ?? Number.NEGATIVE_INFINITY) < WARNING_MS) return;
    if (this.#warnedMs.size >= WARNINGS_MAX) this.#warnedMs.clear();
    this.#warnedMs.set(key, nowMs);
    this.#log.warn(event, sentence, { ...fields, why });
  }
}

/** The nodes that this node should have links to. A node that the plan itself lacks has none. */
function peersIn({ self, nodes }: ClusterPlan): readonly PlanNode[] {
  return nodes.some(({ id }) => id === self) ? nodes.filter(({ id }) => id !== self) : [];
}

/** It is the same for a socket and for the TLS socket on top of it. */
function keyOf(socket: Socket): string {
  return `${socket.localAddress} ${socket.remoteAddress} ${socket.remotePort}`;
}
