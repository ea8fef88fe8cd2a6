import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isClosingRule } from '../../../src/base/access-actions.js';
import { SystemClock } from '../../../src/base/clock.js';
import type { Command } from '../../../src/metadata/catalogue/commands.js';
import { ANY, LITERAL, ruleOf } from '../../../src/protocols/kafka/answers/acl-bindings.js';
import { deleteAclsRoute } from '../../../src/protocols/kafka/answers/acls.js';
import { DELETE_ACLS } from '../../../src/protocols/kafka/messages/access.js';
import type { KafkaCatalogue } from '../../../src/protocols/kafka/ports.js';
import type { ResponseOf } from '../../../src/protocols/kafka/wire/api.js';
import { KafkaReader } from '../../../src/protocols/kafka/wire/kafka-reader.js';
import { KafkaWriter } from '../../../src/protocols/kafka/wire/kafka-writer.js';
import { structureCodec } from '../../../src/protocols/kafka/wire/structure.js';
import { StubAccess } from '../../metadata/grpc/stub-access.js';

type Deleted = ResponseOf<typeof DELETE_ACLS>;

const DEVICES = 1500;
const [TOPIC, WRITE, DENY, ALLOW] = [2, 4, 2, 3];
const EVERYTHING = {
  resourceTypeFilter: ANY,
  resourceNameFilter: null,
  patternTypeFilter: ANY,
  principalFilter: null,
  hostFilter: null,
  operation: ANY,
  permissionType: ANY,
};

/** Each device has its own topic, with an ACL that allows and one that denies. */
function withFleet(): StubAccess {
  const access = new StubAccess();
  const commands: Command[] = [];
  for (let at = 0; at < DEVICES; at += 1)
    for (const permissionType of [ALLOW, DENY]) {
      const resource = { resourceType: TOPIC, resourceName: `topic-${at}`, patternType: LITERAL };
      const value = ruleOf('default', { ...resource, principal: `User:device-${at}`, host: '*', operation: WRITE, permissionType });
      assert.ok(typeof value !== 'string');
      commands.push({ kind: 'put-acl-rule', value, expected: null });
    }
  access.run(...commands);
  return access;
}

/** @param apply makes one change of the catalogue, and returns its fault. @returns the error message of each ACL in the response. */
async function deleteAll({ reader }: StubAccess, apply: (commands: readonly Command[]) => string | null): Promise<(string | null)[]> {
  const change: KafkaCatalogue['change'] = (commands, _by, done) => done(new Array(commands.length).fill(apply(commands)));
  const kafka = { catalogue: { reader, change }, broker: { clock: new SystemClock(), later: setImmediate } };
  const client = { identity: { isSuperuser: true }, tenantName: 'default' };
  const draft = await new Promise((answer) =>
    deleteAclsRoute.serve({ filters: [EVERYTHING] }, { kafka, client, version: 3, answer } as never),
  );
  const codec = structureCodec(DELETE_ACLS.definition.response, 3, true);
  const writer = new KafkaWriter();
  codec.write(writer, draft as never);
  const { filterResults } = codec.read(new KafkaReader(writer.bytes, 0, writer.position)) as Deleted;
  return filterResults[0].matchingAcls.map(({ errorMessage }) => errorMessage ?? null);
}

function countsOf({ reader }: StubAccess): { readonly allow: number; readonly deny: number; readonly closing: number } {
  const counts = { allow: 0, deny: 0, closing: 0 };
  for (const rule of reader.list('acl-rule', { limit: 3 * DEVICES })) counts[isClosingRule(rule) ? 'closing' : rule.permission] += 1;
  return counts;
}

test('kafka acls: thousands of ACLs are deleted in bounded changes, none of which opens a topic', async () => {
  const access = withFleet();
  const messages = await deleteAll(access, (commands) => {
    assert.ok(commands.length <= 1000, `${commands.length} commands in one change`);
    assert.ok(access.run(...commands).every(({ isOk }) => isOk));
    const { allow, deny, closing } = countsOf(access);
    assert.ok(deny === DEVICES || allow === 0, 'no denial goes while a rule allows');
    assert.ok(closing >= DEVICES - allow, 'a topic is closed before its rule goes');
    return null;
  });
  assert.deepEqual(messages, new Array(2 * DEVICES).fill(null));
  assert.deepEqual(countsOf(access), { allow: 0, deny: 0, closing: DEVICES });
});

test('kafka acls: a deletion stops at a change that fails, and reports each ACL that has stayed', async () => {
  // The third change writes the closing rules of the second step, and the fourth deletes its rules.
  for (const failing of [3, 4]) {
    const access = withFleet();
    let changes = 0;
    const messages = await deleteAll(access, (commands) => {
      changes += 1;
      if (changes === failing) return 'no leader';
      access.run(...commands);
      return null;
    });
    const { allow, deny } = countsOf(access);
    assert.deepEqual([changes, allow, deny], [failing, DEVICES - 1000, DEVICES]);
    assert.equal(messages.filter((message) => message === 'no leader').length, allow + deny);
  }
});
