import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { askControl } from '../../../../../src/launcher/control-client.js';
import { CatalogueService } from '../../../../../src/metadata/grpc/generated/robustmq/v1/catalogue.js';
import { Kind } from '../../../../../src/metadata/grpc/generated/robustmq/v1/resources.js';
import { HTTP_TOKEN } from '../../../../clients/event-client.js';
import { generatedToken, NO_ID, openClient } from '../../../../metadata/grpc/public-client.js';
import { answerOf } from '../../../../metadata/grpc/raw-calls.js';
import { eventually } from '../../../../resilience/deadline.js';
import { ManagedBroker } from './managed-broker.js';
import { Receiver } from './receiver.js';

/* Every secret of these tests contains the word "planted". */

const broker = new ManagedBroker({ HOOK_KEY: 'planted-variable' });
before(() => broker.process.start());
after(() => broker.dispose());

const LIST = CatalogueService.list.requestDeserialize(Buffer.alloc(0));
const grpcAddress = (): string => broker.process.log.findLast(({ name }) => name === 'grpc')?.url ?? '';
const basic = (password: string): string => Buffer.from(`ann:${password}`).toString('base64');
const setSecret = (words: string, value: string): Promise<string> =>
  broker.ctl(`secret set ${words} --file`, broker.file('value', `${value}\r\n`));

/** Gives secrets in the ways that people get wrong. */
async function makeMistakes({ host, url }: Receiver): Promise<void> {
  const create = 'sink create wrong --filter a --to';
  for (const password of ['planted/x', '1/planted', 'x@planted#y', 'planted%zz'])
    await broker.refuses(/RMQ-1047/, `${create} topics://ann:${password}@${host}`);
  await broker.refuses(/RMQ-1047/, `${create} ann:planted@${host}`);
  await broker.refuses(/must not contain a user/, `${create} s3://bucket --no-test --paused --option endpoint=http://ann:planted@${host}`);
  await broker.refuses(/RMQ-1048/, `${create} https://ann:planted-tls@${host}/?key=planted-query`);
  for (const flag of ['--option pasword=planted', '--option password:planted', '--secret password=planted', '--option tls_key=planted-key'])
    await broker.refuses(/./, `${create} ${url} ${flag}`);
  await broker.refuses(/./, 'secret set name planted');
  await broker.refuses(/./, 'secret set name=planted');
  for (const body of [{ name: 'a', to: 'planted' }, { name: 'a', options: 'planted' }, { name: 'a', url: ['planted'] }, '{"url": planted}'])
    assert.equal((await broker.http('POST /sinks', body)).status, 400);
  assert.equal((await broker.http('PUT /secrets/a', { secret: 'planted' })).status, 400);
  await assert.rejects(
    broker.reload(`[[connectors.sinks]]\nname = "a"\nfilters = ["a"]\nurl = "topics://ann:planted/x@${host}"`),
    (error) => {
      broker.answers.push(String(error));
      return true;
    },
  );
}

test('secrets: they reach their server, and no answer, log, audit entry, event, export or listing', async (context) => {
  const receiver = await Receiver.start(context);
  const client = openClient(context, grpcAddress(), generatedToken(broker.process.dataPath));
  const overGrpc: unknown[] = [];
  const watch = client.watch({ kinds: [], tenant: '', startRevision: undefined });
  watch.on('data', (event) => overGrpc.push(event)).on('error', (error) => overGrpc.push(String(error)));
  context.after(() => watch.cancel());
  const events = await fetch(`http://127.0.0.1:${broker.process.portOf('http')}/api/v1/events`, {
    headers: { authorization: `Bearer ${HTTP_TOKEN}` },
  });
  let heard = '';
  const hearing = (async () => {
    for await (const chunk of events.body ?? []) {
      heard += Buffer.from(chunk).toString();
      if (heard.includes('the-end')) return;
    }
  })();

  await setSecret('named', 'planted-named');
  const url = `http://ann:planted%2Fpassword@${receiver.host}/hooks/planted-path-0123456789?key=planted-query`;
  await broker.ctl(`sink create hook --to ${url} --filter hook --option header.X-Key=planted-header --secret header.X-Other=named`);
  const { path, headers } = receiver.last;
  assert.deepEqual(
    [path, headers.authorization, headers['x-key'], headers['x-other']],
    ['/hooks/planted-path-0123456789?key=planted-query', `Basic ${basic('planted/password')}`, 'planted-header', 'planted-named'],
  );
  await makeMistakes(receiver);
  broker.file('password', 'planted-file\n');
  await broker.reload(`[[connectors.secrets]]\nname = "variable"\nvalue = "\${HOOK_KEY}"
    [[connectors.sinks]]\nname = "filed"\nfilters = ["filed"]\nurl = "http://ann@${receiver.host}/?key=planted-settings"\npassword_file = "password"
    options = { "header.X-Key" = "planted-option" }\nsecrets = { "header.X-Other" = "variable" }`);
  await broker.ctl('sink test filed');
  assert.deepEqual(
    [receiver.last.headers.authorization, receiver.last.headers['x-other']],
    [`Basic ${basic('planted-file')}`, 'planted-variable'],
  );

  receiver.status = 422;
  await broker.ctl('mqtt publish hook {}');
  await broker.untilSink('hook', ({ deadLettersWaiting }) => deadLettersWaiting === 1);
  receiver.status = 401;
  await broker.ctl('mqtt publish hook {}');
  await broker.untilSink('hook', ({ state }) => state === 'misconfigured');
  for (const line of [
    'sink list',
    'sink show hook',
    'sink show filed',
    'sink dead-letters hook',
    'secret list',
    'alarm list',
    'consumer list',
  ])
    await Promise.all([broker.ctl(line), broker.read(line)]);
  assert.match(await broker.ctl('stream export dead-letters.hook'), /422/);
  for (const place of ['/sinks', '/sinks/hook', '/secrets', '/settings?limit=1000', '/audit?limit=1000', '/node', '/metrics'])
    assert.equal((await broker.http(`GET ${place}`)).status, 200, place);
  for (const kind of [Kind.SECRET, Kind.CONNECTOR]) overGrpc.push(await answerOf(client, CatalogueService.list, { ...LIST, kind }));
  await setSecret('the-end', 'planted-last');
  await hearing;
  const folder = join(broker.process.dataPath, 'audit');
  const audit = (): string =>
    readdirSync(folder)
      .map((name) => readFileSync(join(folder, name), 'utf8'))
      .join('');
  await eventually('the last change is reported', () => audit().includes('the-end') && JSON.stringify(overGrpc).includes('the-end'));

  const status = await askControl(broker.process.dataPath, { verb: 'status' }, 60_000);
  const outputs = {
    answers: broker.answers,
    log: [broker.process.log, broker.process.stderr],
    audit: audit(),
    heard,
    overGrpc,
    status,
  };
  const secret = new RegExp(`.{0,150}(planted|${basic('planted/password').slice(0, 12)}).{0,50}`);
  for (const [name, output] of Object.entries(outputs)) {
    assert.match(JSON.stringify(output), /hook|filed/, `${name} says something about the sinks`);
    assert.equal(secret.exec(JSON.stringify(output))?.[0], undefined, name);
  }
});

test('secrets: another server gets none unless it is given again, by any route', async (context) => {
  const [first, other] = [await Receiver.start(context), await Receiver.start(context)];
  await setSecret('bound', 'planted-1');
  await broker.ctl(`sink create moved --to http://ann:planted-2@${first.host} --filter moved --secret header.X-Key=bound`);
  await broker.refuses(/is used by moved/, 'secret delete bound --yes');
  await setSecret('bound', 'planted-3');
  for (const verb of ['update', 'test']) {
    await broker.refuses(/password was given for/, `sink ${verb} moved --to http://ann@${other.host} --unset header.X-Key`);
    await broker.refuses(/secret set bound --for/, `sink ${verb} moved --to http://ann:planted-4@${other.host}`);
  }
  await broker.refuses(/was given for/, `sink create second --to ${other.url} --filter a --secret header.X-Key=bound`);

  const definition = { ...(await broker.read('sink show moved')), url: other.url, resets: 0, retryBelow: 0, discardBelow: 0 };
  const value = { tenant: '', name: 'moved', type: 'sink', settings: JSON.stringify(definition), isEnabled: true };
  const resource = { resource: { $case: 'connector', value } } as const;
  await answerOf(openClient(context, grpcAddress(), generatedToken(broker.process.dataPath)), CatalogueService.put, {
    resource,
    expectedRevision: undefined,
    requestId: NO_ID,
  });
  await broker.untilSink('moved', ({ state, lastError }) => state === 'misconfigured' && /give it again/.test(lastError.text));
  assert.equal(other.connections, 0);

  await setSecret(`bound --for ${other.url}`, 'planted-5');
  await broker.ctl(`sink update moved --to http://ann:planted-6@${other.host}`);
  await broker.ctl('mqtt publish moved {}');
  await other.until(1);
  assert.deepEqual([other.last.headers['x-key'], other.last.headers.authorization], ['planted-5', `Basic ${basic('planted-6')}`]);
  assert.equal((await broker.ctl('secret list')).match(/moved\.password/g)?.length, 1);
  await broker.ctl('sink delete moved --yes');
  await broker.ctl('secret delete bound --yes');
  assert.doesNotMatch(await broker.ctl('secret list'), /moved|bound/);
});

test('secrets: robust-ctl waits for a program that writes the value slowly', async () => {
  const ctl = fileURLToPath(new URL('../../../../../src/ctl.js', import.meta.url));
  const script = '(sleep 1; echo planted-slow) | "$0" "$1" secret set piped --data-path "$2"';
  const { stdout } = await promisify(execFile)('sh', ['-c', script, process.execPath, ctl, broker.process.dataPath]);
  assert.equal(stdout, 'created secret "piped"\n');
});
