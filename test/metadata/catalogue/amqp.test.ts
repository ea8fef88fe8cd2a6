import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Command } from '../../../src/metadata/catalogue/commands.js';
import { faultOfCommandLevel, faultOfVersion } from '../../../src/metadata/feature-level.js';
import { reachesOtherTenants } from '../../../src/metadata/ports.js';
import { Machine, SAMPLES } from './samples.js';

const { value: USER } = SAMPLES['put-user'];
const { value: PERMISSION } = SAMPLES['put-permission'];

/** A user of the default tenant with tags, and a permission in the vhost `acme`. */
function machineWithPermission(): Machine {
  const machine = new Machine();
  for (const kind of ['put-tenant', 'put-user', 'put-vhost', 'put-amqp-user', 'put-permission'] as const) machine.accept(SAMPLES[kind]);
  return machine;
}

function countsOf({ catalogue: { reader } }: Machine): readonly number[] {
  return [reader.count('vhost'), reader.count('amqp-user'), reader.count('permission')];
}

test('amqp records: tags and permissions are deleted with their user, and with no other', () => {
  const machine = machineWithPermission();
  const longer = `${USER.name}2`;
  machine.accept({ kind: 'put-user', value: { ...USER, name: longer }, expected: 0 });
  machine.accept({ kind: 'put-permission', value: { ...PERMISSION, user: longer }, expected: 0 });
  machine.accept({ ...SAMPLES['delete-user'], expected: null });
  machine.accept(SAMPLES['put-user']);
  assert.deepEqual(countsOf(machine), [1, 0, 1]);
  assert.deepEqual(
    [USER.name, longer].map((name) => reachesOtherTenants(machine.catalogue.reader, USER.tenant, name)),
    [false, true],
  );
});

for (const kind of ['delete-tenant', 'clear-tenant'] as const)
  test(`amqp records: ${kind} takes the settings of the vhost, and the permissions that others have in it`, () => {
    const machine = machineWithPermission();
    machine.accept({ kind, key: { name: PERMISSION.vhostTenant }, expected: null });
    assert.deepEqual(countsOf(machine), [0, 1, 0]);
  });

test('amqp records: a permission needs its user and its vhost', () => {
  const machine = machineWithPermission();
  const topic = PERMISSION.topics[0];
  const codes = [{ user: 'none' }, { vhostTenant: 'none' }, { user: '' }, { topics: [topic, topic] }, { read: 'a'.repeat(5000) }].map(
    (fields) => machine.refuse({ kind: 'put-permission', value: { ...PERMISSION, ...fields }, expected: null }).code,
  );
  assert.deepEqual(codes, ['not-found', 'not-found', 'invalid', 'invalid', 'limit']);
});

test('amqp records: none is proposed while a node is older, and no older node joins once there is one', () => {
  const machine = new Machine();
  const { reader } = machine.catalogue;
  const rule: Command = { kind: 'put-acl-rule', value: { ...SAMPLES['put-acl-rule'].value, actions: ['read-queue'] }, expected: null };
  const gated = [rule, SAMPLES['put-vhost'], SAMPLES['put-amqp-user'], SAMPLES['put-permission'], SAMPLES['delete-permission']];
  machine.accept(SAMPLES['initialise-cluster']);
  for (const [name, version] of [
    ['new', '0.6.0'],
    ['old', '0.5.0'],
  ]) {
    assert.equal(faultOfCommandLevel(reader, rule), null);
    machine.accept({ ...SAMPLES['register-node'], id: 0, uuid: name, name, address: `${name}:1`, version });
  }
  for (const command of gated) assert.match(faultOfCommandLevel(reader, command) ?? '', /upgrade these nodes first: old$/, command.kind);
  assert.equal(faultOfCommandLevel(reader, SAMPLES['put-acl-rule']), null);
  assert.equal(faultOfVersion(reader, '0.5.0'), null);
  assert.match(faultOfVersion(machineWithPermission().catalogue.reader, '0.5.0') ?? '', /feature level 3/);
});
