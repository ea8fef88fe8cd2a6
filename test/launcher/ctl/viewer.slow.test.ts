import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { commandTree, verbsOf, withQuestions } from '../../../src/launcher/ctl/command-tree.js';
import type { Environment } from '../../../src/launcher/ctl/remote/contexts.js';
import { withStandardVerbs } from '../../../src/launcher/ctl/standard-verbs.js';
import { QUESTIONS } from '../../../src/runtime/operations/operators/answers/all-answers.js';
import { read, said } from '../../clients/run-ctl.js';
import { BrokerProcess } from '../../harness/broker-process.js';
import { WITH_HTTPS } from '../../harness/remote-ctl.js';
import { eventually } from '../../resilience/deadline.js';
import { runLine } from './run-line.js';
import { clientOf, withToken } from './tokens.js';

/* A viewer's token tries every operation, every verb of the control socket, and an example of every command. */

const broker = new BrokerProcess({ settings: WITH_HTTPS });
const folder = mkdtempSync(join(tmpdir(), 'robustmq-viewer-'));
const firstFolder = process.cwd();
let viewer: Environment;

/** Objects that the examples name. */
const SETUP = [
  'stream create orders',
  'stream produce orders hello',
  'tenant create acme',
  'amqp queue create orders',
  'amqp publish orders hello',
  'mqtt publish site/1/state on --retain',
  'token create grafana',
];
const LISTS = ['stream', 'tenant', 'token', 'operator', 'user', 'acl', 'ban', 'sink', 'source', 'secret', 'schema', 'mqtt retained'];
/** These commands run until they are interrupted. */
const ENDLESS = ['events', 'mqtt subscribe', 'stream tail'];

before(async () => {
  await broker.start();
  viewer = await withToken(broker, 'onlooker');
  for (const line of SETUP) await said(broker, ...line.split(' '));
  process.chdir(folder);
});
after(async () => {
  process.chdir(firstFolder);
  await broker.dispose();
  rmSync(folder, { recursive: true });
});

/** The lists without their figures, which lag behind, and the stored messages. */
async function state(): Promise<unknown[]> {
  const lists = await Promise.all(LISTS.map((kind) => read(broker, ...kind.split(' '), 'list')));
  return [
    lists.map(({ items, streams }) => items ?? streams.map(({ definition }: { definition: object }) => definition)),
    await said(broker, 'stream', 'export', 'orders'),
    (await read(broker, 'amqp', 'queue', 'list')).items.map(({ name, ready }: Record<string, unknown>) => [name, ready]),
  ];
}

test('viewer: every operation is refused that is audited or is not a GET', async () => {
  const client = clientOf(viewer);
  for (const { name, isAudited, http, role } of QUESTIONS)
    if (isAudited || http?.method !== 'GET' || role !== 'viewer')
      await assert.rejects(client.ask({ verb: 'ask', question: name, ask: {} }), { code: 'RMQ-1040' }, name);
});

test('viewer: no command changes anything', async () => {
  const stateBefore = await state();
  const outcomes = { refused: 0, shown: 0 };
  for (const { words, page } of verbsOf(withStandardVerbs(withQuestions(commandTree(), QUESTIONS)))) {
    const { examples, options, isStandalone } = page.form();
    if (isStandalone) continue;
    const args = argumentsOf(examples[0]);
    if (options.some(({ long }) => long === '--yes')) args.push('--yes');
    const signal = ENDLESS.includes(words.join(' ')) ? AbortSignal.timeout(200) : new AbortController().signal;
    const { code, err } = await runLine(viewer, [...args, '--server', broker.urlOf('http')], {
      signal,
      isInteractive: true,
      secret: async () => 'a long password',
    });
    assert.notEqual(code, 2, `${args.join(' ')}: ${err}`);
    if (err.includes('Acting on')) assert.match(err, /RMQ-1040/, args.join(' '));
    if (err.includes('RMQ-1040')) outcomes.refused += 1;
    else if (code === 0) outcomes.shown += 1;
  }
  assert.ok(outcomes.refused >= 100 && outcomes.shown >= 50, JSON.stringify(outcomes));
  assert.deepEqual(await state(), stateBefore);
  await said(broker, 'tenant', 'create', 'last-change');
  const audit = (): Promise<string> => said(broker, 'audit', 'tail', '--count', '1000', '-o', 'json');
  await eventually('the audit log is written', async () => (await audit()).includes('last-change'), 60_000);
  const ofViewer = (await audit()).split('\n').filter((line) => line.includes('by token onlooker'));
  assert.deepEqual([...new Set(ofViewer.map((line) => JSON.parse(line).event))], ['request.refused']);
});

/** Splits an example as a shell would. Its addresses become the broker's own, and its files are kept in the test's folder. */
function argumentsOf(example: string): string[] {
  const line = example.replace(/(?<=:\/\/(\S+@)?)[\w.:-]+(?![\w.:-]*@)|\b[\w.-]+:\d{4,5}\b/g, new URL(broker.urlOf('http')).host);
  const words = [...line.matchAll(/'([^']*)'|"([^"]*)"|[|<>].*|(\S+)/g)].flatMap(
    ([, single, double, plain]) => single ?? double ?? plain ?? [],
  );
  return words.map((word, at) => {
    if (word !== '-' && !words[at - 1]?.endsWith('-file') && !/\.(json|avsc)$/.test(word)) return word.replace(/^\/(?=.)/, './');
    const file = word === '-' ? 'input' : word.replaceAll('/', '-');
    writeFileSync(file, '{"type":"string"}');
    return file;
  });
}
