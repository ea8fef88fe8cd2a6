import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BrokerLeases } from '../../src/metadata/broker-leases.js';
import type { NodeRole } from '../../src/metadata/catalogue/resources.js';
import { putKeyIds, putStopped, putZone } from '../../src/metadata/cluster-records.js';
import { faultOfLeaving, nextMembershipStep } from '../../src/metadata/membership.js';
import type { CatalogueReader } from '../../src/metadata/ports.js';
import type { ConfigurationState } from '../../src/raft/messages.js';
import type { RaftStatus } from '../../src/raft/status.js';
import { Machine, SAMPLES } from './catalogue/samples.js';

/** A catalogue whose leader is node 1, and whose steps take effect at once. */
class Members {
  readonly machine = new Machine();
  readonly reader = this.machine.catalogue.reader;
  readonly down = new Set<number>();
  readonly isReachable = (id: number): boolean => !this.down.has(id);
  configuration: ConfigurationState = { voters: [1], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };

  /** @param zones one letter for each node with the role meta, in the order in which they join. */
  constructor(zones: string) {
    for (const [at, zone] of [...zones].entries()) {
      this.machine.accept(putZone(this.register(`meta-${at}`, 'meta'), zone));
      this.settle();
    }
  }

  register(uuid: string, ...roles: NodeRole[]): number {
    return this.machine.accept({ ...SAMPLES['register-node'], id: 0, uuid, roles }).id;
  }

  setState(id: number, state: 'active' | 'leaving'): void {
    this.machine.accept({ ...(this.reader.get('node', { id }) ?? assert.fail()), kind: 'change-node', state, expected: null });
  }

  settle(expired: readonly number[] = []): void {
    for (let steps = 0; steps < 20; steps += 1) {
      const { configuration, isReachable } = this;
      const ids = [...configuration.voters, ...configuration.learners];
      const members = ids.map((node) => ({ node, match: 1, isRecentlyActive: isReachable(node) }));
      const status = { id: 1, commit: 1, configuration, members } as unknown as RaftStatus;
      const step = nextMembershipStep(this.reader, status, { votersMax: 7, expired, isReachable });
      if (step.kind === 'none') return;
      if (step.kind === 'activate') this.setState(step.node.id, 'active');
      if (step.kind === 'forget') this.machine.accept({ kind: 'remove-node', id: step.node.id, expected: null });
      if (step.kind === 'retire') {
        assert.ok(!ids.includes(step.node.id), 'an id is freed only after it has left Raft');
        this.machine.accept({ kind: 'retire-node', id: step.node.id, uuid: step.node.uuid });
      }
      if (step.kind !== 'change') continue;
      const [voters, learners] = [configuration.voters, configuration.learners].map((list) => list.filter((id) => id !== step.node));
      if (step.type !== 'remove') (step.type === 'add-voter' ? voters : learners).push(step.node);
      this.configuration = { ...configuration, voters, learners };
    }
    assert.fail('the steps do not end');
  }
}

test('membership: a learner becomes a voter only after it has answered, however short the log is', () => {
  const nodes = [1, 2].map((id) => ({ id, state: id === 1 ? 'active' : 'joining', roles: ['meta'] }));
  const catalogue = { list: () => nodes, get: () => null } as unknown as CatalogueReader;
  const stepAt = (match: number) => {
    const configuration = { voters: [1], learners: [2], votersOutgoing: [] };
    const status = { id: 1, commit: 3, configuration, members: [{ node: 2, match, isRecentlyActive: true }] };
    return nextMembershipStep(catalogue, status as unknown as RaftStatus, { votersMax: 5, expired: [], isReachable: () => true });
  };
  assert.deepEqual(stepAt(0), { kind: 'none' });
  assert.deepEqual(stepAt(3), { kind: 'change', type: 'add-voter', node: 2 });
});

for (const [zones, expected] of [
  ['aaaaaaaaa', 'aaaaaaa'],
  ['aaaabbbbcccc', 'aaabbcc'],
  ['aaaaaaabbbb', 'aaaabbb'],
  ['aaabc', 'abc'],
  ['abcab', 'aabbc'],
  ['abcdefghi', 'abcdefg'],
])
  test(`membership: nodes that join in the zones ${zones} end with voters in ${expected}`, () => {
    const voterZones = new Members(zones).configuration.voters.map((id) => zones[id - 1]);
    assert.equal(voterZones.sort().join(''), expected);
  });

test('membership: a voter that the running majority needs is not removed until the unreachable one has gone', () => {
  const members = new Members('aaa');
  members.down.add(3);
  assert.match(faultOfLeaving(2, members.configuration, members.isReachable) ?? '', /no running majority .* voters: 3$/);
  assert.equal(faultOfLeaving(3, members.configuration, members.isReachable), null);
  members.setState(2, 'leaving');
  members.settle();
  assert.deepEqual(members.configuration.voters, [1, 2, 3]);
  members.setState(3, 'leaving');
  members.settle();
  assert.deepEqual(members.configuration.voters, [1]);
});

test('leases: only an absent broker without state expires, and a new leader grants a whole lease', () => {
  const members = new Members('aa');
  const [broker, journal] = [members.register('b', 'broker'), members.register('j', 'broker', 'journal')];
  const leases = new BrokerLeases(1000, members.isReachable);
  const after = (ms: number): number[] => leases.advance(members.reader, [1, 2], ms);
  assert.deepEqual(after(5000), []);
  members.down.add(2).add(broker).add(journal);
  assert.deepEqual(after(999), []);
  leases.reset();
  assert.deepEqual([after(999), after(1)], [[], [broker]]);
  members.down.clear();
  assert.deepEqual(after(1), [broker], 'an ended lease is not renewed');
  members.settle([broker]);
  assert.equal(members.register('b', 'broker'), broker);
  assert.deepEqual(after(1), []);
  assert.equal(members.machine.refuse({ kind: 'retire-node', id: journal, uuid: 'j' }).code, 'invalid');
  assert.equal(members.machine.refuse({ kind: 'retire-node', id: broker, uuid: 'earlier' }).code, 'not-found');
});

test('leases: more starts than there can be node records use two ids and leave no settings', () => {
  const members = new Members('a');
  const { machine, reader } = members;
  const leases = new BrokerLeases(1000, () => true);
  let running = members.register('first', 'broker');
  const settings = reader.count('setting');
  for (let start = 0; start < 10_001; start += 1) {
    const next = members.register(`broker-${start}`, 'broker');
    machine.accept(putKeyIds(running, ['key']));
    machine.accept(putStopped(running));
    members.settle(leases.advance(reader, [1], 0));
    running = next;
  }
  assert.deepEqual([reader.count('node'), reader.count('setting'), members.configuration.learners], [3, settings, [running]]);
  assert.equal(members.register('stateful', 'journal'), 4, 'a node with state never gets a used id');
});
