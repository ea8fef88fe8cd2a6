import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import type { Question } from '../../src/admin/questions/question.js';
import { ManualClock } from '../../src/base/clock.js';
import { SILENT_LOGGER } from '../../src/base/logger.js';
import { ShardCounters } from '../../src/runtime/core/threads/shard-counters.js';
import { ThreadCells } from '../../src/runtime/core/threads/thread-cells.js';
import { pageOf } from '../../src/runtime/main/about-node.js';
import type { AboutNode } from '../../src/runtime/operations/operators/about-node.js';
import { ANSWER_MS_MAX, Enquiries } from '../../src/runtime/operations/operators/enquiries.js';
import { NodeAnswers } from '../../src/runtime/operations/operators/node-answers.js';
import { NodeWatch } from '../../src/runtime/operations/watch/node-watch.js';
import { DescriptorWatch } from '../../src/runtime/serving/listeners/descriptor-watch.js';
import type { ShardOrder } from '../../src/runtime/serving/shard/orders.js';
import { loadSettings } from '../../src/settings/parse.js';
import type { Settings } from '../../src/settings/schema.js';
import { FakeClusterViews, NODE_IDS, THREADS } from './fake-cluster-view.js';
import { OneCatalogue } from './one-catalogue.js';

// Default off: these alarms depend on the machine that runs the test.
const QUIET_MACHINE = ['alarms.memory_high=100', 'alarms.disk_free_low=0', 'alarms.disk_full_within=0s'];

/** The real answers and watch of one node's main thread, with stand-ins for its shard threads. */
export class FakeMember {
  readonly catalogue: OneCatalogue = new OneCatalogue();
  readonly counters: ShardCounters = new ShardCounters(THREADS);
  readonly watch: NodeWatch;
  readonly answers: NodeAnswers;
  /** What its first thread was sent. */
  readonly orders: ShardOrder[] = [];
  settings: Settings;
  bridges: AboutNode['bridges'] = [];

  constructor(id: number, views: FakeClusterViews, clock: ManualClock, settings: Settings) {
    const cluster = views.viewOf(id);
    const shards = {
      isServing: () => true,
      statusOf: () => null,
      loopTimeOf: () => ({ idle: 0, active: 0 }),
      post: (thread: number, order: ShardOrder): void => {
        if (thread === 0) this.orders.push(order);
        if (order.kind !== 'query') return;
        enquiries.onAnswer(order.ticket, {
          fault: null,
          body: order.question.kind === 'orders-done' ? null : views.reply(thread, order.question),
        });
      },
    };
    const enquiries: Enquiries = new Enquiries(shards, ANSWER_MS_MAX, cluster);
    this.settings = settings;
    this.watch = new NodeWatch({
      settings: () => this.settings,
      log: SILENT_LOGGER,
      clock,
      counters: this.counters,
      cells: ThreadCells.create(THREADS),
      shards,
      cluster,
      descriptors: new DescriptorWatch(SILENT_LOGGER, THREADS),
      sources: () => ({}),
      certificates: () => [],
    });
    this.answers = new NodeAnswers({
      shardCount: THREADS,
      shape: { groups: 16, groupLanes: THREADS, lanes: THREADS },
      catalogue: this.catalogue.streams,
      reader: this.catalogue.copy.reader,
      enquiries,
      cluster,
      clock,
      watch: this.watch,
      dashboardLink: () => ({ url: '', endsAtMs: 0 }),
      about: () => ({
        encryption: { keyId: null, plainSecrets: 0, keys: [], fault: null },
        settings: this.settings,
        origins: null,
        protocols: ['mqtt'],
        bridges: this.bridges,
        sources: {},
        testSource: () => Promise.resolve(null),
        page: () => ({ ...pageOf(this.settings, []), transport: 'node', listeners: [], shards: [], checks: [] }),
      }),
      propose: (commands) => Promise.resolve(this.catalogue.apply(commands)),
      askCluster: () => Promise.resolve({}),
    });
  }

  /** The answer is checked by the form of the question. */
  async ask<R extends object>(question: Question<object, R>, ask: object = {}): Promise<R & { readonly silentNames?: unknown }> {
    return question.answers.parse(await this.answers.answer({ verb: 'ask', question: question.name, ask }));
  }

  lastOrder<K extends ShardOrder['kind']>(kind: K): Extract<ShardOrder, { kind: K }> | undefined {
    return this.orders.findLast((order): order is Extract<ShardOrder, { kind: K }> => order.kind === kind);
  }
}

export interface FakeMembers {
  readonly views: FakeClusterViews;
  readonly clock: ManualClock;
  readonly members: readonly FakeMember[];
  /** Lets time pass, with one tick of each node that is up for each second. */
  pass(seconds: number): void;
}

export async function fakeMembers(context: TestContext, ...assignments: readonly string[]): Promise<FakeMembers> {
  const root = mkdtempSync(join(tmpdir(), 'robustmq-members-'));
  const views = new FakeClusterViews();
  const clock = new ManualClock();
  const members = NODE_IDS.map((id) => {
    const own = [`node.id=n${id}`, ...QUIET_MACHINE, ...assignments];
    const { settings } = loadSettings({ configPath: null, environment: {}, assignments: own });
    // Ticks come faster than real time, which would look like a CPU that is always busy.
    const alarms = { ...settings.alarms, cpu_high: Number.POSITIVE_INFINITY };
    return new FakeMember(id, views, clock, { ...settings, alarms, data_path: join(root, `n${id}`) });
  });
  context.after(() => {
    for (const { watch } of members) watch.close();
    rmSync(root, { recursive: true, force: true });
  });
  await Promise.all(members.map(({ watch }) => watch.asMember()));
  const pass = (seconds: number): void => {
    for (let second = 0; second < seconds; second += 1) {
      clock.advance(1000);
      for (const [at, { watch }] of members.entries()) if (!views.down.has(NODE_IDS[at])) watch.tick();
    }
  };
  return { views, clock, members, pass };
}
