import type { Clock } from '../../base/clock.js';
import type { Logger } from '../../base/logger.js';
import type { ProtocolName } from '../../base/protocols.js';
import { LISTENERS_MAX } from '../../telemetry/metrics/slots.js';
import type { ConnectionId, PeerAddress, Transport } from '../../transport/ports.js';
import { ShardAdmission } from '../admission/shard-admission.js';
import { isTurnSpent } from '../core/turn-budget.js';
import type { Cause } from '../topics/cause.js';
import { Connection } from '../topics/clients/connection.js';
import type { ShardContext } from '../topics/context.js';
import { pause, resume } from '../topics/flow/throttle.js';
import type { DiskWatch } from './disk-watch.js';
import type { Hosted, HostedClient, ProtocolHost, Shortage } from './ports.js';

class HostedConnection extends Connection {
  readonly version = 0;
  readonly #context: ShardContext;
  readonly #protocol: ProtocolName;
  readonly #client: HostedClient;

  constructor(id: ConnectionId, listener: number, context: ShardContext, protocol: ProtocolName, client: HostedClient) {
    super(id, listener);
    this.#context = context;
    this.#protocol = protocol;
    this.#client = client;
  }

  get protocol(): string {
    return this.#protocol;
  }

  override get protocolVersion(): string {
    return this.#client.protocolVersion;
  }

  override get isOpen(): boolean {
    return this.phase !== 'closing';
  }

  override onMeterChanged(): void {
    this.#client.onMeterChanged?.();
  }

  override end(_cause: Cause, sentence: string): void {
    if (this.phase === 'closing') return;
    if (this.identity !== null) this.#context.observers.turnedAway.note('ended', this.identity, sentence, this.#context.nowMs);
    this.#client.end(sentence);
  }
}

/** The host of one protocol on one shard. */
export class ShardHost implements ProtocolHost {
  readonly transport: Transport;
  readonly clock: Clock;
  readonly log: Logger;
  readonly counts: Float64Array;
  readonly #context: ShardContext;
  readonly #protocol: ProtocolName;
  readonly #admission: ShardAdmission;
  readonly #disks: DiskWatch;

  constructor(context: ShardContext, protocol: ProtocolName, disks: DiskWatch) {
    this.transport = context.transport;
    this.clock = context.clock;
    this.log = context.log;
    this.counts = context.counts;
    this.#context = context;
    this.#protocol = protocol;
    this.#admission = new ShardAdmission(context, protocol);
    this.#disks = disks;
  }

  get unavailable(): string | null {
    return this.#context.unavailable;
  }

  get isTurnSpent(): boolean {
    return isTurnSpent(this.#context);
  }

  later(work: () => void): void {
    this.#context.later(work);
  }

  watchShortage(): Shortage | null {
    if (this.#disks.isAnyFull()) return 'disk';
    const { level, isForMemory } = this.#context.flow.overload;
    return level > 0 && isForMemory ? 'memory' : null;
  }

  enter(id: ConnectionId, listenerTag: number, client: HostedClient): Hosted {
    const connection = new HostedConnection(id, Math.min(listenerTag, LISTENERS_MAX - 1), this.#context, this.#protocol, client);
    return { connection, login: this.#admission.enter(connection) };
  }

  addressOf({ id }: Connection): PeerAddress {
    const { address, port } = this.#context.access.originOf(id);
    return { address, port };
  }

  pause(connection: Connection): void {
    pause(this.#context, connection);
  }

  resume(connection: Connection): void {
    resume(this.#context, connection);
  }

  leave(connection: Connection): void {
    this.#admission.leave(connection);
  }
}
