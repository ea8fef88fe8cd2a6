import { assert } from '../../base/assert.js';
import type { Logger } from '../../base/logger.js';
import { RefusalLog } from '../../base/refusal-log.js';
import { TimingWheel } from '../../base/timing-wheel.js';
import type { Protocol } from '../../broker/topics/clients/protocol.js';
import type { ShardContext } from '../../broker/topics/context.js';
import type { RunView } from '../../broker/topics/messages/run-view.js';
import type { CommandSink, ConnectionId, ListId, Transport } from '../../transport/ports.js';
import type { AutoSubscription } from './auto-subscribe.js';
import type { ClientEvents } from './client-events.js';
import type { MqttConnection } from './connection.js';
import type { MqttLimits } from './limits.js';
import { type MqttTerms, termsOf } from './offer.js';
import type { Tracer } from './trace/trace.js';

/** Slots of the keep-alive wheel: 409.6 s at 100 ms, longer than most deadlines. */
const WHEEL_SLOTS = 4096;

/** What MQTT itself is made of, beside the broker of its shard. */
export interface MqttParts {
  readonly limits: MqttLimits;
  /** Connections of all shards. */
  readonly connectionsOfNode: () => number;
  /** Null: nobody is told what clients do. */
  readonly clientEvents: ClientEvents | null;
}

/** Moves connections between the shards of a node. */
export interface ConnectionMoves {
  /**
   * Sends a connection to the shard that has this session in memory, where its CONNECT is read again. Here a `closed` row follows.
   * @returns false if the connection stays.
   */
  maybeMove(connection: ConnectionId, key: string, frameOffset: number, frameLength: number): boolean;
  hasMoved(connection: ConnectionId): boolean;
}

/** The state of MQTT on one shard, handed to every verb. */
export class MqttContext {
  /** The broker: what every protocol of the shard shares. */
  readonly shard: ShardContext;
  readonly protocol: Protocol;
  readonly transport: Transport;
  readonly log: Logger;
  readonly closeLog: RefusalLog;
  readonly loginLog: RefusalLog;
  /** Of the shard: see there. */
  readonly counts: Float64Array;
  readonly run: RunView;
  readonly limits: MqttLimits;
  /** Of clients that connect now. */
  terms: MqttTerms;
  /** Null: there are no traces. */
  tracing: Tracer | null = null;
  /** By number; null where the number is another protocol's or free. */
  readonly connections: (MqttConnection | null)[] = [];
  connectionCount = 0;
  readonly connectionsOfNode: () => number;
  /** Set by the runtime. */
  onReleased: (connection: ConnectionId) => void = () => {};
  /** Set by the runtime, if connections can move. */
  moves: ConnectionMoves | null = null;
  /** One deadline per connection: CONNECT, then silence. Keys are connection numbers, ticks are the transport's. */
  readonly silence: TimingWheel;
  /** Null: nobody is told what clients do. */
  clientEvents: ClientEvents | null;
  /** By tenant; those that have none are not in it. */
  autoSubscriptions: ReadonlyMap<string, readonly AutoSubscription[]> = new Map();
  isDraining = false;
  readonly #freeLists: ListId[] = [];
  #listsMade = 0;

  constructor(shard: ShardContext, protocol: Protocol, parts: MqttParts) {
    this.shard = shard;
    this.protocol = protocol;
    this.transport = shard.transport;
    this.log = shard.log;
    this.closeLog = new RefusalLog(shard.log, shard.clock);
    this.loginLog = new RefusalLog(shard.log, shard.clock);
    this.counts = shard.counts;
    this.run = shard.run;
    this.limits = parts.limits;
    this.terms = termsOf(parts.limits);
    this.connectionsOfNode = parts.connectionsOfNode;
    this.clientEvents = parts.clientEvents;
    this.silence = new TimingWheel(WHEEL_SLOTS, shard.transport.now());
  }

  /** The transport's; while there are traces one that notes what passes. */
  get commands(): CommandSink {
    return this.shard.commands;
  }

  connectionOf(id: ConnectionId): MqttConnection {
    const connection = this.connections[id];
    assert(connection !== null && connection !== undefined, 'rows come only between open and closed');
    return connection;
  }

  takeList(): ListId {
    const free = this.#freeLists.pop();
    if (free !== undefined) return free;
    this.#listsMade += 1;
    return this.#listsMade - 1;
  }

  /** Back for the next that needs one. */
  freeList(list: ListId): void {
    this.commands.listSet(list, EMPTY, 0);
    this.#freeLists.push(list);
  }
}

const EMPTY: Int32Array = new Int32Array(0);
