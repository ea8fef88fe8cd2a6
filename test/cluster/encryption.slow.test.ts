import assert from 'node:assert/strict';
import { chmodSync, existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { RemotingCalls } from '../../src/clients/rocketmq/remoting-calls.js';
import { askControl } from '../../src/launcher/control-client.js';
import { KeyRing } from '../../src/metadata/encryption/key-ring.js';
import { read, run, said } from '../clients/run-ctl.js';
import { runServer } from '../durability/restore-runs.js';
import { Cluster } from '../harness/cluster.js';
import { ClusterNode, DEADLINE_MS } from '../harness/cluster-node.js';
import { eventually } from '../resilience/deadline.js';
import { Receiver } from '../runtime/operations/operators/connectors/receiver.js';
import { ROOT } from '../source-files.js';

const [OLD, NEW] = ['old-key-'.repeat(4), 'new-key-'.repeat(4)];
const [OLD_ID, NEW_ID] = new KeyRing([OLD, NEW]).ids;
const PASSWORD = 'planted-password';
const SECRET_NAME = 'name-of-the-secret';
const BOOTSTRAP = ['bootstrap.user=ann', `bootstrap.password=${PASSWORD}`, 'bootstrap.secret_key=true'];
const OPTIONS = { timeout: 2 * DEADLINE_MS };
const folder = mkdtempSync(join(tmpdir(), 'robustmq-encryption-'));
after(() => rmSync(folder, { recursive: true, force: true }));

function file(name: string, text: string): string {
  writeFileSync(join(folder, name), `${text}\n`);
  return join(folder, name);
}

function filesWith(path: string, text: string): string[] {
  const paths = readdirSync(path, { recursive: true, encoding: 'utf8' }).map((name) => join(path, name));
  return paths.filter((one) => statSync(one).isFile() && readFileSync(one).includes(text));
}

function hasCheckpoint(store: string): boolean {
  return readdirSync(store, { recursive: true }).some((name) => /checkpoints\/catalogue\/.+(?<!\.tmp)$/.test(String(name)));
}

async function reloadWith(node: ClusterNode, keyFile: string, keys: string): Promise<void> {
  file(keyFile, keys);
  await askControl(node.dataPath, { verb: 'reload' }, DEADLINE_MS);
}

function untilSays(node: ClusterNode, command: string, pattern: string): Promise<void> {
  const matches = async (): Promise<boolean> => new RegExp(pattern).test((await run(node, ...command.split(' '))).out);
  return eventually(`${command} shows ${pattern}`, matches, DEADLINE_MS);
}

/** Makes a RocketMQ request that is signed with the user's secret key. */
async function sign(node: ClusterNode): Promise<void> {
  const url = (await node.status()).listeners.find(({ name }) => name === 'rocketmq.broker')?.url ?? '';
  const calls = new RemotingCalls({
    host: '127.0.0.1',
    port: Number(url.split(':').at(-1)),
    login: { userName: 'ann', password: PASSWORD },
  });
  await calls.ask('maxOffset', { topic: 'events', queueId: 0 }).finally(() => calls.close());
}

test('encryption: no file has a secret, a cluster rotates its key, and a restored node waits for the key', OPTIONS, async (context) => {
  const receiver = await Receiver.start(context);
  const [store, backups] = [join(folder, 'store'), join(folder, 'backups')];
  for (const path of [store, backups]) mkdirSync(path);
  const prepare = (name: string, ...settings: string[]): Promise<ClusterNode> =>
    ClusterNode.prepareAlone(context, name, `encryption.key_file=${file(name, OLD)}`, ...settings);
  const first = await prepare(
    'n1',
    `storage.remote.url=file://${store}`,
    'storage.remote.checkpoint_interval=1s',
    'storage.remote.upload_interval=1s',
  );
  const second = await prepare('n2', 'roles=meta');
  await Promise.all([first.start(), second.start()]);
  const passwordFile = file('password', PASSWORD);
  await said(first, 'secret', 'set', SECRET_NAME, '--file', passwordFile);
  await said(first, 'user', 'add', 'ann', '--secret-key', '--password-file', passwordFile);
  await said(first, 'stream', 'create', 'events', '--tier', 'behind');
  await said(first, 'sink', 'create', 'hook', '--to', receiver.url, '--filter', 'hook', '--secret', `header.X-Key=${SECRET_NAME}`);
  assert.equal(receiver.last.headers['x-key'], PASSWORD);
  await sign(first);
  await said(first, 'backup', join(backups, 'one'));
  await said(first, 'mqtt', 'publish', 'events', 'checkpoints begin with the first upload', '--qos', '1');
  await eventually('the store has a checkpoint of the catalogue', () => hasCheckpoint(store), DEADLINE_MS);

  await second.join(first);
  await reloadWith(first, 'n1', `${NEW},${OLD}`);
  await untilSays(second, 'secret status', `${NEW_ID} +0 +n2`);
  await reloadWith(second, 'n2', `${NEW},${OLD}`);
  for (const node of [first, second]) await untilSays(node, 'secret status', `${NEW_ID} +2`);
  await Promise.all([first.stop(), second.stop()]);
  for (const path of [first.dataPath, second.dataPath, store, backups]) {
    assert.notDeepEqual(filesWith(path, SECRET_NAME), [], `the search finds plain text in ${path}`);
    for (const text of [PASSWORD, btoa(PASSWORD), OLD, NEW]) assert.deepEqual(filesWith(path, text), []);
  }
  assert.doesNotMatch(first.output + second.output, /planted|(old|new)-key-/);

  mkdirSync(`${store}-new`);
  const newStore = `storage.remote.url=file://${store}-new`;
  const restored = await prepare('m1', newStore);
  // One shard: the local node that opens the directory has one.
  const { code, err } = await runServer([`data_path=${restored.dataPath}`, 'runtime.shards=1', newStore], 'restore', join(backups, 'one'));
  assert.equal(code, 0, err);
  for (const name of ['metadata', 'journal']) chmodSync(join(restored.dataPath, name), 0o755);
  file('m1', NEW);
  const sinkOfSettings = `[[connectors.sinks]]\nname = "filed"\nfilters = ["filed"]\nurl = "${receiver.url}"
    secrets = { "header.X-Key" = "${SECRET_NAME}" }`;
  await restored.start({ ROBUST_MQ_CONFIG: file('server.toml', `alarms.hold = "0s"\n${sinkOfSettings}`) });
  await said(restored, 'node', 'resume', '--yes');
  for (const { dataPath } of [first, restored])
    for (const name of ['metadata', 'journal']) assert.equal(statSync(join(dataPath, name)).mode & 0o777, 0o700, name);
  assert.match(restored.output, new RegExp(`need the key ${OLD_ID}`));
  await said(restored, 'mqtt', 'publish', 'hook', '{}', '--qos', '1');
  await untilSays(restored, 'alarm list', 'encryption-key-missing');
  assert.match((await read(restored, 'sink', 'show', 'hook')).lastError.text, new RegExp(`needs the key ${OLD_ID}`));
  await assert.rejects(sign(restored), /login failed/);
  assert.equal(receiver.rows.length, 0);

  await reloadWith(restored, 'm1', `${NEW},${OLD}`);
  await receiver.until(1);
  assert.equal(receiver.last.headers['x-key'], PASSWORD);
  await untilSays(restored, 'secret status', `${NEW_ID} +2`);
  await untilSays(restored, 'sink list', 'filed');
  await sign(restored);
});

test('encryption: a node keeps a replaced key, and moves the secrets that no other node can read any more', OPTIONS, async (context) => {
  const nodes = await Promise.all(
    ['r1', 'r2'].map((name, at) =>
      ClusterNode.startAlone(context, name, `encryption.key_file=${file(name, OLD)}`, ...(at === 0 ? [] : ['roles=meta'])),
    ),
  );
  const [first, second] = nodes;
  await said(first, 'secret', 'set', SECRET_NAME, '--file', file('password', PASSWORD));
  await second.join(first);
  await untilSays(second, 'secret status', `${OLD_ID} +1`);
  await reloadWith(second, 'r2', NEW);
  await untilSays(second, 'secret status', `need the key ${OLD_ID}.*only in memory`);
  await untilSays(first, 'secret status', `${OLD_ID} +1 +r2`);

  await first.stop();
  file('r1', NEW);
  await first.start();
  for (const node of nodes) await untilSays(node, 'secret status', `${NEW_ID} +1`);
  for (const node of nodes) assert.equal((await read(node, 'secret', 'status')).fault, null);
});

const keyOf = (node: ClusterNode) => readFileSync(join(node.dataPath, 'secrets', 'encryption-key'), 'utf8').trim();

test(
  'encryption: without settings a key is generated, a joining node gets it, and no copy has it or a secret',
  OPTIONS,
  async (context) => {
    const [store, backups] = ['own-store', 'own-backups'].map((name) => join(folder, name));
    for (const path of [store, backups]) mkdirSync(path);
    const remote = [`storage.remote.url=file://${store}`, 'storage.remote.checkpoint_interval=1s', 'storage.remote.upload_interval=1s'];
    const [first, second] = await Promise.all([
      ClusterNode.startAlone(context, 'g1', ...remote, ...BOOTSTRAP),
      ClusterNode.startAlone(context, 'g2', ...remote),
    ]);
    const [key, ownKey] = [keyOf(first), keyOf(second)];
    assert.notEqual(key, ownKey);
    assert.equal(statSync(join(first.dataPath, 'secrets', 'encryption-key')).mode & 0o777, 0o600);
    await said(first, 'secret', 'set', SECRET_NAME, '--file', file('password', PASSWORD));
    await said(first, 'stream', 'create', 'events', '--tier', 'behind');
    await second.join(first);
    await eventually('the second node has both keys in its file', () => keyOf(second) === `${key},${ownKey}`, DEADLINE_MS);
    const [id] = new KeyRing([key]).ids;
    const status = { keyId: id, plainSecrets: 0, keys: [{ id, secrets: 2, missingOn: [] }], fault: null };
    assert.deepEqual(await read(second, 'secret', 'status'), status);
    await sign(second);

    await said(first, 'stream', 'produce', 'events', 'checkpoints begin with the first upload');
    await eventually('the store has a checkpoint', () => hasCheckpoint(store), DEADLINE_MS);
    await said(second, 'backup', join(backups, 'one'));
    await Promise.all([first.stop(), second.stop()]);
    for (const path of [store, backups]) {
      assert.notDeepEqual(filesWith(path, SECRET_NAME), [], `the search finds plain text in ${path}`);
      for (const text of [PASSWORD, btoa(PASSWORD), key]) assert.deepEqual(filesWith(path, text), []);
    }
    for (const text of [PASSWORD, btoa(PASSWORD)]) assert.deepEqual(filesWith(first.dataPath, text), []);
    assert.ok(!(first.output + second.output).includes(key));
  },
);

test('encryption: a restore without the key names the secrets, and setting them again or the key mends them', OPTIONS, async (context) => {
  const original = await ClusterNode.startAlone(context, 'o1');
  const [backup, passwordFile] = [join(folder, 'without-key'), file('password', PASSWORD)];
  await said(original, 'stream', 'create', 'events');
  await said(original, 'secret', 'set', SECRET_NAME, '--file', passwordFile);
  await said(original, 'user', 'add', 'ann', '--secret-key', '--password-file', passwordFile);
  await said(original, 'backup', backup);
  await original.stop();

  const restored = await ClusterNode.prepareAlone(context, 'o2');
  // One shard: the node that opens the directory has one.
  const settings = [`data_path=${restored.dataPath}`, 'runtime.shards=1'];
  const { code, out } = await runServer(settings, 'restore', backup);
  assert.deepEqual([code, out.match(/^(?:secret|user) +\S+$/gm)?.map((row) => row.split(/ +/)[1])], [0, [SECRET_NAME, 'ann']]);
  await restored.start();
  await assert.rejects(sign(restored), /login failed/);
  await said(restored, 'secret', 'set', SECRET_NAME, '--file', passwordFile);
  const check = await runServer(settings, 'check');
  assert.equal(check.code, 1);
  assert.match(check.out + check.err, /secrets \(1\) need the key .* set these again: user "ann"/);

  const ownKey = keyOf(restored);
  writeFileSync(join(restored.dataPath, 'secrets', 'encryption-key'), keyOf(original));
  await untilSays(restored, 'secret status', `${new KeyRing([ownKey]).ids[0]} +2`);
  await sign(restored);
  assert.equal(keyOf(restored), `${ownKey},${keyOf(original)}`);
});

async function expectOneKey({ members }: Cluster) {
  for (const node of members) await untilSays(node, 'secret status', 'Unencrypted secrets: 0');
  const hasFiles = () => members.every(({ dataPath }) => existsSync(join(dataPath, 'secrets', 'encryption-key')));
  await eventually('all nodes have the key file', hasFiles, DEADLINE_MS);
  const [id] = new KeyRing([keyOf(members[0])]).ids;
  const status = { keyId: id, plainSecrets: 0, keys: [{ id, secrets: 1, missingOn: [] }], fault: null };
  for (const node of members) assert.deepEqual([keyOf(node), await read(node, 'secret', 'status')], [keyOf(members[0]), status]);
}

test('encryption: nodes that found a cluster agree on one key before the first secret', OPTIONS, () =>
  Cluster.use('loopback', async (cluster) => {
    await cluster.startThree(undefined, () => BOOTSTRAP);
    await expectOneKey(cluster);
    await Promise.all(cluster.members.map((node) => node.stop()));
    for (const { dataPath } of cluster.members) assert.deepEqual(filesWith(dataPath, btoa(PASSWORD)), []);
  }),
);

const { CLUSTER_OLD_BUILD } = process.env;
const WITH_OLD_BUILD = { ...OPTIONS, skip: CLUSTER_OLD_BUILD === undefined && 'CLUSTER_OLD_BUILD is not set' };

test('encryption: an upgraded cluster gets its key with the last node, and encrypts the secrets that it has', WITH_OLD_BUILD, () =>
  Cluster.use('loopback', async (cluster) => {
    await cluster.startThree(CLUSTER_OLD_BUILD, () => BOOTSTRAP);
    for (const [at, node] of cluster.members.entries()) {
      await node.stop();
      node.build = ROOT;
      await node.start();
      if (at < 2) assert.deepEqual(await read(node, 'secret', 'status'), { keyId: null, plainSecrets: 1, keys: [], fault: null });
    }
    await expectOneKey(cluster);
  }),
);
