import type { MessagePort } from 'node:worker_threads';
import type { Logger } from '../../../base/logger.js';
import { frontNumber } from '../../../base/shard-numbers.js';
import type { Task } from '../../../base/task.js';
import type { ShardId } from '../../../broker/core/model.js';
import type { EventWants } from '../../../broker/topics/observe/live-events.js';
import { isLaterLayout, type LaneLayout, shapeOfPlan } from '../../../journal/placement.js';
import type { LeaderStore } from '../../../journal/replication/leader-store.js';
import type { LaneServer } from '../../../journal/replication/ports.js';
import type { ShardJournal } from '../../../journal/shard-journal.js';
import type { ScrubTarget } from '../../../journal/verify/scrub.js';
import { COUNT } from '../../../telemetry/metrics/slots.js';
import type { ClusterPlan } from '../../cluster/formation/ports.js';
import { MAIN_THREAD } from '../../cluster/hub/packet.js';
import { Availability } from '../../cluster/member/availability.js';
import { Channel, type ChannelEvents } from '../../cluster/member/channel.js';
import { type ClusterClock, withClock } from '../../cluster/member/cluster-clock.js';
import { ClusterLinks } from '../../cluster/member/cluster-links.js';
import { DepartedBrokers } from '../../cluster/member/departed-brokers.js';
import { pipeAddressOf } from '../../cluster/member/direct-steps.js';
import { Directory, type ShardAddress } from '../../cluster/member/directory.js';
import type { ClusterDirectory, LocalCopies } from '../../cluster/member/directory-port.js';
import type { ThreadState } from '../../cluster/member/forms.js';
import { FRAME, type Frame, packValue, unpackValue } from '../../cluster/member/frames.js';
import { LaneCopies } from '../../cluster/member/lane-copies.js';
import { announcementOf, laneReportsOf } from '../../cluster/member/lane-reports.js';
import { localCopiesOf } from '../../cluster/member/local-copies.js';
import { MemberPace } from '../../cluster/member/member-pace.js';
import { NodeHealth } from '../../cluster/member/node-health.js';
import { OwnVitals } from '../../cluster/member/own-vitals.js';
import { withLayout } from '../../cluster/member/wider-plan.js';
import type { ThreadCatalogue } from '../../core/threads/thread-catalogue.js';
import { answerAsShard } from './asked-shard.js';
import { openLaneJournal } from './journal-parts.js';
import { LaneShard } from './lane-shard.js';
import { LinkedShard } from './linked-shard.js';
import { OpeningLane } from './opening-lane.js';
import type { ShardHandOver, ShardNotice } from './orders.js';
import type { OpenProtocol, ShardParts } from './parts.js';
import type { ShardPlatform } from './platform.js';
import type { ShardQuestion } from './questions.js';
import { SlicedWork, type StepSite } from './start-steps.js';
import type { Turns } from './turns.js';

export interface MemberParts {
  readonly handOver: ShardHandOver;
  readonly catalogue: ThreadCatalogue;
  readonly platform: ShardPlatform;
  readonly post: (notice: ShardNotice) => void;
  readonly protocols: readonly OpenProtocol[];
  readonly log: Logger;
  readonly onDamaged: (lane: number, why: string) => void;
}

/** What a shard's thread has beside its front when the node is a member of a cluster: links, copies of lanes, and a shard for each lane that it leads. */
export class Member implements ClusterDirectory {
  plan: ClusterPlan;
  readonly frontLinks: ClusterLinks;
  readonly localCopies: LocalCopies;
  readonly #parts: MemberParts;
  readonly #channel: Channel;
  readonly #directory: Directory;
  readonly #copies: LaneCopies;
  readonly #health: NodeHealth;
  /** Null on a node without the role journal. */
  readonly #vitals: OwnVitals | null = null;
  readonly #availability: Availability;
  readonly #departed: DepartedBrokers;
  readonly #lanes = new Map<number, LaneShard>();
  /** The shards of lanes that are not announced yet, because they are reading their stored data. */
  readonly #loading = new Set<LaneShard>();
  /** Null until `start`. */
  #front: LinkedShard | null = null;
  /** What was announced last, without the clock. */
  #announced = '';
  #wants: EventWants | null = null;
  #isStopping = false;
  readonly #pace = new MemberPace();

  constructor(parts: MemberParts, plan: ClusterPlan, clusterClock: ClusterClock) {
    const { handOver, platform, log, post } = parts;
    const { loop, clock, random } = platform;
    this.plan = plan;
    this.#parts = parts;
    this.#availability = new Availability(handOver.replacesDead);
    this.#departed = new DepartedBrokers(clock);
    const disks = platform.openLaneDisks(handOver.settings, log);
    const health = new NodeHealth(clusterClock.machine, () => this.plan);
    this.#health = health;
    if (handOver.settings.roles.includes('journal'))
      this.#vitals = new OwnVitals({
        clock: clusterClock.machine,
        isFirstThread: handOver.shard === 0,
        freeBytes: () => disks.freeBytes(),
        freeBytesMin: () => handOver.settings.journal.free_space_min,
      });
    const events: ChannelEvents = {
      onLinked: (node) => this.#directory.announce([node]),
      onUnlinked: (node) => this.#inOrder(() => this.#directory.onUnlinked(node)),
      onFrame: (frame) => this.#onFrame(frame),
      onRoundEnd: () => this.#deliver(),
      onSent: (node) => {
        for (const { links, turns } of this.#shards()) if (links.waitsFor(node)) turns.run(() => {});
      },
    };
    this.#channel = new Channel(handOver.shard, loop, events, { self: plan.self, addressOf: (node) => pipeAddressOf(this.plan, node) });
    this.#directory = new Directory(this.#channel, shapeOfPlan(plan), {
      onSplit: (layout, hasSplit) => this.#onSplit(layout, hasSplit),
      ownState: () => ({
        ...this.#ownState(),
        clockUs: this.#front?.parts.engine.context.arrivals.next() ?? 0,
        vitals: this.#vitals?.read(),
        departed: this.#departed.list(),
      }),
      onShard: (shard, address) => this.#onShard(shard, address),
      onThreadGone: (node, thread, { threads }) => this.#copies.onThreadGone(node, thread, threads),
      onClock: (stampUs) => this.#front?.parts.engine.context.arrivals.raiseTo(stampUs),
      health: withClock(health, clusterClock, () => this.plan),
    });
    this.frontLinks = this.#openLinks(frontNumber(plan.self, handOver.shard));
    this.#copies = new LaneCopies({
      thread: handOver.shard,
      threads: handOver.peers.length,
      channel: this.#channel,
      directory: this.#directory,
      disks,
      health,
      limits: platform.replicaLimits,
      clock,
      loop,
      random,
      log,
      plan: () => this.plan,
      isPlanConfirmed: () => parts.catalogue.isConfirmed,
      copyRate: () => handOver.settings.cluster.copy_rate,
      reserveBytes: () => handOver.settings.journal.free_space_min,
      acceptsLoss: (lane) => handOver.settings.cluster.accept_data_loss.includes(lane),
      isStopping: () => this.#isStopping,
      serve: (lane, store, onLateEnd) => this.#open(lane, store, onLateEnd),
      onDamaged: parts.onDamaged,
      onFailed: () => post({ kind: 'journal-failed' }),
    });
    this.localCopies = localCopiesOf(this.#copies, this.#directory, () => this.plan, loop);
  }

  /** The shards of the lanes that this thread serves. */
  get laneShards(): LinkedShard[] {
    const shards: LinkedShard[] = [];
    for (const { linked } of this.#lanes.values()) shards.push(linked);
    return shards;
  }

  /** No lead of this thread can move to another node any more. */
  get hasHandedOver(): boolean {
    return [...this.#copies.replicas()].every(([, { lead }]) => lead === null || !lead.mayHandOver);
  }

  /** Checks and reads this thread's copies of lanes. It must end before `start`. */
  load(): Task {
    return this.#copies.load();
  }

  /** The front has started, and its listeners are known. */
  start(parts: ShardParts, turns: Turns, port: MessagePort): void {
    this.#front = new LinkedShard(parts, turns, this.frontLinks);
    turns.run(() => parts.engine.setUnavailable(this.#availability.reason));
    this.attach(port);
    this.#copies.onTick();
  }

  /** If the plan splits a lane, its leader closes it and splits it. The other shards follow when the first of the new lanes serves. */
  takePlan(plan: ClusterPlan): void {
    this.plan = withLayout(plan, this.#directory.layout);
    this.#copies.followPlan();
  }

  scrubTargets(): ScrubTarget[] {
    return this.#copies.scrubTargets();
  }

  /** The hub was replaced. */
  attach(port: MessagePort): void {
    this.#channel.attach(this.#parts.platform.openHubPort(port));
  }

  /** Sets the events that are reported to listeners. Lanes that open later report them too. */
  listen(wants: EventWants): void {
    this.#wants = wants;
    for (const { parts, turns } of this.laneShards) turns.run(() => parts.engine.listen(wants));
  }

  brokers(): ReturnType<ClusterDirectory['brokers']> {
    return this.#channel.nodes
      .sort((left, right) => left - right)
      .flatMap((node) => {
        const serving = this.#directory.threadsOf(node).find(([, { takesClients }]) => takesClients);
        return serving === undefined ? [] : [{ node, addresses: serving[1].addresses }];
      });
  }

  departedBrokers(): ReturnType<ClusterDirectory['departedBrokers']> {
    return this.#departed.list().map(([node, addresses]) => ({ node, addresses }));
  }

  laneOf(lane: number): ReturnType<ClusterDirectory['laneOf']> {
    const announced = this.#directory.lanes.get(lane);
    if (announced === undefined) return null;
    const { node: leader, voters: replicas, inSync } = announced;
    return { leader, replicas, inSync: inSync.filter((node) => replicas.includes(node)) };
  }

  /** Every 100 ms. */
  onTick(): void {
    if (this.#front === null) return;
    const pace = this.#pace;
    const isSteady = !this.#isStopping && this.plan.split === undefined && this.#directory.lanes.size === this.plan.lanes.length;
    // After the clock was set, the leads must end before their lanes get another tick and expire sessions.
    pace.onTick(isSteady && this.#copies.areResting && this.#health.faultOf(this.plan.self) === null);
    if (pace.isCheckDue) this.#copies.onTick();
    for (const lane of this.#lanes.values()) lane.onTick(pace.isResting);
    if (pace.isCheckDue) this.#lookAtAvailability();
    if (this.#vitals?.onTick(this.#copies.writePace) === true) this.#directory.announce();
    if (pace.isFullSecond) this.#channel.onSecond();
    if (pace.isCheckDue && !this.#maybeAnnounce() && pace.isReportDue) this.#report();
  }

  /** The node is shutting down, so its leads move to other nodes. */
  beginStop(): void {
    this.#isStopping = true;
    this.#maybeAnnounce();
  }

  async close(): Promise<void> {
    this.localCopies.reader.close();
    await this.#copies.close();
    this.#channel.attach(null);
  }

  #shards(): LinkedShard[] {
    return this.#front === null ? [] : [this.#front, ...this.laneShards];
  }

  #openLinks(self: ShardId): ClusterLinks {
    const { random, linkLimits: limits } = this.#parts.platform;
    const { shards } = this.#directory;
    return new ClusterLinks({
      self,
      incarnation: random.nextU32() >>> 1,
      layout: this.#directory.layout,
      channel: this.#channel,
      shards,
      limits,
    });
  }

  #onSplit({ groupLanes, split }: LaneLayout, hasSplit: (lane: number) => boolean): void {
    const shape = shapeOfPlan({ groups: this.plan.groups, lanes: { length: groupLanes }, split });
    this.#parts.handOver.shape = shape;
    this.takePlan(this.plan);
    for (const lane of this.#lanes.keys()) if (hasSplit(lane)) this.#lanes.delete(lane); // It must not be announced with the new layout.
    // A lane that is still loading begins again, because its journal was opened with the former layout.
    for (const [lane, { lead }] of this.#copies.replicas()) if (!this.#lanes.has(lane)) lead?.stopServing();
    for (const shard of this.#shards()) shard.takeShape(shape);
    this.#maybeAnnounce();
  }

  #open(lane: number, store: LeaderStore, onLateEnd: (error: unknown) => void): LaneServer {
    const { handOver, catalogue, platform, log } = this.#parts;
    const { clock, loop, loadPauseMs } = platform;
    const shape = shapeOfPlan(this.plan);
    if (isLaterLayout(shape, this.#directory.layout)) this.#inOrder(() => this.#directory.advanceLayout(shape));
    const startMs = clock.monotonicMs();
    const site = {
      clock,
      loop,
      log,
      beat: () => this.#front?.parts.cells.beat(handOver.shard),
      sliceMs: loadPauseMs === undefined ? undefined : 0,
    };
    const journal = new SlicedWork(site, `lane ${lane}`, openLaneJournal(handOver, catalogue, platform, log, { lane, store }));
    const build = (opened: ShardJournal): LaneShard => this.#build(lane, opened, site);
    const pause = (resume: () => void): void => (loadPauseMs === undefined ? loop.soon(resume) : void loop.after(loadPauseMs, resume));
    return new OpeningLane({ pause, journal, build, serve: (shard) => this.#serve(lane, store, shard, startMs), onLateEnd });
  }

  #build(lane: number, journal: ShardJournal, site: StepSite): LaneShard {
    const front = (this.#front as LinkedShard).parts;
    const onChange = (): void => {
      if (shard.state === 'ended' && !this.#loading.delete(shard)) this.#lanes.delete(lane);
      this.#maybeAnnounce();
    };
    const shard = new LaneShard({ ...this.#parts, front, links: this.#openLinks(lane), journal, site, onChange });
    this.#loading.add(shard);
    return shard;
  }

  #serve(lane: number, store: LeaderStore, shard: LaneShard, startMs: number): void {
    if (store.isClosed) return;
    store.begin();
    this.#loading.delete(shard);
    this.#lanes.set(lane, shard);
    this.#maybeAnnounce();
    if (this.#wants !== null) shard.linked.parts.engine.listen(this.#wants);
    shard.start();
    const { log, platform } = this.#parts;
    log.info('lane.serving', 'this node serves a lane', { lane, openMs: Math.round(platform.clock.monotonicMs() - startMs) });
  }

  #onFrame(frame: Frame): void {
    if (this.#front !== null) this.#front.parts.metrics.counts[COUNT.clusterBytesReceived] += frame.end - frame.at;
    switch (frame.kind) {
      case FRAME.state:
        this.#onState(frame);
        return;
      case FRAME.raft:
      case FRAME.note:
        this.#copies.onFrame(frame);
        return;
      case FRAME.query:
        void this.#answer(frame, unpackValue(frame));
        return;
      case FRAME.pushBatch:
      case FRAME.appendBatch:
      case FRAME.answerRanges:
      case FRAME.control:
      case FRAME.bulk:
        this.#shardOf(frame.to)?.enqueue(frame);
    }
  }

  #onState(frame: Frame): void {
    this.#inOrder(() => this.#directory.onState(frame));
    const state = this.#directory.threadsOf(frame.node).find(([thread]) => thread === frame.source)?.[1];
    this.#departed.onAnnounced(state?.departed);
  }

  #shardOf(shard: ShardId): LinkedShard | null {
    return shard === this.frontLinks.self ? this.#front : (this.#lanes.get(shard)?.linked ?? null);
  }

  /** Changes the directory after the frames that came before the change. */
  #inOrder(change: () => void): void {
    this.#deliver();
    this.#directory.fence(this.plan.recoveries);
    change();
    this.#departed.onBrokers(this.brokers());
    this.#lookAtAvailability();
  }

  #deliver(): void {
    for (const shard of this.#shards()) shard.deliver((node, why) => this.#channel.reset(node, why));
  }

  #onShard(shard: ShardId, address: ShardAddress | null): void {
    this.#pace.wake();
    for (const linked of this.#shards()) linked.setPeer(shard, address);
    for (const loading of this.#loading) loading.notePeer(shard, address);
  }

  #lookAtAvailability(): void {
    const { platform, log, handOver } = this.#parts;
    const front = this.#front;
    if (front === null) return;
    const hasChanged = this.#availability.look(this.#directory, this.plan, platform.clock.monotonicMs());
    for (const lane of this.#availability.downLanes) for (const shard of this.#shards()) shard.markDown(lane);
    if (!hasChanged) return;
    const { reason } = this.#availability;
    front.turns.run(() => front.parts.engine.setUnavailable(reason));
    if (handOver.shard > 0 || this.#isStopping) return;
    if (reason === null) log.info('cluster.available', 'this node takes clients', { downLanes: this.#availability.downLanes.length });
    else log.warn('cluster.unavailable', 'this node disconnects its clients and refuses new ones', { why: reason });
  }

  /** The question is from the main thread of an authenticated node, and `answerAsShard` refuses one that it does not know. */
  async #answer({ node, from, to, incarnation, extra }: Frame, question: unknown): Promise<void> {
    const shard = this.#shardOf(to);
    const isHere = shard?.links.incarnation === incarnation;
    const result = isHere
      ? await answerAsShard(shard.parts, shard.turns, question as ShardQuestion).catch((error) => ({ fault: String(error) }))
      : null;
    // A lead that ends closes its store under the query. The next leader may be able to answer.
    const answer = result?.fault === null || this.#shardOf(to) === shard ? result : null;
    this.#channel.send(node, { thread: MAIN_THREAD, kind: FRAME.answer, from: 0, to: 0, incarnation: from, extra }, [packValue(answer)]);
  }

  #ownState(): Omit<ThreadState, 'clockUs'> {
    const { settings, peers } = this.#parts.handOver;
    // Kafka and RocketMQ clients must not be directed to a node that refuses them.
    const isEvacuating = (this.#front?.parts.cells.evacuation ?? 0) !== 0;
    return {
      incarnation: this.frontLinks.incarnation,
      threads: peers.length,
      laneCount: this.#directory.layout.groupLanes,
      split: this.#directory.layout.split,
      ...this.#copies.conditions,
      isStopping: this.#isStopping,
      takesClients: settings.roles.includes('broker') && this.#availability.reason === null && !this.#isStopping && !isEvacuating,
      linked: this.#channel.nodes.sort((left, right) => left - right),
      addresses: this.#front?.parts.kafkaNode.addresses() ?? [],
      lanes: Array.from(this.#lanes, ([lane, { linked, state }]) =>
        announcementOf(this.#copies, lane, linked.links.incarnation, state === 'closing'),
      ),
    };
  }

  /** @returns whether the state of this thread had changed. */
  #maybeAnnounce(): boolean {
    const state = JSON.stringify(this.#ownState());
    if (state === this.#announced) return false;
    this.#announced = state;
    this.#directory.announce();
    this.#report();
    return true;
  }

  #report(): void {
    const reports = laneReportsOf(this.#copies, this.plan.self, (lane) => this.#lanes.get(lane)?.state === 'serving');
    if (reports.length === 0) return;
    const body = [packValue(reports)];
    for (const node of this.#channel.nodes)
      this.#channel.send(node, { thread: MAIN_THREAD, kind: FRAME.report, from: 0, to: 0, incarnation: 0, extra: 0 }, body);
  }
}
