import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { withoutGit } from './harness/requirements.js';
import { HUNTS } from './simulation/broker/hunts.js';
import { ROOT } from './source-files.js';

/* The decisions of the test runner that could let a CI run pass without checking something. */

const load = (file: string) => createRequire(import.meta.url)(join(ROOT, 'bin/testing', file));
const GRAPH = new (load('import-graph.js').ImportGraph)();
const PASSING = 'ℹ tests 1\nℹ fail 0\nℹ cancelled 0\n';

function temporaryFolder(context: TestContext): string {
  const folder = mkdtempSync(join(tmpdir(), 'runner-'));
  context.after(() => rmSync(folder, { recursive: true }));
  return folder;
}

function passes(job: object, output: string, code = 0): boolean {
  const { Report } = load('report.js');
  const report = new Report({ isDetailed: false, allowedSkips: ['needs a cloud account'], commandOf: () => '', print: () => {} });
  const hasPassed = report.add({ name: 'job', files: [], ...job }, { code, output, wallMs: 1, cpuMs: 1 });
  assert.equal(report.finish(), hasPassed);
  return hasPassed;
}

test('runner: a job fails by its exit code, by missing results, or by a skip that is not listed', () => {
  assert.ok(passes({}, PASSING));
  assert.ok(!passes({}, PASSING, 1));
  assert.ok(!passes({}, ''));
  assert.ok(!passes({}, `  ℹ skipped: one step needs kcat\n${PASSING}`));
  assert.ok(passes({}, `  ﹣ uploads (0.1ms) # it needs a cloud account\n${PASSING}`));
  assert.ok(!passes({}, `  ﹣ uploads (0.1ms) # moto is not installed\n${PASSING}`));
  assert.ok(passes({ command: 'check' }, 'skipped: it needs a cloud account\n'));
  assert.ok(!passes({ command: 'check' }, 'skipped: it needs root\n'));
  assert.ok(!passes({ command: 'check' }, '﹣ 2 skipped: it needs root\n'));
  assert.ok(!passes({ command: 'check' }, '', 1));
});

test('runner: a report ends with the counts, and a failure has the command that repeats it', () => {
  const { Report } = load('report.js');
  const lines: string[] = [];
  const commandOf = ({ name }: { name: string }) => `TEST_SEED=7 .ci/run ${name}`;
  const report = new Report({ isDetailed: false, allowedSkips: null, commandOf, print: (line: string) => lines.push(line) });
  const add = (job: object, code: number, output: string) => report.add({ files: [], ...job }, { code, output, wallMs: 1, cpuMs: 1 });
  add({ name: 'ring' }, 1, '  ﹣ uploads (0.1ms) # no account\nℹ tests 6\nℹ pass 3\nℹ fail 2\nℹ cancelled 0\n');
  add({ name: 'hung' }, 1, '');
  add({ name: 'chart', command: 'check' }, 0, '');
  add({ name: 'upgrade', command: 'check' }, 0, 'skipped: no old build\n');
  assert.equal(report.finish(), false);
  assert.equal(lines.at(-1), '4 passed, 3 failed, 2 skipped');
  assert.match(lines.join('\n'), /Repeat it with: TEST_SEED=7 \.ci\/run ring/);
  assert.deepEqual([...report.times.keys()], ['chart']);
});

test('runner: the summary of a failed check has its findings, however many lines follow them', () => {
  const { Report } = load('report.js');
  const lines: string[] = [];
  const report = new Report({ isDetailed: false, allowedSkips: null, commandOf: () => '', print: (line: string) => lines.push(line) });
  const output = `WRONG  cluster: a session is missing\n${'ok     store: a record\n'.repeat(50)}`;
  report.add({ files: [], name: 'archive', command: 'check' }, { code: 1, output, wallMs: 1, cpuMs: 1 });
  lines.length = 0;
  report.finish();
  assert.match(lines[0], /^✖ failed: archive.*\n {2}WRONG {2}cluster: a session is missing\n/);
});

test('runner: a failed test is printed with the last log lines of its broker', (context) => {
  const file = join(temporaryFolder(context), 'failing.test.js');
  const failureLog = new URL('./harness/failure-log.js', import.meta.url);
  const source = `require('node:test').test('it fails', async () => {
    (await import('${failureLog}')).FAILURE_LOGGER.warn('disk.full', 'no room');
    throw new Error('refused');
  });`;
  writeFileSync(file, source);
  const { status, stderr } = spawnSync(process.execPath, [join(ROOT, 'bin/testing/run-files.mjs'), file], { encoding: 'utf8' });
  assert.equal(status, 1);
  assert.match(stderr, /when "it fails" failed:\nwarn disk\.full: no room\n/);
});

const WITH_GIT = { skip: withoutGit() };

test('runner: the seed follows the committed src, and the change is that of the last four hours', WITH_GIT, (context) => {
  const root = temporaryFolder(context);
  const { chooseSeed } = load('seed.js');
  const { changeOfGate } = load('changed-files.js');
  assert.deepEqual([chooseSeed(undefined, root), changeOfGate(undefined, root)], [1, { base: null, files: [] }]);
  execFileSync('git', ['init', '--quiet', root]);
  mkdirSync(join(root, 'src'));
  const commit = (file: string, hour: number): number => {
    writeFileSync(join(root, file), file);
    const env = { ...process.env, GIT_COMMITTER_DATE: `2026-01-01T0${hour}:00:00Z` };
    const settings = ['-c', 'user.name=Test', '-c', 'user.email=test@example.com', '-c', 'commit.gpgSign=false'];
    for (const words of [
      ['add', file],
      ['commit', '--quiet', '--no-verify', '-m', file],
    ])
      execFileSync('git', [...settings, ...words], { cwd: root, env });
    return chooseSeed(undefined, root);
  };
  const seeds = [commit('src/first.ts', 0), commit('src/second.ts', 1)];
  assert.deepEqual(changeOfGate(undefined, root).files, ['src/second.ts'], 'a short history begins at its first commit');
  seeds.push(commit('src/third.ts', 3), commit('README.md', 6));
  assert.deepEqual([new Set(seeds).size, seeds[3]], [3, seeds[2]]);
  writeFileSync(join(root, 'new.ts'), '');
  assert.deepEqual(changeOfGate(undefined, root).files, ['README.md', 'new.ts', 'src/third.ts']);
  assert.deepEqual(changeOfGate('HEAD', root).files, ['new.ts']);
  assert.throws(() => changeOfGate('nowhere', root), /CI_BASE=nowhere does not name a commit/);
  assert.equal(chooseSeed('42', root), 42);
  assert.throws(() => chooseSeed('4x', root), /TEST_SEED must be a whole number/);
});

test('runner: the gate takes changed tests, then the nearest and cheapest jobs, and fills its budget by the seed', () => {
  const { chooseGate, BUDGET } = load('gate.js');
  const costs = new Map<string, number>([
    ['npm test', 1200],
    ['stored data: format-9', 10],
    ['stored data: format-15', 10],
    ['stored data: format-15-cluster', 10],
    ['test/auth/changed.slow.test.ts', 100],
    ['test/connectors/redis/dear.slow.test.ts', 200],
    ['test/connectors/redis/cheap.slow.test.ts', 90],
    ['test/connectors/mysql/cheap.slow.test.ts', 30],
    ['test/connectors/suite/dear.slow.test.ts', 50],
    ...Array.from({ length: 50 }, (_, at): [string, number] => [`test/other/${at}.slow.test.ts`, 20]),
  ]);
  const changed = ['src/connectors/redis/redis-sink.ts', 'test/auth/changed.slow.test.ts'];
  const { always, change, sample } = chooseGate({ costs, changed, seed: 1 });
  assert.deepEqual(always, ['npm test', 'stored data: format-15', 'stored data: format-15-cluster']);
  assert.equal(sample[0], 'stored data: format-9');
  assert.deepEqual(change, [
    'test/auth/changed.slow.test.ts',
    'test/connectors/redis/cheap.slow.test.ts',
    'test/connectors/redis/dear.slow.test.ts',
    'test/connectors/mysql/cheap.slow.test.ts',
  ]);
  const seconds = [...always, ...change, ...sample].reduce((sum, name) => sum + (costs.get(name) ?? 0), 0);
  assert.ok(seconds > BUDGET.all - 20 && seconds <= BUDGET.all, `${seconds} s`);
  assert.deepEqual(chooseGate({ costs, changed, seed: 1 }).sample, sample);
  assert.notDeepEqual(chooseGate({ costs, changed, seed: 2 }).sample, sample);
});

interface Plan {
  readonly jobs: { name: string; files: string[] }[];
  readonly leftOut: string[];
}

function planOf(request: object): Plan {
  return load('ci-plan.js').planRun({ isFull: false, isRecording: false, names: [], seed: 1, version: '1.2.0-dev', ...request }, GRAPH);
}

function contentsOf({ jobs }: Plan): string[] {
  return jobs.flatMap(({ name, files }) => (files.length === 0 ? [name] : files.filter((file) => file.endsWith('.test.ts')))).sort();
}

test('runner: a release gets the full run, and the gate names every job of it that it leaves out', () => {
  const isRecording = true; // The weights may be those of a slow machine, or lack a new file that is being measured now.
  const full = contentsOf(planOf({ isFull: true, isRecording }));
  assert.deepEqual([...new Set(full.filter((name) => name.endsWith('.test.ts')))], GRAPH.tests);
  assert.deepEqual(contentsOf(planOf({ version: '1.2.0', isRecording })), full);
  const gate = planOf({ isRecording });
  assert.ok(gate.leftOut.length > 0);
  assert.deepEqual([...contentsOf(gate), ...gate.leftOut].sort(), full);
});

test('runner: an unknown name, or a slow file without a weight, ends a run before it starts', () => {
  assert.throws(() => planOf({ names: ['no such job'], isRecording: true }), /No test file or check has "no such job"/);
  assert.throws(() => planOf({ longPart: 'everything' }), /--long takes one of: packages, planted/);
  const graph = { tests: ['test/ring/new.slow.test.ts'] };
  assert.throws(() => load('ci-plan.js').planRun({ names: [] }, graph), /--record test\/ring\/new\.slow\.test\.ts/);
});

test('runner: the long parts name existing files, and every search for planted bugs', () => {
  const { LONG_PARTS, HUNTS: names } = load('long-parts.js');
  assert.deepEqual([...names].sort(), Object.keys(HUNTS).sort());
  const files = Object.keys(LONG_PARTS).flatMap((longPart) => planOf({ longPart }).jobs.flatMap((job) => job.files));
  assert.deepEqual(
    files.filter((file) => !GRAPH.tests.includes(file)),
    [],
  );
});

test('runner: a run installs the tools of its jobs, and no others', () => {
  const toolsOf = (name: string): string[] => load('tools.js').toolsOf(planOf({ names: [name], isRecording: true }).jobs, GRAPH);
  assert.deepEqual(toolsOf('test/ring/'), []);
  assert.deepEqual(toolsOf('dashboard/overview'), ['browser']);
  assert.ok(toolsOf('robust-ctl over HTTPS').includes('moto'));
});

test('runner: the plan has every test file exactly once', () => {
  const jobs: { files: string[] }[] = load('plan.js').planJobs(GRAPH.tests, GRAPH, []);
  const planned = jobs.flatMap(({ files }) => files).filter((file) => file.endsWith('.test.ts'));
  assert.deepEqual(planned.sort(), GRAPH.tests);
});

test('runner: a slow file has its shared broker to itself, so its result does not depend on the other jobs of a gate', () => {
  const jobs: { files: string[] }[] = load('plan.js').planJobs(GRAPH.tests, GRAPH, []);
  const usesBroker = (file: string): boolean => file.endsWith('.test.ts') && GRAPH.reachOf(file).has('test/clients/shared-broker.ts');
  const sharing = jobs.map(({ files }) => files.filter(usesBroker)).filter((files) => files.length > 1);
  assert.ok(sharing.length > 0, 'quick files share brokers');
  assert.deepEqual(
    sharing.flat().filter((file) => file.endsWith('.slow.test.ts')),
    [],
  );
});
