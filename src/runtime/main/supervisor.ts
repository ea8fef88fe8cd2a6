import type { MessagePort } from 'node:worker_threads';
import type { AccessReport } from '../../auth/audit/access-events.js';
import type { Clock } from '../../base/clock.js';
import { BrokerError } from '../../base/errors.js';
import type { Logger } from '../../base/logger.js';
import type { ShardId } from '../../broker/core/model.js';
import type { EventPart } from '../../broker/topics/observe/live-events.js';
import type { TracePart } from '../../protocols/mqtt/trace/trace.js';
import type { Topology } from '../core/links/topology.js';
import type { LoopTime } from '../core/threads/busy-meter.js';
import { SupervisedThread, type ThreadExit } from '../core/threads/supervised-thread.js';
import type { ThreadCells } from '../core/threads/thread-cells.js';
import type { ClientChanges } from '../serving/shard/kafka-catalogue.js';
import type { ShardAnswer, ShardFailure, ShardHandOver, ShardNotice, ShardOrder, ShardStatus } from '../serving/shard/orders.js';
import type { SpawnShard } from '../serving/shard/spawn.js';
import type { StreamChange, StreamFault } from '../serving/shard/stream-requests.js';

/**
 * A serving shard beats at least every 2 s. Silent for this long it hangs, and is ended. Long, because a turn may be: of a fan-out to
 * all that are connected, on a slow machine. To end a shard that works costs its clients their connections.
 */
export const HEARTBEAT_SILENCE_MS_MAX = 10_000;
/**
 * A shard that starts loads its modules first, on a machine that may be busy. To end one that is only slow makes the machine busier, and one that
 * is ended while it opens LMDB takes the process with it.
 */
export const START_MS_MAX = 60_000;
/** A shard that lived this long died by accident: the next one starts at once. */
const STABLE_MS = 10_000;
const RESTART_MS = [0, 100, 200, 400, 800, 1600, 3200, 5000];
/** Deaths in a row without serving in between, from which on the node gives up. */
const FAILED_STARTS_MAX = 10;

interface Shard {
  readonly number: ShardId;
  readonly thread: SupervisedThread<ShardOrder, ShardNotice>;
  heartbeat: number;
  isDrained: boolean;
  status: ShardStatus | null;
}

export interface SupervisorOptions {
  readonly topology: Topology;
  readonly cells: ThreadCells;
  readonly spawn: SpawnShard;
  readonly handOver: (shard: ShardId, replacesDead: boolean) => ShardHandOver;
  readonly clock: Clock;
  readonly log: Logger;
  /** HEARTBEAT_SILENCE_MS_MAX if not given. */
  readonly silenceMsMax?: number;
}

/**
 * Starts the shards, watches them, and replaces one that died or hangs, while the others go on. On the main thread; it has no
 * timers: `tick` is called every 100 ms or so.
 */
export class Supervisor {
  /** A shard died; its rings are new and its cells are clear, its successor is still to come. */
  onShardDown: (shard: ShardId, hasDied: boolean) => void = () => {};
  onShardServing: (shard: ShardId) => void = () => {};
  /** To a `query`. */
  onAnswer: (ticket: number, answer: ShardAnswer) => void = () => {};
  /** Clients that a shard let in and refused. */
  onAccessReport: (report: AccessReport) => void = () => {};
  onTraced: (parts: readonly TracePart[]) => void = () => {};
  /** What clients do and publish, while somebody listens. */
  onEvents: (part: EventPart) => void = () => {};
  onChangeStream: (change: StreamChange, done: (fault: StreamFault) => void) => void = () => {};
  onChangeCatalogue: (changes: ClientChanges, done: (faults: readonly (string | null)[]) => void) => void = () => {};
  /** Shards do not come up: at the first start one that fails is enough. Called once. */
  onFatal: (error: unknown) => void = () => {};
  /** A phase changed or a shard was drained. */
  onChange: () => void = () => {};
  readonly #options: SupervisorOptions;
  readonly #shards: readonly Shard[];
  #isFatal = false;
  /** All shards served once: from then on the dead are replaced. */
  #hasStarted = false;
  #isEnding = false;

  constructor(options: SupervisorOptions) {
    this.#options = options;
    this.#shards = Array.from({ length: options.topology.shardCount }, (_, number) => this.#shardOf(number));
  }

  start(): void {
    for (const { thread } of this.#shards) thread.start();
  }

  /** Starts all shards afresh, after `stop` has ended them. */
  startAgain(): void {
    this.#hasStarted = false;
    this.#isEnding = false;
    for (const { number } of this.#shards) this.#clearPlaceOf(number);
    this.start();
  }

  /** The node cannot go on. */
  get isFatal(): boolean {
    return this.#isFatal;
  }

  /** Shards that were replaced. */
  get restarts(): number {
    return this.#shards.reduce((sum, { thread }) => sum + thread.restarts, 0);
  }

  get areAllServing(): boolean {
    return this.#shards.every(({ thread }) => thread.phase === 'serving');
  }

  get areAllDrained(): boolean {
    return this.#shards.every(({ isDrained, thread }) => isDrained || !thread.isRunning);
  }

  get areAllEnded(): boolean {
    return this.#shards.every(({ thread }) => !thread.isRunning);
  }

  isServing(shard: ShardId): boolean {
    return this.#shards[shard].thread.phase === 'serving';
  }

  statusOf(shard: ShardId): ShardStatus | null {
    return this.#shards[shard].status;
  }

  phaseOf(shard: ShardId): string {
    return this.#shards[shard].thread.phase;
  }

  /** Which part of the time since the last call the loop of a shard was busy. */
  busyRatioOf(shard: ShardId): number {
    return this.#shards[shard].thread.busyRatio();
  }

  loopTimeOf(shard: ShardId): LoopTime {
    return this.#shards[shard].thread.loopTime();
  }

  postToAll(order: ShardOrder): void {
    for (const { thread } of this.#shards) thread.post(order);
  }

  /** @param ports of the order, which go with it. */
  post(shard: ShardId, order: ShardOrder, ports?: readonly MessagePort[]): void {
    this.#shards[shard].thread.post(order, ports);
  }

  /** Has one shard fail as by a bug. For tests. */
  failShard(shard: ShardId, how: ShardFailure): void {
    this.post(shard, { kind: 'fail', how });
  }

  /** Tells every shard to disconnect its clients; no shard is replaced from here on. */
  drain(): void {
    this.#isEnding = true;
    this.postToAll({ kind: 'drain' });
  }

  /** Tells every shard to end. */
  stop(): void {
    this.#isEnding = true;
    for (const { thread } of this.#shards) thread.end({ kind: 'stop' });
  }

  /** Ends what did not end by itself. */
  terminateAll(): void {
    for (const { thread } of this.#shards) thread.terminate();
  }

  tick(): void {
    const { cells } = this.#options;
    for (const shard of this.#shards) {
      if (this.#isEnding) return;
      const heartbeat = cells.heartbeatOf(shard.number);
      if (heartbeat !== shard.heartbeat) shard.thread.heard();
      shard.heartbeat = heartbeat;
      shard.thread.tick();
    }
  }

  #shardOf(number: ShardId): Shard {
    const { clock, log, silenceMsMax, cells, spawn, handOver } = this.#options;
    const shard: Shard = {
      number,
      thread: new SupervisedThread({
        name: 'shard',
        what: 'a shard',
        rules: {
          servingSilenceMsMax: silenceMsMax ?? HEARTBEAT_SILENCE_MS_MAX,
          startingSilenceMsMax: START_MS_MAX,
          restartMs: RESTART_MS,
          stableMs: STABLE_MS,
        },
        clock,
        log: log.child({ shard: number }),
        spawn: (events) => {
          shard.heartbeat = cells.heartbeatOf(number);
          shard.isDrained = false;
          shard.status = null;
          return spawn(handOver(number, this.#hasStarted), events);
        },
        onNotice: (notice) => this.#onNotice(shard, notice),
        onExit: (exit) => this.#onExit(shard, exit),
        onUnstoppable: () => this.becomeFatal(new BrokerError('RMQ-1013', `${number} hangs outside of JavaScript and cannot be replaced`)),
      }),
      heartbeat: 0,
      isDrained: false,
      status: null,
    };
    return shard;
  }

  #onNotice(shard: Shard, notice: ShardNotice): void {
    switch (notice.kind) {
      case 'serving':
        this.#becomeServing(shard);
        return;
      case 'drained':
        shard.isDrained = true;
        this.onChange();
        return;
      case 'status':
        shard.status = notice.status;
        return;
      case 'answer':
        this.onAnswer(notice.ticket, notice.answer);
        return;
      case 'access':
        this.onAccessReport(notice.report);
        return;
      case 'traced':
        this.onTraced(notice.parts);
        return;
      case 'events':
        this.onEvents(notice.part);
        return;
      case 'change-stream':
        this.onChangeStream(notice.change, (fault) => shard.thread.post({ kind: 'stream-changed', ticket: notice.ticket, fault }));
        return;
      case 'change-catalogue':
        this.onChangeCatalogue(notice.changes, (faults) => shard.thread.post({ kind: 'catalogue-changed', ticket: notice.ticket, faults }));
        return;
      case 'peer-stuck':
        this.#shards[notice.peer].thread.fail('stuck', 'has stopped reading messages from another shard and is terminated', {
          by: shard.number,
        });
        return;
      case 'journal-failed':
        // What is on the disk is not known: only a new start can tell.
        this.becomeFatal(new BrokerError('RMQ-1020', `(shard ${shard.number})`));
    }
  }

  #becomeServing(shard: Shard): void {
    const startMs = shard.thread.becomeServing();
    if (startMs === null) return;
    this.#options.log.debug('shard.serving', 'a shard is ready', { shard: shard.number, startMs });
    if (this.areAllServing) this.#hasStarted = true;
    this.onShardServing(shard.number);
    this.onChange();
  }

  /** @returns its death, if another takes its place. */
  #onExit({ number }: Shard, { exitCode, isExpected, livedMs, lastWords, failedStarts }: ThreadExit): BrokerError | null {
    const { cells, log } = this.#options;
    cells.endMustClose(number);
    const error = new BrokerError('RMQ-1013', `${number} after ${livedMs} ms with exit code ${exitCode}`, { cause: lastWords });
    const isReplaced = this.#hasStarted && !this.#isEnding;
    if (isReplaced) this.#clearPlaceOf(number);
    else if (!this.#isEnding) this.becomeFatal(error);
    else if (!isExpected) log.error('shard.died', 'a shard crashed during shutdown', { shard: number, error });
    if (isReplaced && failedStarts >= FAILED_STARTS_MAX) this.becomeFatal(error);
    this.onChange();
    return isReplaced ? error : null;
  }

  /** New rings for every pair with the dead, at once: what its peers send from now on waits for its successor. */
  #clearPlaceOf(dead: ShardId): void {
    const { topology, cells } = this.#options;
    topology.replace(dead);
    cells.clearShard(dead);
    for (const { number, thread } of this.#shards)
      if (number !== dead) thread.post({ kind: 'replace-peer', peer: dead, rings: topology.ringsBetween(number, dead) });
    this.onShardDown(dead, this.#hasStarted);
  }

  /** Only the first error counts. */
  becomeFatal(error: unknown): void {
    if (this.#isFatal) return;
    this.#isFatal = true;
    this.onFatal(error);
    this.onChange();
  }
}
