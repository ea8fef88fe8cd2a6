import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { isCommandLine, parseCommandLine } from '../../../src/launcher/command-line.js';
import { isCtlLine, parseCtlLine } from '../../../src/launcher/ctl/command-line.js';
import { fileWith } from '../../harness/remote-ctl.js';
import { ROOT } from '../../source-files.js';
import { runWithStub, type StubRun } from '../stub-node.js';
import { runLine } from './run-line.js';

function stubbed(line: string): Promise<StubRun> {
  const parsed = parseCtlLine(line.split(' '), '');
  assert.ok(isCtlLine(parsed), `${line}: ${JSON.stringify(parsed)}`);
  return runWithStub(parsed, () => undefined);
}

test('verbs: a standard verb sends the same request as its alias', async () => {
  for (const line of [
    'stream show|describe a',
    'stream update|change a --partitions 2',
    `user create|add ann --password-file ${fileWith('a password')}`,
    'amqp queue create|declare jobs',
    'mqtt subscription delete|remove c a/b',
  ]) {
    const { asked } = await stubbed(line.replace(/\|\w+/, ''));
    assert.equal(asked.length, 1, line);
    assert.deepEqual(asked, (await stubbed(line.replace(/\w+\|/, ''))).asked, line);
  }
});

test('verbs: a mistake is a usage error that names the right command', async () => {
  for (const [line, meant] of [
    ['topic create orders --partitions 3', 'robust-ctl stream create'],
    ['queue list', 'robust-ctl amqp queue list'],
    ['queues', 'robust-ctl amqp queue'],
    ['list streams', 'robust-ctl stream list'],
    ['straem list', 'robust-ctl stream list'],
    ['stream delte a', 'robust-ctl stream delete'],
    ['stream rm a', 'robust-ctl stream delete'],
    ['sink describe a', 'robust-ctl sink show'],
    ['token show a', 'robust-ctl token list'],
    ['restore a.backup', 'robust-server restore'],
    ['--context prod status', 'robust-ctl overview or robust-ctl cluster status or robust-server status'],
  ]) {
    const { code, err } = await runLine({}, line);
    assert.deepEqual([code, /Did you mean (.*)\?/.exec(err)?.[1]], [2, meant], line);
  }
});

test('options: both programs take the same ones before and after the command', () => {
  const options = ['--config', 'a.toml', '--data-path=stream', '--set', 'a=1', '-o', 'json'];
  const expected = ['a.toml', ['a=1', 'data_path=stream'], 'json'];
  for (const at of [0, 1, 2]) {
    const ctl = parseCtlLine(['stream', 'list'].toSpliced(at, 0, ...options), '');
    assert.deepEqual(isCtlLine(ctl) && [ctl.input.configPath, ctl.input.assignments, ctl.form], expected);
    for (const words of [['status'], ['restore', 'a.backup']]) {
      const server = parseCommandLine(words.toSpliced(at, 0, ...options), '');
      assert.deepEqual(isCommandLine(server) && [server.configPath, server.assignments, server.output], expected);
    }
  }
  assert.ok(!isCommandLine(parseCommandLine(['stop', 'a.toml', '--config', 'b.toml'], '')));
});

test('filters: a level * gets a hint', async () => {
  for (const line of [
    'stream create a --filters b/#,sensors/*',
    'stream update a --filters sensors/*',
    'mqtt subscription create c sensors/*',
  ])
    assert.match((await stubbed(line)).err, /^"sensors\/\*" matches a literal \*; the wildcards are \+/, line);
});

test('secrets: a derived command reads them from files', async () => {
  for (const [line, sent] of [
    [`amqp user put ann --password-hash-file ${fileWith('\ufeffaGFzaA==\r\n')}`, '"passwordHash":"aGFzaA=="'],
    [`amqp publish jobs --payload-file ${fileWith('a\nb\n')}`, '"payload":"a\\nb\\n"'],
    [`amqp publish jobs a --properties-file ${fileWith('{"priority": 5}')}`, '"properties":{"priority":5}'],
    [`stream produce a --payload-file ${fileWith(Uint8Array.of(255))}`, '"payload":{"base64":"/w=="}'],
    [`ask secret-set --fields-file ${fileWith('{"value": "a"}')}`, '"value":"a"'],
  ])
    assert.ok(JSON.stringify((await stubbed(line)).asked).includes(sent), line);
  for (const line of ['amqp publish jobs', 'amqp publish jobs a --payload-file b', 'stream produce a --key-file - --payload-file -'])
    assert.equal((await runLine({}, line)).code, 2, line);
});

test('completion: Bash completes commands, options and their values in both programs', async () => {
  const lines = ['robust-ctl --set a=1 amqp queue cr', 'robust-ctl stream list --sort ', 'robust-server start --da'];
  const script = `${(await runLine({}, 'completion bash')).out}
    for COMP_LINE; do COMP_POINT=\${#COMP_LINE}; _robustmq "./\${COMP_LINE%% *}" "\${COMP_LINE##* }"; echo "\${COMPREPLY[*]}"; done`;
  const out = execFileSync('bash', ['-c', script, 'bash', ...lines], { cwd: join(ROOT, 'bin'), encoding: 'utf8' });
  assert.equal(out, 'create\nname bytes records\n--data-path\n');
});
