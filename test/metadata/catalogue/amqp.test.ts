import assert from 'node:assert/strict';
import { test } from 'node:test';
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
