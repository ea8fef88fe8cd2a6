import assert from 'node:assert/strict';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { CommanderError } from 'commander';
import { drawChart } from '../../bench/robust-bench/compare/chart.js';
import { type Comparison, type Runs, rowOf } from '../../bench/robust-bench/compare/comparison.js';
import { formatComparison, formatComparisonJson, formatComparisonMarkdown } from '../../bench/robust-bench/compare/comparison-report.js';
import { listenersOf } from '../../bench/robust-bench/compare/listeners.js';
import { judgeGenerator } from '../../bench/robust-bench/generator-limit.js';
import { outcomeWith, planWith } from './plans.js';
import { compareRequestOf } from './requests.js';

function runsOf(rates: readonly number[], busyShare = 0.5, lost = 0): Runs {
  return {
    rounds: rates.map((receivedPerSecond) => outcomeWith({ receivedPerSecond, lost, ...judgeGenerator([busyShare], 0, 1) })),
    failure: null,
  };
}

const PLAN = planWith({ qos: 1 });
const COMPARISON: Comparison = {
  date: '2027-01-31',
  machine: { cpu: 'Some CPU', cores: 2, memoryGib: 8, kernel: '6.1', node: 'v20' },
  rounds: 3,
  durationMs: 3_000,
  peer: { name: '<b>A|B & "C"', shards: null, warmupMs: 0 },
  ours: [1, 3].map((shards) => ({ name: 'RobustMQ 1.2', shards, warmupMs: 0 })),
  rows: [
    rowOf('devices', PLAN, runsOf([900, 1_000, 5_000]), [runsOf([2_000, 1, 3_000]), runsOf([500], 1)]),
    rowOf('gateways', PLAN, runsOf([1_000], 1), [runsOf([750]), runsOf([1_000], 1, 2)]),
    rowOf('qos2', PLAN, runsOf([1_000]), [runsOf([250]), { ...runsOf([250]), failure: 'refused CONNECT' }]),
    rowOf('light', planWith({ rate: 10 }), runsOf([10]), [runsOf([10]), runsOf([10])]),
  ],
  skipped: [{ load: 'wss', reason: 'no listener' }],
};

test('compare: by default all loads run, in the shapes that the manual gives', async () => {
  const { loads } = await compareRequestOf();
  const shapes = loads.map(({ name, scheme, plan: { fleet, ...plan } }) => {
    const options = [fleet?.isShared && 'shared', fleet?.isPersistent && 'persistent', fleet?.isRetained && 'retained'].filter(Boolean);
    const clients = `${plan.publishers}>${plan.subscribers} topics=${fleet?.topicsPerDevice} window=${plan.window}`;
    return [name, scheme, clients, `v${plan.version} q${plan.qos} churn=${fleet?.churnPerSecond} rate=${plan.rate}`, ...options].join(' ');
  });
  assert.deepEqual(shapes, [
    'devices mqtt 5000>1 topics=1 window=1 v4 q1 churn=0 rate=0',
    'tls mqtts 2000>1 topics=1 window=1 v4 q1 churn=0 rate=0',
    'websocket ws 5000>1 topics=1 window=1 v4 q1 churn=0 rate=0',
    'wss wss 2000>1 topics=1 window=1 v4 q1 churn=0 rate=0',
    'production mqtts 2000>4 topics=20 window=1 v5 q1 churn=50 rate=0 shared persistent',
    'gateways mqtt 100>1 topics=50 window=20 v4 q1 churn=0 rate=0',
    'churn mqtt 100>1 topics=50 window=20 v4 q1 churn=50 rate=0',
    'million-topics mqtt 100>1 topics=10000 window=20 v4 q1 churn=0 rate=0',
    'retained mqtt 100>1 topics=50 window=20 v4 q1 churn=0 rate=0 retained',
    'workers mqtt 100>4 topics=50 window=20 v5 q1 churn=0 rate=0 shared persistent',
    'qos2 mqtt 100>1 topics=50 window=20 v4 q2 churn=0 rate=0 persistent',
    'commands mqtt 1>5000 topics=1 window=200 v4 q1 churn=0 rate=0 persistent',
    'browsers ws 20>1000 topics=50 window=1 v4 q1 churn=50 rate=0',
    'light mqtt 5000>1 topics=1 window=1 v4 q1 churn=0 rate=2000 persistent',
  ]);
});

test('compare: a fresh broker warms up longer for each shard, unless --warmup is given', async () => {
  const warmupsOf = async (...words: string[]): Promise<number[]> => {
    const { peer, ours } = await compareRequestOf(...words);
    return [peer, ...ours].map(({ warmupMs }) => warmupMs);
  };
  assert.deepEqual(await warmupsOf(), [3_000, 3_000]);
  assert.deepEqual(await warmupsOf('--shards', '1,3'), [3_000, 4_000, 6_000]);
  assert.deepEqual(await warmupsOf('--shards', '1,3', '--warmup', '0'), [0, 0, 0]);
});

test('compare: ports are given in the order TCP, TLS, WebSocket and WSS, and may be left out', () => {
  assert.deepEqual(listenersOf('mq:1,2,3,4'), { host: 'mq', ports: { mqtt: 1, mqtts: 2, ws: 3, wss: 4 } });
  assert.deepEqual(listenersOf('[::1]:1,,3'), { host: '::1', ports: { mqtt: 1, ws: 3 } });
});

test('compare: bad input is wrong usage, before any load runs', async () => {
  for (const words of [
    ['gateway'],
    ['constructor'],
    ['--peer', 'mq'],
    ['--peer', 'mq:,'],
    ['--peer', 'mq:1,2,3,4,5'],
    ['--peer', 'mq:70000'],
    ['--peer', 'mqtt://mq:1'],
    ['--shards', '3', '--broker', 'mq:1'],
    ['--peer-name', 'two\nlines'],
    ['--svg', tmpdir()],
    ['--json', join(tmpdir(), 'no-such-folder', 'a.json')],
    ['million-topics', '--devices', '100000'],
  ])
    await assert.rejects(compareRequestOf(...words), (error) => error instanceof CommanderError && error.exitCode === 2, words.join(' '));
});

test('compare: the Markdown table has medians, marked ratios, faults and skipped loads, with names escaped', () => {
  const peer = '\\<b\\>A\\|B \\& "C"';
  assert.deepEqual(formatComparisonMarkdown(COMPARISON).split(/\n+/), [
    `| Load | ${peer}: messages/s | 1 shard: messages/s | ratio | 3 shards: messages/s | ratio |`,
    '| --- | ---: | ---: | ---: | ---: | ---: |',
    '| `devices` | 1,000 | 2,000 | 2.00 | 500 | 0.50 ↑ |',
    '| `gateways` | 1,000 | 750 | 0.75 ↓ | 1,000 | 1.00 \\* ! |',
    '| `qos2` | 1,000 | 250 | 0.25 |  | no result |',
    '| `light` | 10 | 10 | 1.00 | 10 | 1.00 |',
    '\\* The load generator was the limit for both brokers, so the ratio says little.',
    '↓ The load generator was the limit for the peer, so the true ratio may be lower.',
    '↑ The load generator was the limit for RobustMQ, so the true ratio may be higher.',
    '! One of the brokers lost, repeated or reordered messages, or had another fault.',
    'gateways, 3 shards: 2 messages were lost.',
    'qos2, 3 shards: refused CONNECT.',
    'Skipped wss: no listener.',
    `RobustMQ 1.2 with 1 shard and 3 shards, compared with ${peer}.`,
    'Medians of 3 rounds of 3 s, measured by robust-bench compare on 2027-01-31.',
    'Some CPU, 2 cores, Linux 6.1, Node v20.',
  ]);
  assert.match(formatComparison(COMPARISON), /│ gateways │ +1,000 │ +750 │ +0\.75 ↓ │ +1,000 │ +1\.00 \* ! │/);
});

test('compare: the JSON says in words for which broker the generator was the limit', () => {
  const [{ peer, ours }] = JSON.parse(formatComparisonJson(COMPARISON)).rows;
  assert.deepEqual([peer.received_per_second, peer.generator_limit, peer.rounds.length], [1_000, null, 3]);
  assert.deepEqual([ours[0].ratio, ours[0].ratio_caveat], [2, null]);
  assert.match(ours[1].generator_limit, /^The load generator was the limit: its busiest thread was busy 100% /);
  assert.match(ours[1].ratio_caveat, /^The load generator was the limit for the first broker/);
});

test('compare: the bars are to scale with the line at 1.0, marked ones are pale, and names are escaped', () => {
  const svg = drawChart(COMPARISON);
  const bars = [...svg.matchAll(/<rect x="132" y="\d+" width="(\d+)"(.*)/g)].map(([, width, rest]) => [
    Number(width),
    rest.includes('opacity'),
  ]);
  assert.deepEqual(bars, [
    [540, false],
    [135, true],
    [203, true],
    [270, true],
    [68, false],
    [0, false],
  ]);
  assert.match(svg, /<path d="M402 \d+V\d+" stroke="#1f2328"\/>/);
  for (const text of ['RobustMQ, 3 shards', '0.75 ↓', 'no result', 'Some CPU, 2 cores, Linux 6.1, Node v20.'])
    assert.ok(svg.includes(`>${text}</text>`), text);
  assert.ok(svg.includes('relative to &#60;b&#62;A|B &#38; &#34;C&#34;</title>'));
  assert.deepEqual([svg.includes('<b>'), svg.includes('>light<')], [false, false]);
});

test('compare: a chart without any ratio is still a valid drawing', () => {
  assert.doesNotMatch(drawChart({ ...COMPARISON, rows: [] }), /NaN|Infinity|undefined/);
});
