import assert from 'node:assert/strict';
import { test } from 'node:test';
import { z } from 'zod';
import { type AnyQuestion, DONE, pageAsk, pageOf, tenantAsk } from '../../src/admin/questions/question.js';
import { EXIT } from '../../src/launcher/command-line.js';
import { isCtlLine, parseCtlLine } from '../../src/launcher/ctl/command-line.js';
import { runWithStub, type StubRun } from './stub-node.js';

const RIGHTS = { role: 'admin', tenantScope: 'none', isAudited: true } as const;

/* Questions that exist only here: robust-ctl knows nothing about them but their definitions. */
const QUESTIONS: readonly AnyQuestion[] = [
  {
    name: 'widget-list',
    summary: 'Lists widgets',
    asks: z.strictObject({
      ...pageAsk,
      sort: z.enum(['name', 'size']).default('name').describe('Sort order'),
      isIdle: z.boolean().default(false).describe('Only idle widgets'),
    }),
    answers: pageOf(z.looseObject({ name: z.string() })),
    http: { method: 'GET', path: '/widgets' },
    ...RIGHTS,
  },
  {
    name: 'widget-put',
    summary: 'Publishes a widget and checks it',
    asks: z.strictObject({
      widgetId: z.string().max(5),
      tenant: tenantAsk,
      shift: z.int().max(10).nullable().default(null),
      noLocal: z.boolean().default(false),
      isShared: z.boolean().default(true),
      header: z.array(z.tuple([z.string(), z.string()])).default([]),
    }),
    answers: DONE,
    http: { method: 'PUT', path: '/widgets/{widgetId}' },
    ...RIGHTS,
  },
  {
    name: 'stream-widget-delete',
    summary: 'Deletes a widget of a stream',
    asks: z.strictObject({ name: z.string() }),
    answers: DONE,
    http: { method: 'DELETE', path: '/streams/{name}/widget' },
    ...RIGHTS,
  },
];

function run(line: string, ...responses: unknown[]): Promise<StubRun> {
  const parsed = parseCtlLine(line.split(' '), '', () => QUESTIONS);
  assert.ok(isCtlLine(parsed), isCtlLine(parsed) ? '' : parsed.err);
  return runWithStub(parsed, () => responses.shift());
}

function textOf(line: string): string {
  const parsed = parseCtlLine(line.split(' '), '', () => QUESTIONS);
  assert.ok(!isCtlLine(parsed));
  return parsed.out + parsed.err;
}

function asksOf({ asked }: StubRun): unknown[] {
  return asked.map((request) => request.verb === 'ask' && request.ask);
}

test('derived commands: the name, summary and field descriptions of a question become its help', () => {
  assert.match(textOf('--help'), /\n {2}widget /);
  assert.match(
    textOf('widget --help'),
    /list \[options\] +List widgets\n +create \[options\] <widget-id> +Publish a widget and check it\n/,
  );
  assert.match(textOf('widget --help'), /put \[options\] <widget-id> +Same as create and update\n/);
  assert.match(
    textOf('widget list --help'),
    /--sort <choice> +sort order \(choices: "name", "size",\s+default:\s+"name"\)\n +--idle +only idle/,
  );
  assert.match(textOf('stream widget delete --help'), /--yes[\s\S]*robust-ctl stream widget delete NAME\n/);
});

test('derived commands: arguments and flags arrive as typed fields', async () => {
  const ended = await run('widget put w1 --shift -3 --no-local --no-shared --header a=1 --header b=x=y', { text: 'saved' });
  const header = [
    ['a', '1'],
    ['b', 'x=y'],
  ];
  assert.deepEqual(asksOf(ended), [{ widgetId: 'w1', tenant: 'default', shift: -3, noLocal: true, isShared: false, header }]);
  assert.equal(ended.out, 'saved\n');
  assert.deepEqual(asksOf(await run('widget put w1')), [{ widgetId: 'w1', tenant: 'default', header: [] }]);
});

test('derived commands: --no-local reaches the broker', async () => {
  for (const line of ['mqtt subscription add c a/b --no-local', 'mqtt auto-subscribe add n a/b --no-local'])
    assert.match(JSON.stringify(asksOf(await run(line))), /"noLocal":true/, line);
});

test('derived commands: an invalid value is refused by the name of its flag, and nothing is sent', async () => {
  assert.match(textOf('widget list --sort weight'), /--sort <choice>.*Must be name or size/);
  assert.match(textOf('widget put w1 --shift many'), /--shift <number>.*Must be a whole number/);
  assert.match(textOf('widget put w1 --header a'), /Must have the form name=value/);
  await assert.rejects(run('widget put w1 --shift 11'), /RMQ-1036 .*--shift: Too big/);
  await assert.rejects(run('widget put much-too-long'), /RMQ-1036 .*widget-id: Too big/);
});

test('derived commands: a list reads page after page, and formats each column by the name of its field', async () => {
  const row = { name: 'a\x1b', createdAtMs: 86_400_000, lagMs: 200_000, storedBytes: 2048, offset: 12_345, records: 12_345, isIdle: true };
  const ended = await run('widget list --idle --limit 3', { items: [row], next: 'a', silent: [] }, { items: [], next: null, silent: [2] });
  assert.deepEqual(asksOf(ended), [
    { sort: 'name', isIdle: true, after: '', limit: 3 },
    { sort: 'name', isIdle: true, after: 'a', limit: 2 },
  ]);
  assert.deepEqual(
    ended.out
      .trimEnd()
      .split('\n')
      .map((line) => line.split(/ {2,}/)),
    [
      ['NAME', 'CREATED', 'LAG', 'STORED BYTES', 'OFFSET', 'RECORDS', 'IDLE'],
      ['a\\x1b', '1970-01-02T00:00:00Z', '3 min 20 s', '2.00 KiB', '12345', '12,345', 'yes'],
    ],
  );
  assert.match(ended.err, /RMQ-1024 .*shard 2/);
  assert.equal(ended.code, EXIT.failure);
});

test('derived commands: a question with the name of an existing command leaves that command as it is', () => {
  const colliding = ['demo', 'stream', 'stream-tail'].map((name) => ({ ...QUESTIONS[0], name }));
  for (const args of [['--help'], ['stream', '--help']])
    assert.deepEqual(
      parseCtlLine(args, '', () => colliding),
      parseCtlLine(args, ''),
    );
});

test('derived commands: a deletion needs a confirmation', async () => {
  await assert.rejects(run('stream widget delete orders'), /RMQ-1025/);
  assert.equal((await run('stream widget delete orders --yes -o json', { text: 'deleted' })).out, '{\n  "text": "deleted"\n}\n');
});
