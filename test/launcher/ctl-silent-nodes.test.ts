import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EXIT } from '../../src/launcher/command-line.js';
import { isCtlLine, parseCtlLine } from '../../src/launcher/ctl/command-line.js';
import { fakeMembers } from '../runtime/fake-member.js';
import { runWithStub, type StubRun } from './stub-node.js';

function run(words: string, answer: object): Promise<StubRun> {
  const line = parseCtlLine(words.split(' '), '');
  assert.ok(isCtlLine(line));
  return runWithStub(line, () => answer);
}

test('robust-ctl: a list names the node of each row, and the node that does not answer', async (context) => {
  const { views, members } = await fakeMembers(context);
  views.down.add(3);
  members[1].watch.onShardDown(0);
  const { code, out, err } = await run('alarm list', await members[0].answers.answer({ verb: 'ask', question: 'alarm-list', ask: {} }));
  assert.match(out, /^ALARM .* NODE\nshard-restarted .* n2\n$/);
  assert.match(err, /^RMQ-1024 .*\(node n3 does not answer; its rows are missing\)/);
  assert.equal(code, EXIT.failure);
});

test('robust-ctl: the overview has a row for each node', async (context) => {
  const { views, members } = await fakeMembers(context);
  views.down.add(2).add(3);
  const { out, err } = await run('overview', await members[0].answers.answer({ verb: 'ask', question: 'overview', ask: {} }));
  assert.match(out, /\nn1 +up +0 .*\nn2 +no answer .*\nn3 +no answer /);
  assert.match(err, /\(node n2, node n3 do not answer; their rows are missing\)/);
});

test('robust-ctl: the silent shards of a single node are named by their numbers', async () => {
  const { out, err } = await run('alarm list -o json', { items: [], next: null, silent: [0, 2] });
  assert.deepEqual(JSON.parse(out), { items: [], isCut: false, silent: [0, 2] });
  assert.match(err, /\(shards 0, 2; their rows are missing\)/);
});

test('robust-ctl: a list from which the broker has left rows out exits with 1', async () => {
  const { code, out, err } = await run('alarm list -o json', { items: [], next: null, silent: [], isPartial: true });
  assert.deepEqual([code, JSON.parse(out).isPartial], [EXIT.failure, true]);
  assert.match(err, /too many entries/);
});
