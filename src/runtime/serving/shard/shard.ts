import { assert } from '../../../base/assert.js';
import { whenDuePublished } from '../../../broker/topics/delayed/publish-due.js';
import type { GroupId } from '../../../journal/ports.js';
import type { Settings } from '../../../settings/schema.js';
import { SpareTime } from '../../../storage/wal/spare-time.js';
import { COUNTER, type ConnectionId } from '../../../transport/ports.js';
import { ClusterClock } from '../../cluster/member/cluster-clock.js';
import { PortLogger } from '../../core/threads/port-logger.js';
import type { ThreadCatalogue } from '../../core/threads/thread-catalogue.js';
import { ThreadCells } from '../../core/threads/thread-cells.js';
import { answerAsShard } from './asked-shard.js';
import { ShardBridges } from './bridges.js';
import { followCatalogue } from './catalogue-changes.js';
import { serveConnectorThread } from './connector-gateway.js';
import { DamageWatch } from './damage-watch.js';
import { ShardEvacuation } from './evacuation.js';
import { setGauges } from './gauges.js';
import { openJournal, openLaneJournal } from './journal-parts.js';
import { LimitWatch } from './limit-watch.js';
import { ShardListeners } from './listeners.js';
import { Member } from './member.js';
import { memoryMaxBytes } from './memory-budgets.js';
import { MemoryWatch } from './memory-watch.js';
import type { Membership, ShardHandOver, ShardNotice, ShardOrder } from './orders.js';
import { buildShard, type OpenProtocol, type ShardParts } from './parts.js';
import type { ShardPlatform } from './platform.js';
import type { ShardQuestion } from './questions.js';
import { type Rest, RestingTicks, TICK_MS } from './resting-ticks.js';
import { setBudgets, takeSettings } from './settings.js';
import { SlicedWork, type StepSite } from './start-steps.js';
import { shardStatus } from './status.js';
import { TieringReport } from './tiering-report.js';
import { Turns } from './turns.js';

/** On a full disk the commits of a conversion do not end, and readers must not wait for them. */
const CONVERSION_MS_MAX = 2000;
/** Ticks between two reports to main. */
const STATUS_TICKS = 10;

/** The message port of the thread, as a shard uses it. */
export interface ShardPort {
  post(notice: ShardNotice): void;
  onOrder(take: (order: ShardOrder) => void): void;
}

/** One shard: a set of connections, and what main orders of it. What its thread does in which order is in turns.ts. */
export class Shard {
  readonly #handOver: ShardHandOver;
  readonly #catalogue: ThreadCatalogue;
  readonly #post: (notice: ShardNotice) => void;
  readonly #parts: ShardParts;
  readonly #turns: Turns;
  readonly #listeners: ShardListeners;
  readonly #evacuation: ShardEvacuation;
  readonly #bridges: ShardBridges;
  readonly #memoryWatch: MemoryWatch;
  readonly #limitWatch: LimitWatch;
  readonly #damageWatch: DamageWatch;
  readonly #tiering = new TieringReport();
  /** Null unless the node is a member of a cluster. Then this shard is only a front. */
  readonly #member: Member | null;
  #timer: RestingTicks | null = null;
  #ticks = 0;
  #hasStarted = false;
  /** A WebSocket listener could not listen again after a pause, and goes on trying. */
  #isResuming = false;
  #phase: 'serving' | 'draining' | 'drained' | 'closed' = 'serving';

  static async open(
    handOver: ShardHandOver,
    catalogue: ThreadCatalogue,
    port: ShardPort,
    machine: ShardPlatform,
    protocols: readonly OpenProtocol[],
    membership: Membership | null = null,
  ): Promise<Shard> {
    const platform = { ...machine, clock: new ClusterClock(machine.clock) };
    const post = (notice: ShardNotice): void => port.post(notice);
    const cells = new ThreadCells(handOver.cells);
    const log = new PortLogger(post, cells);
    const site: StepSite = { clock: platform.clock, loop: platform.loop, log, beat: () => cells.beat(handOver.shard) };
    const spareTime = new SpareTime();
    const opening =
      membership === null
        ? openJournal(handOver, catalogue, platform, log, spareTime)
        : openLaneJournal(handOver, catalogue, platform, log, null);
    const journal = await new SlicedWork(site, 'journal', opening).finish();
    const shard = new Shard(handOver, catalogue, post, platform, protocols, membership, { journal, spareTime });
    await shard.#load(site);
    await shard.#start(port, membership);
    port.post({ kind: 'serving' });
    return shard;
  }

  private constructor(
    handOver: ShardHandOver,
    catalogue: ThreadCatalogue,
    post: (notice: ShardNotice) => void,
    platform: ShardPlatform & { readonly clock: ClusterClock },
    protocols: readonly OpenProtocol[],
    membership: Membership | null,
    opened: Pick<ShardParts, 'journal' | 'spareTime'>,
  ) {
    this.#handOver = handOver;
    this.#catalogue = catalogue;
    this.#post = post;
    const log = new PortLogger(post, new ThreadCells(handOver.cells));
    const onDamaged = (lane: number, why: string): void => this.#damageWatch.note(`lane ${lane}`, why);
    const member =
      membership && new Member({ handOver, catalogue, platform, post, protocols, log, onDamaged }, membership.plan, platform.clock);
    const parts = buildShard(
      handOver,
      catalogue,
      post,
      platform,
      protocols,
      opened,
      member && { links: member.frontLinks, directory: member, lane: null },
    );
    this.#member = member;
    const turns = new Turns(parts, handOver.shard, () => this.#publishCount());
    this.#parts = parts;
    this.#turns = turns;
    setBudgets(parts, handOver);
    followCatalogue(parts, catalogue, turns);
    turns.followJournal();
    parts.journal.onStateChanged = (state) => {
      if (state === 'failed') post({ kind: 'journal-failed' });
    };
    this.#memoryWatch = new MemoryWatch(parts, handOver.shard);
    this.#damageWatch = new DamageWatch(parts, handOver, member);
    this.#limitWatch = new LimitWatch(catalogue);
    this.#bridges = new ShardBridges(parts, handOver, catalogue);
    this.#listeners = this.#openListeners();
    const { cells, connections, engine } = parts;
    this.#evacuation = new ShardEvacuation({ cells, connections, listeners: this.#listeners, turns: engine.context });
  }

  /** Lets go of everything that must not outlive the thread. Idempotent; safe after an error in any turn. */
  close(): void {
    if (this.#phase === 'closed') return;
    this.#phase = 'closed';
    this.#listeners.close(); // First: with its listener open, uWebSockets.js aborts the process when the thread ends.
    this.#parts.cells.endMustClose(this.#handOver.shard);
    this.#timer?.close();
    this.#damageWatch.scrub.close();
    this.#parts.auth.close();
    this.#turns.close();
    this.#parts.transport.close();
  }

  /** Ends the lead of a group as if another node had taken it. For the simulator. @returns false if this shard cannot do that now. */
  endLead(id: GroupId): boolean {
    const { journal } = this.#parts;
    const group = journal.group(id);
    return this.#phase === 'serving' && group !== undefined && journal.endLead(group);
  }

  /** Reads the stored data in slices. Messages from other shards wait in the rings until that is done. */
  async #load(site: StepSite): Promise<void> {
    this.#turns.holdsRings = true;
    if (this.#member !== null) await new SlicedWork(site, 'files of lanes', this.#member.load()).finish();
    await new SlicedWork(site, 'sessions and retained messages', this.#parts.engine.load()).finish((run) => this.#turns.run(run));
  }

  async #start(port: ShardPort, membership: Membership | null): Promise<void> {
    const { engine, platform } = this.#parts;
    this.#beat();
    this.#turns.start();
    const timer = new RestingTicks(
      platform.loop,
      (periods) => this.#onTick(periods),
      () => this.#allowedRest(),
    );
    this.#timer = timer;
    this.#turns.onWork = () => timer.onWork();
    await this.#listeners.start();
    // What is stored comes first: the rings may have what is newer, or is for sessions of this shard.
    this.#turns.run(() => engine.start());
    this.#hasStarted = true;
    if (membership !== null) this.#member?.start(this.#parts, this.#turns, membership.port);
    this.#turns.holdsRings = false;
    this.#turns.workRings();
    port.onOrder((order) => this.#onOrder(order));
    const { streamChanges, delayed } = engine.context;
    if (!streamChanges.isFirstStart || delayed.count === 0) return;
    // Converted data takes a few commits before it can publish. What became due meanwhile should be there when the node is ready.
    await new Promise<void>((resolve) => {
      streamChanges.whenActive(() => whenDuePublished(engine.context, resolve));
      platform.loop.after(CONVERSION_MS_MAX, resolve);
    });
  }

  #openListeners(): ShardListeners {
    const { shard } = this.#handOver;
    const { cells, rings, engines, connections } = this.#parts;
    const listeners = new ShardListeners(this.#parts, this.#handOver, (connection, { protocol, tag }) => {
      if (!this.#isOpenFor(connection)) return;
      connections.open(connection, engines[protocol], tag);
      // Its handshake began before the evacuation, or its listener accepts by itself.
      if (cells.evacuation !== 0) connections.sendAway(connection, 0);
    });
    assert(rings !== null, 'a shard with connections has a ring from main');
    rings.onAccepted = (tag, descriptors) => {
      cells.addAdopted(shard, descriptors.length);
      listeners.adopt(tag, descriptors, descriptors.length);
      this.#publishCount();
    };
    for (const engine of Object.values(engines)) engine.onReleased = (connection) => listeners.onReleased(connection);
    return listeners;
  }

  /** A connection that comes while we drain is closed before a protocol sees it. */
  #isOpenFor(connection: ConnectionId): boolean {
    if (this.#phase === 'serving') return true;
    this.#parts.transport.commands.close(connection, 0);
    return false;
  }

  #allowedRest(): Rest {
    const { engine, connections, cells, journal } = this.#parts;
    // The ticks of a member drive Raft, and a delayed message should be punctual.
    if (this.#member !== null || this.#phase !== 'serving' || engine.context.delayed.count > 0) return 'none';
    if (cells.evacuation !== 0) return 'none'; // Permits expire after a tick.
    if (connections.count + this.#listeners.waiting + this.#bridges.reports().length > 0) return 'bundle';
    // Clients of other shards may wait for the timers of this shard's queues and groups.
    return cells.connections > 0 || engine.context.holder.deadlines.length > 0 || journal.state !== 'writable' ? 'skip' : 'sleep';
  }

  #onTick(periods: number): void {
    this.#beat();
    this.#parts.engine.context.flow.overload.noteRest((periods - 1) * TICK_MS);
    // Retention must not run before the engine has read the records that outboxes refer to.
    if (this.#hasStarted) this.#turns.onTick();
    this.#member?.onTick();
    this.#damageWatch.scrub.onTick(periods * TICK_MS);
    const { transport, metrics, platform } = this.#parts;
    transport.onTick();
    platform.garbage.look(memoryMaxBytes(this.#handOver.settings));
    platform.chooseTimeSlice(this.#parts.spareTime.hasAny);
    metrics.settleSent(transport.counters[COUNTER.droppedQos0]);
    metrics.settleBytes(transport.counters[COUNTER.bytesIn], transport.counters[COUNTER.bytesOut]);
    this.#listeners.tick();
    this.#listeners.endInvalidCredentials((work) => this.#turns.run(work));
    if (this.#parts.cells.evacuation !== 0) this.#turns.run(() => this.#evacuation.advance());
    this.#publishCount();
    this.#tellTraced();
    this.#tellEvents();
    if (this.#phase === 'serving') this.#bridges.onTick();
    this.#ticks += periods;
    if (this.#ticks % STATUS_TICKS < periods) this.#report();
    else if (this.#bridges.hasNews) this.#tellStatus(); // Who publishes one message to try a bridge looks at once.
    if (this.#phase === 'draining' && this.#isDrained()) {
      this.#phase = 'drained';
      this.#post({ kind: 'drained' });
    }
  }

  #isDrained(): boolean {
    const { connections, engine } = this.#parts;
    return connections.count === 0 && !engine.isSaving && this.#member?.hasHandedOver !== false;
  }

  /** Tells main how the shard is, each second unless it sleeps. */
  #report(): void {
    this.#memoryWatch.look();
    this.#damageWatch.look();
    this.#limitWatch.look(this.#parts, this.#handOver.settings);
    this.#tiering.look(this.#allParts());
    this.#tellStatus();
    const report = this.#parts.accessEvents.take();
    if (report !== null) this.#post({ kind: 'access', report });
    setGauges(this.#parts, this.#allParts());
    if (this.#isResuming) this.#resumeAccepting();
  }

  #tellStatus(): void {
    const status = {
      ...shardStatus(this.#allParts(), this.#bridges.reports()),
      tiering: this.#tiering.summary,
      damage: this.#damageWatch.reports,
      limits: this.#limitWatch.report,
    };
    this.#post({ kind: 'status', status });
  }

  #beat(): void {
    this.#parts.cells.beat(this.#handOver.shard);
  }

  #publishCount(): void {
    this.#parts.cells.setConnections(this.#handOver.shard, this.#parts.connections.count + this.#listeners.waiting);
  }

  #onOrder(order: ShardOrder): void {
    const { rings, transport, engine, engines } = this.#parts;
    switch (order.kind) {
      case 'mode':
        return;
      case 'plan':
        this.#member?.takePlan(order.plan);
        return;
      case 'hub':
        this.#member?.attach(order.port);
        return;
      case 'replace-peer':
        if (this.#member !== null) return; // The successor announces itself.
        rings?.replacePeer(order.peer, order.rings, () => transport.submit());
        transport.submit();
        this.#turns.workRings(); // The successor may have spoken before we had its rings.
        return;
      case 'accept-from':
        this.#listeners.acceptFrom(order.listener);
        return;
      case 'pause-accepting':
        this.#isResuming = false;
        this.#listeners.pauseAccepting();
        return;
      case 'resume-accepting':
        this.#resumeAccepting();
        return;
      case 'settings':
        this.#onSettings(order.settings);
        void this.#listeners.take(order);
        return;
      case 'tls':
        this.#listeners.setMaterial(order.tag, order.material);
        return;
      case 'stream-changed':
        this.#turns.run(() => this.#parts.streamRequests.onAnswer(order.ticket, order.fault));
        return;
      case 'catalogue-changed':
        this.#turns.run(() => this.#parts.catalogueRequests.onAnswer(order.ticket, order.faults));
        return;
      case 'catalogue':
        this.#catalogue.load(order.chunks, order.isConfirmed);
        return;
      case 'catalogue-change':
        this.#catalogue.apply(order.delta);
        return;
      case 'query':
        this.#tellTraced();
        void this.#answer(order.ticket, order.question);
        return;
      case 'auth':
        if (order.port === null) this.#parts.auth.disconnect();
        else this.#parts.auth.connect(order.port);
        return;
      case 'storage':
        this.#parts.platform.connectRemote(order.port);
        return;
      case 'connectors':
        serveConnectorThread(this.#parts, this.#turns, order.port);
        return;
      case 'traces':
        this.#tellTraced();
        this.#turns.run(() => engines.mqtt.setTraces(order.specs));
        return;
      case 'listen':
        this.#tellEvents();
        this.#turns.run(() => engine.listen(order.wants));
        this.#member?.listen(order.wants);
        return;
      case 'server-messages':
        if (order.areCurrent) engine.setCurrentValues(order.messages);
        if (order.arePublished) this.#turns.run(() => engine.publishServerMessages(order.messages));
        return;
      case 'drain':
        if (this.#phase !== 'serving') return;
        this.#phase = 'draining';
        this.#bridges.close();
        this.#member?.beginStop();
        this.#turns.run(() => {
          engine.context.gathering.flushAll();
          engine.queues.beginStop();
          engine.context.holder.offline.beginStop();
          this.#parts.connections.beginDrain();
        });
        return;
      case 'stop':
        this.#end();
        return;
      case 'fail':
        while (order.how === 'hang');
        throw new Error(`shard ${this.#handOver.shard} was told to fail`);
    }
  }

  #onSettings(settings: Settings): void {
    const before = this.#handOver.settings;
    this.#handOver.settings = settings;
    this.#turns.run(() => takeSettings(this.#parts, this.#handOver, before));
    for (const { parts, turns } of this.#member?.laneShards ?? []) turns.run(() => takeSettings(parts, this.#handOver, before));
    if (this.#phase === 'serving') this.#bridges.onSettings(before, settings);
  }

  /** What was acknowledged is durable already; the rest of what was written reaches the disk too, so that the next start is short. */
  async #end(): Promise<void> {
    const { journal, platform } = this.#parts;
    this.close();
    await this.#member?.close();
    await journal.close();
    platform.exit();
  }

  /** What goes wrong by a bug ends the shard, as in any other turn. */
  async #answer(ticket: number, question: ShardQuestion): Promise<void> {
    this.#post({ kind: 'answer', ticket, answer: await answerAsShard(this.#parts, this.#turns, question) });
  }

  /** The parts of this shard, and then those of the lanes that its thread serves. */
  #allParts(): ShardParts[] {
    return [this.#parts, ...(this.#member?.laneShards ?? []).map(({ parts }) => parts)];
  }

  #tellTraced(): void {
    const parts = this.#parts.engines.mqtt.takeTraces();
    if (parts.length > 0) this.#post({ kind: 'traced', parts });
  }

  #tellEvents(): void {
    for (const { engine } of this.#allParts()) {
      const part = engine.takeEvents();
      if (part !== null) this.#post({ kind: 'events', part });
    }
  }

  /** Another process may have taken the port meanwhile, and may let it go again. */
  #resumeAccepting(): void {
    const lost = this.#listeners.resumeAccepting();
    if (lost.length > 0 && !this.#isResuming)
      this.#parts.log.warn('listener.lost', 'a WebSocket port cannot be reopened; trying again each second', { listeners: lost });
    this.#isResuming = lost.length > 0;
  }
}
