import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { ROOT } from './source-files.js';

/* The decisions of the test runner that could let a CI run pass without checking something. */

const load = (file: string) => createRequire(import.meta.url)(join(ROOT, 'bin/testing', file));
const PASSING = 'ℹ tests 1\nℹ fail 0\nℹ cancelled 0\n';

function passes(job: object, output: string, code = 0): boolean {
  const { Report } = load('report.js');
  const report = new Report({ isDetailed: false, allowedSkips: ['needs a cloud account'], print: () => {} });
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

test('runner: a check runs in full until it has passed with the same inputs and version', (context) => {
  const root = mkdtempSync(join(tmpdir(), 'runner-'));
  context.after(() => rmSync(root, { recursive: true }));
  execFileSync('git', ['init', '--quiet', root]);
  for (const folder of ['.ci', 'deploy']) mkdirSync(join(root, folder));
  const { PassedChecks } = load('passed-checks.js');
  const check = { name: 'chart', command: 'full', shortCommand: 'short', inputs: ['deploy'] };
  const run = ({ isPassing = true, isRelease = false } = {}): string => {
    const passed = new PassedChecks(root);
    const job = passed.jobOf(check, isRelease);
    if (isPassing) passed.record(job.name);
    return job.command;
  };
  const changes = [
    ['package.json', '{ "version": "1.0.0" }'],
    ['deploy/chart.yaml', 'added'],
    ['deploy/chart.yaml', 'changed'],
    ['package.json', '{ "version": "1.1.0" }'],
  ];
  for (const [file, text] of changes) {
    writeFileSync(join(root, file), text);
    assert.deepEqual([run({ isPassing: false }), run(), run()], ['full', 'full', 'short'], text);
  }
  writeFileSync(join(root, 'other.ts'), 'no input');
  assert.deepEqual([run(), run({ isRelease: true })], ['short', 'full']);
  rmSync(join(root, 'deploy'), { recursive: true });
  assert.throws(run, /The input deploy of `full` does not exist/);
});

test('runner: the plan has every test file exactly once', () => {
  const { ImportGraph } = load('import-graph.js');
  const graph = new ImportGraph();
  const jobs: { files: string[] }[] = load('plan.js').planJobs(graph.tests, graph, []);
  const planned = jobs.flatMap(({ files }) => files).filter((file) => file.endsWith('.test.ts'));
  assert.deepEqual(planned.sort(), graph.tests);
});
