import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RulesBook } from '../../../src/auth/acl/rules-book.js';
import type { Rights } from '../../../src/auth/ports.js';
import { SeededRandom } from '../../../src/base/random.js';
import { secretKeyText } from '../../../src/base/secret-keys.js';
import type { Command } from '../../../src/metadata/catalogue/commands.js';
import { encodeDelta } from '../../../src/metadata/catalogue/delta-codec.js';
import { RESOURCE_KINDS } from '../../../src/metadata/catalogue/record-forms.js';
import type { AclRuleValue, UserValue } from '../../../src/metadata/catalogue/resources.js';
import { CatalogueView } from '../../../src/metadata/catalogue/view.js';
import { ThreadCatalogue } from '../../../src/runtime/core/threads/thread-catalogue.js';
import { AccessBooks } from '../../../src/runtime/serving/shard/access-books.js';
import { identityOf } from '../../auth/sources/real-server.js';
import { Machine, seedOf } from './samples.js';

const tenant = 'default';

function putUser(name: string, fields: Partial<UserValue> = {}): Command {
  return {
    kind: 'put-user',
    value: { tenant, name, passwordHash: '', isSuperuser: false, comment: '', scram: [], ...fields },
    expected: null,
  };
}

/** The chunks as another thread gets them. */
function shared({ catalogue }: Machine): Uint8Array[] {
  return structuredClone(catalogue.encodeShared(RESOURCE_KINDS, (_, record) => record));
}

function nextDelta({ deltas }: Machine): Uint8Array {
  return encodeDelta(deltas.shift() ?? assert.fail('no delta'), null);
}

test('access tables: a view gets no copy of the users, and sees a change only with its delta', () => {
  const machine = new Machine();
  machine.applyBatch(Array.from({ length: 2000 }, (_, at) => ({ command: putUser(`u${at}`), requestId: null })));
  const chunks = shared(machine);
  assert.ok(Buffer.concat(chunks).length < 200);
  const view = new CatalogueView();
  view.load(chunks);
  machine.deltas.length = 0;
  machine.accept(putUser('u1', { comment: 'changed' }));
  machine.accept({ kind: 'delete-user', key: { tenant, name: 'u1' }, expected: null });
  const seen = (): unknown[] => [view.reader.get('user', { tenant, name: 'u1' })?.comment, view.reader.countIn('user', tenant)];
  assert.deepEqual(seen(), ['', 2000]);
  view.apply(nextDelta(machine));
  assert.deepEqual(seen(), ['changed', 2000]);
  view.apply(nextDelta(machine));
  assert.deepEqual(seen(), [undefined, 1999]);
});

test('access tables: a view has secret keys as they were converted for it, until the user changes', () => {
  const machine = new Machine();
  machine.accept(putUser('signer', { scram: [secretKeyText('stored')] }));
  const view = new CatalogueView();
  const scram = [secretKeyText('decrypted')];
  view.load(machine.catalogue.encodeShared(['user'], (_, record) => ({ ...record, scram })));
  assert.deepEqual(view.reader.list('user', { limit: 1 })[0].scram, scram);
  machine.deltas.length = 0;
  machine.accept(putUser('signer'));
  view.apply(nextDelta(machine));
  assert.deepEqual(view.reader.get('user', { tenant, name: 'signer' })?.scram, []);
});

test('access tables: memory stays bounded under churn, and compaction loses no change that is made meanwhile', () => {
  const random = new SeededRandom(seedOf());
  const machine = new Machine();
  const view = new CatalogueView();
  let releases = 0;
  view.onMemoryReleased = () => {
    releases += 1;
  };
  view.load(shared(machine));
  const model = new Map<string, string>();
  for (let batch = 0; batch < 600; batch += 1) {
    const commands = Array.from({ length: 100 }, (): Command => {
      const name = `u${random.below(500)}`;
      if (random.below(10) === 0 && model.delete(name)) return { kind: 'delete-user', key: { tenant, name }, expected: null };
      model.set(name, String(batch).padEnd(1000));
      return putUser(name, { comment: String(batch).padEnd(1000) });
    });
    machine.applyBatch(commands.map((command) => ({ command, requestId: null })));
    machine.log.length = 0;
    assert.equal(view.apply(nextDelta(machine)), 'applied');
    if (!machine.catalogue.compactSome(50)) continue;
    view.load(shared(machine));
    assert.deepEqual(new Map(view.reader.list('user', { limit: 1000 }).map(({ name, comment }) => [name, comment])), model);
    assert.equal(view.reader.count('user'), model.size);
  }
  view.load(shared(machine));
  assert.equal(releases, 3);
  assert.ok(shared(machine)[0].buffer.byteLength <= 32 * 2 ** 20);
});

test('access tables: rules that a shard looks up decide as if it had all of them, also in a preview', () => {
  const random = new SeededRandom(seedOf());
  const pick = <T>(...values: readonly T[]): T => values[random.below(values.length)];
  const machine = new Machine();
  const catalogue = new ThreadCatalogue();
  catalogue.load(shared(machine));
  const books = new AccessBooks(catalogue);
  const copied = new RulesBook();
  const decisions = (rights: Rights): unknown[] => [
    ...['a', 'b', 'c'].map((topic) => rights.decide('publish', topic, 0, false)),
    rights.rulingOn('use-group', 'a'),
  ];
  for (let step = 0; step < 500; step += 1) {
    const name = pick('r1', 'r2', 'r3', 'r4');
    const kind = pick('user', 'user', 'client', 'any');
    const value: AclRuleValue = {
      tenant,
      name,
      order: random.below(3),
      permission: pick('allow', 'deny'),
      principal: { kind, value: kind === 'any' ? '' : pick('ann', 'an', '$anonymous') },
      actions: [pick('publish', 'publish', 'use-group')],
      filter: pick('a', 'b'),
      qos: [],
      retain: 'any',
    };
    const isDeleted = random.below(2) === 0;
    const changes = { deleted: isDeleted ? [name] : [], written: isDeleted ? [] : [[name, value] as const] };
    const identity = { ...identityOf(pick('ann', 'an', '')), clientId: pick('ann', 'an') };
    const previewed = decisions(books.rules.preview(tenant, changes)(identity));
    assert.deepEqual(previewed, decisions(copied.preview(tenant, changes)(identity)));
    const command: Command = isDeleted
      ? { kind: 'delete-acl-rule', key: value, expected: null }
      : { kind: 'put-acl-rule', value, expected: null };
    if (!machine.run(command).isOk) continue;
    if (isDeleted) copied.delete(tenant, name);
    else copied.put(tenant, name, value);
    const { version } = books.rules;
    catalogue.apply(nextDelta(machine));
    books.commit();
    assert.equal(books.rules.version, version + 1);
    assert.deepEqual(decisions(books.rules.compile(identity)), decisions(copied.compile(identity)));
  }
});

test('access tables: an old password is stored', () => {
  const oldPassword = { passwordHash: 'old', scram: ['keys'], untilMs: 5 };
  const command = putUser('ann', { oldPassword });
  const alone = new Machine();
  alone.accept(command);
  const restored = new Machine();
  restored.catalogue.restore(alone.snapshot());
  assert.deepEqual(restored.catalogue.reader.get('user', { tenant, name: 'ann' })?.oldPassword, oldPassword);
});
