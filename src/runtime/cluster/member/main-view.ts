import type { Clock } from '../../../base/clock.js';
import type { EventLoop } from '../../../base/event-loop.js';
import type { Random } from '../../../base/random.js';
import { isClusterFront } from '../../../base/shard-numbers.js';
import { hasLane, lanesOfPlan, shapeOfPlan } from '../../../journal/placement.js';
import type { NodeId } from '../../../raft/messages.js';
import type { ClusterPlan } from '../formation/ports.js';
import { MAIN_THREAD } from '../hub/packet.js';
import type { HubPort } from '../hub/ports.js';
import { Availability } from './availability.js';
import { Channel } from './channel.js';
import { ClusterClock, withClock } from './cluster-clock.js';
import { Directory } from './directory.js';
import { readReports } from './forms.js';
import { FRAME, type Frame, packValue, unpackValue } from './frames.js';
import { LaneOutages } from './lane-outages.js';
import { NodeHealth } from './node-health.js';
import { seemsPartlyCutOff } from './partial-cuts.js';
import type { ClusterView, LaneReport, ShardReply } from './ports.js';
import { withLayout } from './wider-plan.js';

/** A leader reports each second, or every three while its lanes rest. */
const REPORT_MS_MAX = 5000;
/** A question that has no answer by then is forgotten. Its caller has given up long before. */
const ANSWER_MS_MAX = 60_000;

interface Asked {
  readonly node: NodeId;
  readonly thread: number;
  /** Null for a main thread. */
  readonly shard: number | null;
  readonly untilMs: number;
  readonly done: (answer: unknown) => void;
}

/** The main thread's own end of the links: it follows the announcements and reports of all shards, and carries the questions of operators. */
export class MainView implements ClusterView {
  plan: ClusterPlan | null = null;
  readonly health: NodeHealth;
  readonly clock: ClusterClock;
  readonly #channel: Channel;
  readonly #incarnation: number;
  readonly #reports = new Map<number, { readonly report: LaneReport; readonly atMs: number }>();
  readonly #asked = new Map<number, Asked>();
  #outages = new LaneOutages();
  #availability = new Availability();
  #hadOpenFronts = false;
  #directory: Directory | null = null;
  #answer: (question: unknown) => Promise<unknown> = () => Promise.resolve(null);
  #ticketLast = 0;

  constructor(clock: Clock, loop: EventLoop, random: Random) {
    this.clock = new ClusterClock(clock);
    this.health = new NodeHealth(clock, () => this.plan);
    this.#incarnation = random.nextU32() >>> 1;
    this.#channel = new Channel(MAIN_THREAD, loop, {
      onLinked: (node) => this.#directory?.announce([node]),
      onUnlinked: (node) => this.#onUnlinked(node),
      onFrame: (frame) => this.#onFrame(frame),
      onRoundEnd: () => {},
      onSent: () => {},
    });
  }

  /** Whether every lane has a leader that serves. */
  get hasAllLanes(): boolean {
    return this.plan !== null && lanesOfPlan(this.plan).every((lane) => this.isServing(lane));
  }

  get isAvailable(): boolean {
    return this.hasOpenFronts && (this.hasAllLanes || (this.plan !== null && this.#availability.reason === null));
  }

  /** Each shard decides by itself when it takes clients, and one that is busy with opening lanes does so later than this thread. */
  get hasOpenFronts(): boolean {
    return this.plan !== null && this.#hadOpenFronts;
  }

  /** The node is a member from now on, or its hub was replaced. */
  open(plan: ClusterPlan, port: HubPort): void {
    const hasServed = this.hasOpenFronts;
    this.#channel.attach(port);
    this.plan = plan;
    this.#outages = new LaneOutages();
    this.#availability = new Availability(hasServed);
    this.#hadOpenFronts = false;
    const incarnation = this.#incarnation;
    this.#directory = new Directory(this.#channel, shapeOfPlan(plan), {
      ownState: () => ({
        incarnation,
        threads: 0,
        isStopping: false,
        takesClients: false,
        linked: [],
        addresses: [],
        lanes: [],
        clockUs: 0,
      }),
      onShard: (shard) => this.#giveUp((asked) => asked.shard === shard),
      onThreadGone: (node, thread) => this.#giveUp((asked) => asked.node === node && asked.thread === thread),
      onClock: () => {},
      onSplit: (layout, hasSplit) => {
        for (const lane of this.#reports.keys()) if (hasSplit(lane)) this.#reports.delete(lane);
        if (this.plan !== null) this.plan = withLayout(this.plan, layout);
      },
      health: withClock(this.health, this.clock, () => this.plan ?? plan),
    });
    this.#noteOpenFronts();
  }

  takePlan(plan: ClusterPlan): void {
    this.plan = this.#directory === null ? plan : withLayout(plan, this.#directory.layout);
    this.#directory?.advanceLayout(shapeOfPlan(plan));
    this.#noteOpenFronts();
  }

  close(): void {
    this.#channel.attach(null);
    this.clock.reset();
    this.#directory = null;
    this.plan = null;
  }

  onTick(): void {
    const nowMs = this.clock.monotonicMs();
    if (this.#directory !== null && this.plan !== null) {
      this.#outages.look(this.#directory, this.plan, nowMs);
      this.#availability.look(this.#directory, this.plan, nowMs);
    }
    if (this.#asked.size > 0) this.#giveUp(({ untilMs }) => untilMs < nowMs);
  }

  isLinked(node: NodeId): boolean {
    return this.#channel.isLinked(node);
  }

  isPartlyCutOff(node: NodeId): boolean {
    return this.plan !== null && this.#directory !== null && seemsPartlyCutOff(node, this.plan, this.#directory);
  }

  fronts(): readonly number[] {
    return [...(this.#directory?.shards.keys() ?? [])].filter(isClusterFront).sort((left, right) => left - right);
  }

  isServing(shard: number): boolean {
    return this.#directory?.shards.has(shard) === true;
  }

  awaitsLeader(shard: number): boolean {
    if (this.#directory === null || isClusterFront(shard)) return false;
    return this.#directory.shards.get(shard)?.isClosing ?? !this.#outages.isDown(shard);
  }

  reportOf(lane: number): LaneReport | null {
    const known = this.#reports.get(lane);
    return known === undefined || this.clock.monotonicMs() - known.atMs > REPORT_MS_MAX ? null : known.report;
  }

  askShard(shard: number, question: object, done: (answer: ShardReply | null) => void): void {
    const address = this.#directory?.shards.get(shard);
    // The shard makes the answer in this form, and the caller checks its body by the question.
    const take = (answer: unknown): void =>
      done(typeof answer === 'object' && answer !== null && 'fault' in answer ? (answer as ShardReply) : null);
    if (address === undefined) done(null);
    else this.#ask({ ...address, shard, done: take }, address.incarnation, question);
  }

  askNode(node: NodeId, question: unknown, done: (answer: unknown) => void): void {
    if (this.isLinked(node)) this.#ask({ node, thread: MAIN_THREAD, shard: null, done }, 0, question);
    else done(null);
  }

  serveNodes(answer: (question: unknown) => Promise<unknown>): void {
    this.#answer = answer;
  }

  #ask(asked: Omit<Asked, 'untilMs'>, incarnation: number, question: unknown): void {
    this.#ticketLast = (this.#ticketLast % 0x7fff_ffff) + 1;
    this.#asked.set(this.#ticketLast, { ...asked, untilMs: this.clock.monotonicMs() + ANSWER_MS_MAX });
    const head = {
      thread: asked.thread,
      kind: FRAME.query,
      from: this.#incarnation,
      to: asked.shard ?? 0,
      incarnation,
      extra: this.#ticketLast,
    };
    this.#channel.send(asked.node, head, [packValue(question)]);
  }

  #onFrame(frame: Frame): void {
    if (frame.kind === FRAME.state) {
      this.#directory?.onState(frame);
      this.#noteOpenFronts();
    } else if (frame.kind === FRAME.report) for (const report of readReports(frame)) this.#onReport(report);
    else if (frame.kind === FRAME.query) void this.#serve(frame, unpackValue(frame));
    else if (frame.kind === FRAME.answer && frame.incarnation === this.#incarnation) {
      const asked = this.#asked.get(frame.extra);
      if (asked?.node !== frame.node) return;
      const answer = unpackValue(frame);
      this.#asked.delete(frame.extra);
      asked.done(answer ?? null);
    }
  }

  /** Notes when all shards of this node take clients for the first time. The restart of a shard does not undo that. */
  #noteOpenFronts(): void {
    const { plan } = this;
    if (this.#hadOpenFronts || plan === null || this.#directory === null) return;
    const isBroker = plan.nodes.find(({ id }) => id === plan.self)?.roles.includes('broker') === true;
    const threads = this.#directory.threadsOf(plan.self);
    const areOpen = threads.length > 0 && threads.every(([, state]) => state.takesClients && state.threads === threads.length);
    this.#hadOpenFronts = !isBroker || areOpen;
  }

  #onReport(report: LaneReport): void {
    if (this.plan === null || !hasLane(report.lane, shapeOfPlan(this.plan))) return;
    if (report.term < (this.reportOf(report.lane)?.term ?? 0)) return;
    this.#reports.set(report.lane, { report, atMs: this.clock.monotonicMs() });
  }

  async #serve({ node, from, extra }: Frame, question: unknown): Promise<void> {
    const answer = await this.#answer(question).catch(() => null);
    this.#channel.send(node, { thread: MAIN_THREAD, kind: FRAME.answer, from: 0, to: 0, incarnation: from, extra }, [packValue(answer)]);
  }

  #onUnlinked(node: NodeId): void {
    this.#directory?.onUnlinked(node);
    for (const [lane, { report }] of this.#reports) if (report.leader === node) this.#reports.delete(lane);
    this.#giveUp((asked) => asked.node === node);
  }

  #giveUp(isMeant: (asked: Asked) => boolean): void {
    for (const [ticket, asked] of [...this.#asked]) if (isMeant(asked) && this.#asked.delete(ticket)) asked.done(null);
  }
}
