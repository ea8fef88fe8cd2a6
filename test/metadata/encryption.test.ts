import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { test } from 'node:test';
import { encryptedBodyOf, encryptedText, encryptionKeyIdOf } from '../../src/base/encrypted-text.js';
import { secretKeyIn, secretKeyText } from '../../src/base/secret-keys.js';
import { PRODUCT_VERSION } from '../../src/base/version.js';
import { Catalogue } from '../../src/metadata/catalogue/catalogue.js';
import { encodeBatch } from '../../src/metadata/catalogue/command-codec.js';
import type { Command } from '../../src/metadata/catalogue/commands.js';
import { SECRET_LENGTH_MAX } from '../../src/metadata/catalogue/limits.js';
import { formerKeysAfter } from '../../src/metadata/encryption/former-keys.js';
import { generatedKeyOf } from '../../src/metadata/encryption/generated-key.js';
import { KeyRing } from '../../src/metadata/encryption/key-ring.js';
import { SecretEncryption } from '../../src/metadata/encryption/secret-encryption.js';
import { recordToWire } from '../../src/metadata/grpc/resource-conversion.js';
import { snapshotOf } from '../../src/runtime/serving/metadata/catalogue-snapshot.js';
import { examineSettings } from '../../src/settings/parse.js';

const [OLD, NEW] = ['a'.repeat(32), 'b'.repeat(32)];
const [OLD_ID, NEW_ID] = new KeyRing([OLD, NEW]).ids;
/** The value "planted" of the secret "db" under OLD. */
const GOLDEN = '\0aes-256-gcm$13dc3ab6ec33e412$AAECAwQFBgcICQoLnJUzUEyhIaNEHBkOn9KLiMJsMs/XrCo=';
const DB = { tenant: 'default', name: 'db' };

function putSecret(value: string, name = 'db'): Command {
  return { kind: 'put-secret', value: { ...DB, name, value, endpoint: '', owner: '', isFromSettings: false }, expected: null };
}

/** Nodes that share one catalogue. The first is the leader. */
class Cluster {
  readonly nodes: SecretEncryption[] = [];
  readonly catalogue = new Catalogue({
    onDelta: (delta) => {
      for (const node of this.nodes) node.onDelta(delta);
    },
  });

  /** @param version by default several nodes have a version without generated keys. */
  constructor(keys: readonly (readonly string[])[], version = keys.length === 1 ? PRODUCT_VERSION : '0.11.0') {
    this.catalogue.isReporting = true;
    this.apply([{ kind: 'initialise-cluster', id: randomUUID(), name: 'test', tokenHash: '', firstVoters: keys.length }]);
    for (const [at, own] of keys.entries()) {
      const id = at + 1;
      this.apply([{ kind: 'register-node', id, uuid: randomUUID(), name: `n${id}`, address: `n${id}:1`, roles: ['meta'], version }]);
      this.nodes.push(new SecretEncryption(this.catalogue, id));
      this.nodes[at].setKeys(own);
    }
  }

  apply(commands: readonly Command[], isAccepted = true): void {
    if (commands.length === 0) return;
    const data = encodeBatch({ atMs: 0, envelopes: commands.map((command) => ({ command, requestId: null })) });
    for (const outcome of this.catalogue.apply({ type: 'normal', term: 1, index: this.catalogue.reader.index + 1, data }))
      assert.equal(outcome.isOk, isAccepted, JSON.stringify(outcome));
  }

  propose(command: Command, at = 0): void {
    const envelopes = this.nodes[at].encrypt([{ command, requestId: null }]);
    if (typeof envelopes === 'string') throw new Error(envelopes);
    this.apply([envelopes[0].command]);
  }

  settle(): void {
    for (let step = 0; step < 20; step += 1) {
      const before = this.catalogue.reader.revision;
      for (const [at, node] of this.nodes.entries()) this.apply(node.nextCommands(at === 0));
      if (this.catalogue.reader.revision === before) return;
    }
    assert.fail('the nodes keep writing');
  }

  get storedKeyId(): string | null {
    return encryptionKeyIdOf(this.catalogue.reader.get('secret', DB)?.value ?? '');
  }

  get generatedId() {
    return new KeyRing([generatedKeyOf(this.catalogue.reader) ?? assert.fail('no key was generated')]).ids[0];
  }

  read(at = 0): string {
    return this.nodes[at].decryptRecord('secret', this.catalogue.reader.get('secret', DB) ?? assert.fail()).value;
  }
}

test('encryption: the golden ciphertext opens, but not in another record', () => {
  const cluster = new Cluster([[OLD]]);
  cluster.apply([putSecret(GOLDEN), putSecret(GOLDEN, 'copy')]);
  assert.equal(cluster.read(), 'planted');
  assert.match(cluster.nodes[0].status().fault ?? '', /are damaged \(1\)/);
  assert.throws(() => cluster.propose(putSecret(GOLDEN, 'other')), /reserved form/);
});

test('encryption: equal values give different ciphertexts, and every altered or shortened one is refused', () => {
  const ring = new KeyRing([OLD]);
  const text = ring.encrypt(OLD_ID, 'planted', '');
  assert.notEqual(ring.encrypt(OLD_ID, 'planted', ''), text);
  for (let at = 0; at < encryptedBodyOf(text).length; at += 1) {
    const body = encryptedBodyOf(text);
    body[at] ^= 1;
    for (const damaged of [body, body.subarray(0, at)]) assert.equal(ring.decrypt(encryptedText(OLD_ID, damaged), ''), null);
  }
});

test('encryption: a new cluster encrypts its first secret, with the length limit of plain text', () => {
  const cluster = new Cluster([[OLD], [OLD]]);
  const longest = '€'.repeat(SECRET_LENGTH_MAX);
  cluster.propose(putSecret(longest));
  assert.deepEqual([cluster.storedKeyId, cluster.read(1)], [OLD_ID, longest]);
  assert.throws(() => cluster.propose(putSecret(`${longest}x`)), /too long/);
});

test('encryption: it waits for a shared key, and says so', () => {
  for (const [cluster, reason] of [
    [new Cluster([[OLD], []]), /no encryption.key in common/],
    [new Cluster([[OLD], [NEW]]), /no encryption.key in common/],
  ] as const) {
    cluster.settle();
    cluster.propose(putSecret('planted'));
    cluster.settle();
    assert.deepEqual([cluster.storedKeyId, cluster.read(1)], [null, 'planted']);
    assert.match(cluster.nodes[0].status().fault ?? '', reason);
  }
});

test('encryption: keys are introduced and rotated node by node, and every node can read at each step', () => {
  const cluster = new Cluster([[], [], []]);
  cluster.apply([...Array.from({ length: 600 }, (_, at) => putSecret('other', `s${at}`)), putSecret('planted')]);
  assert.deepEqual(cluster.nodes[0].nextCommands(true), []);
  const used: (string | null)[] = [];
  for (const keys of [[OLD], [NEW, OLD], [NEW]])
    for (const node of cluster.nodes) {
      node.setKeys(keys);
      cluster.settle();
      used.push(cluster.storedKeyId);
      for (const at of cluster.nodes.keys()) assert.equal(cluster.read(at), 'planted');
    }
  assert.deepEqual(used, [null, null, OLD_ID, OLD_ID, OLD_ID, NEW_ID, NEW_ID, NEW_ID, NEW_ID]);
  assert.deepEqual(cluster.nodes[2].status().keys, [{ id: NEW_ID, secrets: 601, missingOn: [] }]);
});

test('encryption: re-encryption does not overwrite a concurrent change', () => {
  const cluster = new Cluster([[OLD]]);
  cluster.settle();
  cluster.apply([putSecret('before')]);
  const step = cluster.nodes[0].nextCommands(true);
  cluster.propose(putSecret('after'));
  cluster.apply(step, false);
  assert.equal(cluster.read(), 'after');
});

test('encryption: a node that lost its key names it, stores no plain text, and keeps the ciphertext', () => {
  const cluster = new Cluster([[OLD], [OLD]]);
  const password = 'p'.repeat(750);
  const user = { ...DB, passwordHash: '', isSuperuser: false, comment: '', scram: [secretKeyText(password)] };
  const userOn = (at: number) => cluster.nodes[at].decryptRecord('user', cluster.catalogue.reader.get('user', DB) ?? assert.fail());
  cluster.propose({ kind: 'put-user', value: user, expected: 0 });
  cluster.nodes[1].setKeys([]);
  cluster.settle();
  assert.match(cluster.nodes[1].status().fault ?? '', new RegExp(OLD_ID));
  assert.equal(secretKeyIn(userOn(1).scram), null);
  assert.throws(() => cluster.propose(putSecret('planted'), 1), new RegExp(OLD_ID));
  cluster.propose({ kind: 'put-user', value: { ...userOn(1), comment: 'changed' }, expected: null }, 1);
  assert.deepEqual(secretKeyIn(userOn(0).scram), Buffer.from(password));
  cluster.propose(putSecret('planted'));
  assert.deepEqual(cluster.nodes[0].status().keys, [{ id: OLD_ID, secrets: 2, missingOn: ['n2'] }]);
});

test('encryption: keys come from the environment, and a short one is refused without being shown', () => {
  const examine = (key: string) =>
    examineSettings({ configPath: null, assignments: [], environment: { ROBUST_MQ_SERVER_ENCRYPTION_KEY: key } });
  for (const key of [`${NEW}, ${OLD}\n`, '1'.repeat(64)]) assert.deepEqual(examine(key).problems, []);
  for (const key of ['planted', `${OLD},planted`, `planted${OLD},`]) {
    const problems = JSON.stringify(examine(key).problems);
    assert.match(problems, /32 to 256/);
    assert.doesNotMatch(problems, /planted/);
  }
});

test('encryption: the secret key of an old password is encrypted too', () => {
  const cluster = new Cluster([[OLD]]);
  const oldPassword = { passwordHash: '', scram: [secretKeyText('former')], untilMs: 1 };
  cluster.propose({
    kind: 'put-user',
    value: { ...DB, passwordHash: '', isSuperuser: false, comment: '', scram: [], oldPassword },
    expected: 0,
  });
  const stored = cluster.catalogue.reader.get('user', DB) ?? assert.fail();
  assert.equal(secretKeyIn(stored.oldPassword?.scram ?? assert.fail()), null);
  assert.deepEqual(cluster.nodes[0].decryptRecord('user', stored).oldPassword, oldPassword);
  assert.deepEqual(cluster.nodes[0].status().keys, [{ id: OLD_ID, secrets: 1, missingOn: [] }]);
});

test('encryption: a single node whose key is replaced moves its secrets to the new key, and warns until then', () => {
  const cluster = new Cluster([[OLD]]);
  cluster.propose(putSecret('planted'));
  cluster.settle();
  cluster.nodes[0].setKeys([NEW], [OLD]);
  assert.equal(cluster.read(), 'planted');
  assert.match(cluster.nodes[0].status().fault ?? '', new RegExp(`${OLD_ID}.*do not restart`));
  cluster.settle();
  assert.deepEqual(cluster.nodes[0].status(), {
    keyId: NEW_ID,
    plainSecrets: 0,
    keys: [{ id: NEW_ID, secrets: 1, missingOn: [] }],
    fault: null,
  });
});

test('encryption: a node whose only key is removed encrypts nothing more with it, and moves the secrets to a generated key', () => {
  const cluster = new Cluster([[OLD]]);
  cluster.propose(putSecret('planted'));
  cluster.settle();
  assert.equal(generatedKeyOf(cluster.catalogue.reader), null);
  cluster.nodes[0].setKeys([], [OLD]);
  assert.deepEqual(cluster.nodes[0].status().keys, [{ id: OLD_ID, secrets: 1, missingOn: ['n1'] }]);
  assert.throws(() => cluster.propose(putSecret('other')), new RegExp(`without the key ${OLD_ID}`));
  cluster.settle();
  assert.deepEqual([cluster.storedKeyId, cluster.read(), cluster.nodes[0].status().fault], [cluster.generatedId, 'planted', null]);
});

test('encryption: a key is replaced node by node, and a follower moves the secrets if the leader has restarted without the old key', () => {
  const cluster = new Cluster([[OLD], [OLD], [OLD]]);
  cluster.propose(putSecret('planted'));
  cluster.settle();
  for (const at of [1, 2]) {
    cluster.nodes[at].setKeys([NEW], [OLD]);
    cluster.settle();
    cluster.propose(putSecret(`from ${at}`), at);
    for (const reader of cluster.nodes.keys()) assert.equal(cluster.read(reader), `from ${at}`);
    assert.match(cluster.nodes[at].status().fault ?? '', /only in memory/);
  }
  assert.deepEqual(cluster.nodes[0].status().keys[0], { id: OLD_ID, secrets: 1, missingOn: ['n2', 'n3'] });
  cluster.nodes[2].setKeys([NEW]);
  cluster.nodes[0].setKeys([NEW]);
  cluster.settle();
  assert.equal(cluster.storedKeyId, NEW_ID);
  for (const [at, node] of cluster.nodes.entries()) assert.deepEqual([cluster.read(at), node.status().fault], ['from 2', null]);
});

test('encryption: a former key that is in use outlasts any number of later keys, and unused ones are limited', () => {
  const status = { keyId: null, plainSecrets: 0, keys: [{ id: OLD_ID, secrets: 1, missingOn: [] }], fault: null };
  const unused = Array.from({ length: 20 }, (_, at) => `unused key ${at}`);
  assert.deepEqual(formerKeysAfter([NEW, ...unused, OLD], [NEW], status), [...unused.slice(0, 8), OLD]);
});

test('generated key: of several proposals one wins, and all nodes encrypt the older secrets with it', () => {
  const cluster = new Cluster([[], [], []], '0.12.0');
  cluster.apply([putSecret('planted')]);
  const [first, second] = cluster.nodes.map((node) => node.nextCommands(false));
  cluster.apply(second);
  cluster.apply(first, false);
  cluster.settle();
  const id = cluster.generatedId;
  for (const [at, node] of cluster.nodes.entries()) {
    assert.equal(cluster.read(at), 'planted');
    assert.deepEqual(node.status(), { keyId: id, plainSecrets: 0, keys: [{ id, secrets: 1, missingOn: [] }], fault: null });
  }
});

test('generated key: it is due before the first secret, unless the settings have a key or older nodes remain', () => {
  const secrets = [{ command: putSecret('planted'), requestId: null }];
  const cluster = new Cluster([[], []], '0.12.0');
  assert.equal(cluster.nodes[0].keyCommandFor([]), null);
  cluster.apply([cluster.nodes[0].keyCommandFor(secrets) ?? assert.fail('no key is due')]);
  for (const { nodes } of [cluster, new Cluster([['k'.repeat(32)]], '0.12.0'), new Cluster([[], []], '0.11.0')])
    assert.equal(nodes[0].keyCommandFor(secrets), null);
});

test('generated key: a cluster with older nodes has none, because they could not read it and would copy it into backups', () => {
  const cluster = new Cluster([[], []], '0.11.0');
  cluster.settle();
  cluster.propose(putSecret('planted'));
  assert.deepEqual([generatedKeyOf(cluster.catalogue.reader), cluster.storedKeyId, cluster.nodes[0].status().fault], [null, null, null]);
});

test('generated key: neither the snapshot for backups nor gRPC has it', async () => {
  const cluster = new Cluster([[]]);
  cluster.settle();
  const { catalogue } = cluster;
  const key = generatedKeyOf(catalogue.reader) ?? assert.fail();
  assert.ok(Buffer.concat([...catalogue.capture()]).includes(key));
  assert.ok(!Buffer.concat((await snapshotOf(catalogue)).chunks).includes(key));
  const shown = JSON.stringify(catalogue.recordsOf('setting').map((record) => recordToWire('setting', record)));
  assert.deepEqual([shown.includes('encryption-key'), shown.includes(key)], [true, false]);
});

test('generated key: nodes with different keys in their settings use it, and say so', () => {
  const cluster = new Cluster([[OLD], [NEW]], '0.12.0');
  cluster.apply([putSecret('planted')]);
  cluster.settle();
  assert.deepEqual([cluster.storedKeyId, cluster.read(0), cluster.read(1)], [cluster.generatedId, 'planted', 'planted']);
  assert.match(cluster.nodes[1].status().fault ?? '', /no encryption.key in common/);
});

test('generated key: a key of the settings replaces it only once all nodes have that key', () => {
  const cluster = new Cluster([[], []], '0.12.0');
  cluster.settle();
  cluster.nodes[0].setKeys([NEW]);
  cluster.propose(putSecret('planted'));
  cluster.settle();
  assert.deepEqual([cluster.storedKeyId, cluster.read(1)], [cluster.generatedId, 'planted']);
  cluster.nodes[1].setKeys([NEW]);
  cluster.settle();
  assert.deepEqual(cluster.nodes[1].status().keys, [{ id: NEW_ID, secrets: 1, missingOn: [] }]);
});

test('generated key: a node that loses the key of its settings does not move the secrets to a key on the disks', () => {
  const cluster = new Cluster([[OLD], [OLD]], '0.12.0');
  cluster.propose(putSecret('planted'));
  cluster.settle();
  cluster.nodes[0].setKeys([], [OLD]);
  cluster.settle();
  assert.deepEqual([generatedKeyOf(cluster.catalogue.reader), cluster.storedKeyId], [null, OLD_ID]);
});

test('generated key: the key in the file of one node becomes that of all nodes', () => {
  const cluster = new Cluster([[OLD], []], '0.12.0');
  cluster.apply([putSecret(GOLDEN)]);
  cluster.nodes[0].setFileKeys([OLD]);
  cluster.settle();
  assert.deepEqual([cluster.generatedId, cluster.read(1)], [OLD_ID, 'planted']);
  for (const node of cluster.nodes) assert.equal(node.status().fault, null);
});

test('generated key: without the key of restored secrets new ones are accepted, and a follower that gets the key moves the old ones', () => {
  const cluster = new Cluster([[], []], '0.12.0');
  cluster.apply([putSecret(GOLDEN)]);
  cluster.settle();
  cluster.propose(putSecret('new', 'other'));
  assert.match(cluster.nodes[0].status().fault ?? '', new RegExp(`secrets \\(1\\) need the key ${OLD_ID}`));
  cluster.nodes[1].setFileKeys([OLD]);
  cluster.settle();
  assert.deepEqual(
    [cluster.read(0), cluster.nodes[0].status().keys],
    ['planted', [{ id: cluster.generatedId, secrets: 2, missingOn: [] }]],
  );
});
