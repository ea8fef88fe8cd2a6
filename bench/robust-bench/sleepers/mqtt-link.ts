import { connect, type Socket } from 'node:net';
import { generate, type IConnackPacket, type Packet, parser } from 'mqtt-packet';
import { LoadFailure } from '../run-load.js';
import type { SleepersPlan } from './sleepers-plan.js';

/** The socket is not read while this many packets wait. */
const INBOX_MAX = 1024;
/** Sessions of MQTT 5 last a week. */
const SESSION_EXPIRY_SECONDS = 7 * 86_400;

export interface Login {
  readonly clientId: string;
  readonly username: string;
  readonly password: string;
  readonly isPersistent: boolean;
}

/** One MQTT connection over TCP, for a client that reads its packets one after another. */
export class MqttLink {
  readonly #plan: SleepersPlan;
  readonly #login: Login;
  readonly #socket: Socket;
  readonly #inbox: Packet[] = [];
  /** Why the connection has ended; null while it is open. */
  #ending: string | null = null;
  #wake: (() => void) | null = null;

  /** @param number chooses the source address. */
  constructor(plan: SleepersPlan, login: Login, number: number) {
    const { host, port, version, sourceAddresses } = plan;
    const source = sourceAddresses.length === 0 ? {} : { localAddress: sourceAddresses[number % sourceAddresses.length], family: 4 };
    const decoder = parser({ protocolVersion: version });
    this.#plan = plan;
    this.#login = login;
    this.#socket = connect({ host, port, noDelay: true, ...source });
    this.#socket.on('data', (bytes: Buffer) => decoder.parse(bytes));
    this.#socket.on('error', (error) => this.#end(error.message));
    this.#socket.on('end', () => this.#end('the broker closed the connection'));
    decoder.on('error', (error: Error) => this.#end(`the broker sent an invalid packet: ${error.message}`));
    decoder.on('packet', (packet: Packet) => {
      if (this.#inbox.push(packet) === INBOX_MAX) this.#socket.pause();
      this.#wake?.();
    });
  }

  /** @throws LoadFailure. */
  async logIn(): Promise<IConnackPacket> {
    const { clientId, username, password, isPersistent } = this.#login;
    this.send({
      cmd: 'connect',
      protocolId: 'MQTT',
      protocolVersion: this.#plan.version,
      clientId,
      clean: !isPersistent,
      keepalive: 0,
      ...(isPersistent ? { properties: { sessionExpiryInterval: SESSION_EXPIRY_SECONDS } } : {}),
      ...(username === '' ? {} : { username }),
      ...(password === '' ? {} : { password: Buffer.from(password) }),
    });
    const connack = await this.expect('connack');
    const code = connack.reasonCode ?? connack.returnCode ?? 0;
    if (code !== 0) throw this.refusal('CONNECT', code);
    return connack;
  }

  /** Packets that are sent in one turn leave in one write. */
  send(packet: Packet): void {
    const socket = this.#socket;
    if (socket.writableCorked === 0) {
      socket.cork();
      process.nextTick(() => socket.uncork());
    }
    socket.write(generate(packet, { protocolVersion: this.#plan.version }));
  }

  /** @returns null if no packet comes in time. @throws LoadFailure if the connection has ended. */
  async next(timeoutMs: number = this.#plan.timeoutMs): Promise<Packet | null> {
    await this.#waitForEvent(timeoutMs);
    const packet = this.#inbox.shift();
    if (packet === undefined && this.#ending !== null) throw this.#failure('unreachable', this.#ending);
    if (this.#inbox.length === 0 && this.#socket.isPaused()) this.#socket.resume();
    return packet ?? null;
  }

  /** Waits for a packet of one kind. @param onOther gets the packets before it. @throws LoadFailure. */
  async expect<Kind extends Packet['cmd']>(kind: Kind, onOther?: (packet: Packet) => void): Promise<Extract<Packet, { cmd: Kind }>> {
    for (;;) {
      const packet = await this.next();
      if (packet === null) throw this.#failure('unreachable', `no ${kind.toUpperCase()} within ${this.#plan.timeoutMs} ms`);
      if (packet.cmd === kind) return packet as Extract<Packet, { cmd: Kind }>;
      if (packet.cmd === 'disconnect') throw this.refusal('the connection', packet.reasonCode ?? 0);
      onOther?.(packet);
    }
  }

  /** Waits for the next PUBACK. @throws LoadFailure. */
  async expectPuback(): Promise<number> {
    const { reasonCode = 0, messageId = 0 } = await this.expect('puback');
    if (reasonCode >= 0x80) throw this.refusal('PUBLISH', reasonCode);
    return messageId;
  }

  /** Lets the broker close first. The side that does keeps its port for a minute, and a large fleet would use up ours. */
  async disconnect(): Promise<void> {
    this.send({ cmd: 'disconnect' });
    const endMs = performance.now() + this.#plan.timeoutMs;
    while (this.#ending === null && performance.now() < endMs) {
      this.#inbox.length = 0;
      this.#socket.resume();
      await this.#waitForEvent(endMs - performance.now());
    }
  }

  close(): void {
    this.#end('the load was stopped');
  }

  refusal(what: string, code: number): LoadFailure {
    return this.#failure('refused', `the broker refused ${what} with code 0x${code.toString(16).padStart(2, '0')}`);
  }

  #failure(kind: LoadFailure['kind'], reason: string): LoadFailure {
    return new LoadFailure({ kind, reason: `client ${this.#login.clientId}: ${reason}` });
  }

  async #waitForEvent(timeoutMs: number): Promise<void> {
    if (this.#inbox.length > 0 || this.#ending !== null) return;
    let timer: NodeJS.Timeout | undefined;
    await new Promise<void>((resolve) => {
      this.#wake = resolve;
      timer = setTimeout(resolve, timeoutMs);
    });
    this.#wake = null;
    clearTimeout(timer);
  }

  #end(reason: string): void {
    this.#ending ??= reason;
    this.#socket.destroy();
    this.#wake?.();
  }
}
