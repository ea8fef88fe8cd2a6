import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EXIT } from '../../src/launcher/command-line.js';
import { type CtlLine, isCtlLine, parseCtlLine } from '../../src/launcher/ctl/command-line.js';
import { commandTree, verbsOf, withQuestions } from '../../src/launcher/ctl/command-tree.js';
import { positionOf } from '../../src/launcher/ctl/record-range.js';
import { QUESTIONS } from '../../src/runtime/operations/operators/answers/all-answers.js';
import { runWithStub } from './stub-node.js';

function parsed(...args: string[]): CtlLine {
  const result = parseCtlLine(args, '9.9.9', () => QUESTIONS);
  assert.ok(isCtlLine(result), `a command line: ${isCtlLine(result) ? '' : result.err}`);
  return result;
}

/** The first request that a command sends, and its warnings. */
async function firstRequest(...args: string[]): Promise<{ request: ReturnType<typeof JSON.parse>; err: string }> {
  const { asked, err } = await runWithStub(parsed(...args), () => undefined);
  return { request: asked[0], err };
}

function refused(...args: string[]): { exitCode: number; out: string; err: string } {
  const result = parseCtlLine(args, '9.9.9', () => QUESTIONS);
  assert.ok(!isCtlLine(result), args.join(' '));
  return result;
}

test('ctl command line: the broker is named by a file, settings and a data path, which wins', () => {
  const { input, form } = parsed('stream', 'list', '--config', 'a.toml', '--data-path', 'there', '--set', 'log.level=debug', '-o', 'json');
  assert.deepEqual(input, { configPath: 'a.toml', assignments: ['log.level=debug', 'data_path=there'] });
  assert.equal(form, 'json');
  assert.deepEqual(parsed('journal', 'status').input, { configPath: null, assignments: [] });
});

test('ctl command line: a stream to create is checked and complete', async () => {
  const { request } = await firstRequest(
    ...['stream', 'create', 'orders', '--partitions', '8', '--filters', 'a/#,b/+', '--filters', 'c', '--key', '{level:2}'],
    ...[
      '--flush',
      'interval',
      '--retention-time',
      '7d',
      '--retention-bytes',
      '1GiB',
      '--retention-records',
      '10',
      '--compact',
      '--qos0=false',
    ],
  );
  assert.deepEqual(request, {
    verb: 'ask',
    question: 'stream-create',
    ask: {
      name: 'orders',
      tenant: 'default',
      priority: 0,
      partitions: 8,
      filters: ['a/#', 'b/+', 'c'],
      key: '{level:2}',
      flush: 'interval',
      storage: 'lmdb',
      retention_time: '604800000ms',
      retention_bytes: '1073741824B',
      retention_records: 10,
      compact: true,
      tombstone_time: '86400000ms',
      qos0: false,
      tier: 'off',
      local_retention_time: '86400000ms',
      local_retention_bytes: '1073741824B',
      store_origin: false,
      schema_subject: '',
      schema_message: '',
      schema_action: 'refuse',
    },
  });
});

test('ctl command line: a stream in memory has nothing to flush unless it is said', async () => {
  const { request } = await firstRequest('stream', 'create', 'ticks', '--storage', 'memory');
  assert.equal(request.ask.flush, 'none');
  assert.match(
    refused('stream', 'create', 'x', '--storage', 'memory', '--flush', 'commit').err,
    /^error: storage = "memory" has nothing to flush/,
  );
});

test('ctl command line: what a stream cannot be is a usage error that names the flag', () => {
  const wrong: readonly (readonly [RegExp, ...string[]])[] = [
    [/the name of the stream must be letters/, 'a b'],
    [/--partitions too small/, 'x', '--partitions', '0'],
    [/--partitions <count>.*a whole number/, 'x', '--partitions', 'many'],
    [/--retention-time "soon" is not a duration/, 'x', '--retention-time', 'soon'],
    [/--retention-time 30 has no unit: write "30d", "30s" or "30ms"/, 'x', '--retention-time', '30'],
    [/--retention-bytes 10 has no unit: write "10GiB"/, 'x', '--retention-bytes', '10'],
    [/--flush <when>.*Allowed choices/, 'x', '--flush', 'never'],
    [/flush = "none" needs storage = "memory"/, 'x', '--flush', 'none'],
    [/compact = true with a constant key/, 'x', '--compact', '--key', 'same'],
  ];
  for (const [message, ...args] of wrong) {
    const { exitCode, err } = refused('stream', 'create', ...args);
    assert.equal(exitCode, EXIT.usage, args.join(' '));
    assert.match(err, message);
  }
});

test('ctl command line: a number that was milliseconds all along is taken, and spelled out', async () => {
  const { request, err } = await firstRequest('stream', 'create', 'x', '--retention-time', '3600000', '--tombstone-time', '1 day');
  assert.deepEqual([request.ask.retention_time, request.ask.tombstone_time], ['3600000ms', '86400000ms']);
  assert.equal(err, '--retention-time 3600000 is read as 1 h; write "1h"\n');
  assert.match((await firstRequest('ban', 'add', 'client', 'x', '--for', '600000')).err, /^--for 600000 is read as 10 m/);
});

test('ctl command line: tail begins at an offset, an end, a time or some time ago', () => {
  assert.deepEqual(positionOf('1200'), { kind: 'offset', offset: 1200 });
  assert.deepEqual(positionOf('earliest'), { kind: 'earliest' });
  assert.deepEqual(positionOf('latest'), { kind: 'latest' });
  assert.deepEqual(positionOf('10m'), { kind: 'ago', ms: 600_000 });
  assert.deepEqual(positionOf('2026-05-01T12:00:00Z'), { kind: 'time', timestampMs: Date.UTC(2026, 4, 1, 12) });
  assert.match(refused('stream', 'tail', 'orders', '--from', 'noon').err, /Must be an offset, a time/);
});

test('ctl command line: export takes a file, and -o json like every other verb', async () => {
  const { request } = await firstRequest('stream', 'export', 'orders', '-o', 'json', '--output', 'x.jsonl');
  assert.deepEqual(request, { verb: 'ask', question: 'stream-describe', ask: { name: 'orders', tenant: 'default' } });
});

test('ctl command line: what is not understood is a usage error', () => {
  const wrong = [
    [],
    ['bogus'],
    ['stream'],
    ['stream', 'bogus'],
    ['stream', 'describe'],
    ['session', 'show', 'a', 'b'],
    ['journal', 'status', '-o', 'xml'],
  ];
  for (const args of wrong) {
    const end = refused(...args);
    assert.equal(end.exitCode, EXIT.usage, args.join(' '));
    assert.notEqual(end.err, '', args.join(' '));
  }
});

test('ctl command line: every verb has a help with three examples of its own that are understood', () => {
  for (const { words, page } of verbsOf(withQuestions(commandTree(), QUESTIONS))) {
    const end = refused(...words, '--help');
    assert.equal(end.exitCode, EXIT.ok, words.join(' '));
    assert.match(end.out, /Examples:\n( {2}robust-ctl .*\n){3}$/, words.join(' '));
    for (const example of page.form().examples) {
      assert.match(example, new RegExp(`^${words.join(' ').replace(/^mqtt /, '(mqtt )?')}`));
      parsed(...wordsOf(example));
    }
  }
  assert.match(refused('--help').out, /Examples:\n( {2}robust-ctl .*\n){3}$/);
  assert.equal(refused('--version').out, '9.9.9\n');
});

test('ctl command line: every question is served by a command, and no two commands have the same words', () => {
  const verbs = verbsOf(withQuestions(commandTree(), QUESTIONS));
  const served = new Set(verbs.flatMap(({ page }) => page.covers.map(({ name }) => name)));
  assert.deepEqual(
    QUESTIONS.map(({ name }) => name).filter((name) => !served.has(name)),
    [],
  );
  assert.equal(new Set(verbs.map(({ words }) => words.join(' '))).size, verbs.length);
});

test('ctl command line: commands for all protocols are at the top, and not below mqtt', () => {
  for (const word of ['user', 'acl', 'ban', 'tenant', 'alarm', 'session', 'ask', 'explain', 'follow']) {
    assert.match(refused('--help').out, new RegExp(`\\n  ${word} `));
    assert.match(refused('mqtt', word).err, /unknown command/, word);
  }
  assert.match(refused('help', 'stream').out, /describe \[options\] <stream>/);
});

test('ctl command line: what a verb that is one piece cannot do is a usage error', () => {
  const wrong: readonly (readonly [RegExp, ...string[]])[] = [
    [/expected \[client\] <action> <topic or name>; actions: .*read-stream/, 'acl', 'test', 'c', 'read', 'a'],
    [/must be allow or deny/, 'acl', 'add', 'a', 'maybe', '#'],
    [/one of --user, --role, --client and --address/, 'acl', 'add', 'a', 'deny', '#', '--user', 'x', '--client', 'y'],
    [/one or more of publish, subscribe/, 'acl', 'add', 'a', 'deny', '#', '--action', 'read'],
    [/the kind must be one of/, 'ban', 'add', 'planet', 'x'],
    [/a duration such as 10m/, 'ban', 'add', 'client', 'x', '--for', 'soon'],
    [/10 has no unit: write "10h", "10s" or "10ms"/, 'ban', 'add', 'client', 'x', '--for', '10'],
    [/That time is in the past/, 'ban', 'add', 'client', 'x', '--until', '2020-01-01T00:00:00Z'],
    [/Must be whole seconds/, 'mqtt', 'publish', 'a', 'b', '--expiry', '1500ms'],
    [/10 has no unit: write "10MiB"/, 'tenant', 'set', 'acme', '--storage', '10'],
    [/Must be 0, 1 or 2/, 'mqtt', 'subscription', 'add', 'c', 'a', '--qos', '3'],
    [/must be yes or no/, 'user', 'superuser', 'alice', 'perhaps'],
    [/a size such as 4MiB/, 'tenant', 'set', 'acme', '--storage', 'big'],
    [/missing required argument 'client-id'/, 'mqtt', 'client', 'show'],
    [/too many arguments for 'add'.* but got 2\.\n/, 'user', 'add', 'alice', 'a-password'],
  ];
  for (const [message, ...args] of wrong) {
    const { exitCode, err } = refused(...args);
    assert.equal(exitCode, EXIT.usage, args.join(' '));
    assert.match(err, message);
  }
});

test('ctl command line: a usage error names the help of the command that it is about', () => {
  assert.match(refused('acl', 'add', 'a').err, /\(robust-ctl acl add --help shows its options and examples\)/);
  assert.match(refused('ban', 'add', 'planet', 'x').err, /\(robust-ctl ban add --help /);
  assert.match(refused('acl', 'bogus').err, /\(robust-ctl acl --help lists the commands\)/);
  assert.match(refused('stream', 'describe').err, /\(robust-ctl stream describe --help /);
  assert.match(refused('bogus').err, /\(robust-ctl --help lists the commands\)/);
});

test('ctl command line: help has defaults, but those that are nothing', () => {
  const { out } = refused('acl', 'list', '--help');
  assert.match(out, /--limit <count> .*\(default: 100\)/);
  for (const words of [['acl', 'list'], ['acl', 'add'], ['session', 'list'], ['events']])
    assert.doesNotMatch(refused(...words, '--help').out, /default: (?:""|\[\])/, words.join(' '));
});

/** As a shell would cut the line, as far as the examples go. */
function wordsOf(line: string): string[] {
  const words = [...line.matchAll(/'([^']*)'|"([^"]*)"|(\S+)/g)];
  const end = words.findIndex(([word]) => word === '|' || word === '>');
  return words.slice(0, end < 0 ? undefined : end).map(([, single, double, plain]) => single ?? double ?? plain);
}

test('the words of each command select a branch that has this command and no other group', () => {
  for (const { words, page } of verbsOf(commandTree())) {
    const branch = verbsOf(commandTree(words));
    const depth = words[0] === 'mqtt' ? 2 : 1;
    assert.equal(branch.find((found) => found.words.join(' ') === words.join(' '))?.page.form, page.form);
    for (const found of branch) assert.deepEqual(found.words.slice(0, depth), words.slice(0, depth));
  }
  assert.equal(verbsOf(commandTree(['constructor'])).length, verbsOf(commandTree()).length);
});
