import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ALARM_LIST } from '../../../../src/admin/questions/alarms.js';
import { OVERVIEW } from '../../../../src/admin/questions/overview.js';
import { copyOf, type FakeClusterViews } from '../../fake-cluster-view.js';
import { type FakeMember, fakeMembers } from '../../fake-member.js';

const messagesOf = ({ watch }: FakeMember): string[] => watch.alarms.active.map(({ name, message }) => `${name}: ${message}`);

function loseThirdNode(views: FakeClusterViews): void {
  views.down.add(3);
  const copies = [copyOf(1), copyOf(2), copyOf(3, { state: 'unreachable', lagEntries: 12 })];
  for (const lane of views.reports.keys()) views.change(lane, { copies });
  views.change(2, { leader: 1, term: 2 });
}

test('cluster alarms: elections in one lane after another raise none, even without a hold time', async (context) => {
  const { views, members, pass } = await fakeMembers(context, 'alarms.hold=0s');
  for (const [lane, report] of [...views.reports].entries()) {
    views.reports[lane] = null;
    pass(6);
    views.reports[lane] = report;
  }
  pass(1);
  assert.deepEqual([members[0].watch.alarms.active, members[0].watch.alarms.past], [[], []]);
});

test('cluster alarms: a lane without a leader raises one after the hold time, which ends when it has one again', async (context) => {
  const { views, members, pass } = await fakeMembers(context);
  const report = views.reports[3];
  views.reports[3] = null;
  pass(10);
  assert.deepEqual(messagesOf(members[0]), []);
  pass(1);
  assert.deepEqual(messagesOf(members[0]), ['lane-no-leader: lane 3 has no leader that this node can reach']);
  views.reports[3] = report;
  pass(11);
  assert.deepEqual(messagesOf(members[0]), []);
  const past = await members[1].ask(ALARM_LIST, { isPast: true });
  assert.equal(past.items.length, 1, 'three nodes have seen the same incident');
});

test('cluster alarms: a lost node raises two, which end when it has left the cluster', async (context) => {
  const { views, members, pass } = await fakeMembers(context);
  loseThirdNode(views);
  pass(11);
  assert.deepEqual(messagesOf(members[0]), [
    'lane-under-replicated: lanes 0, 1, 2, 3 have too few copies in sync (unreachable: n3)',
    'node-unreachable: node n3 does not answer',
  ]);
  views.members = [1, 2];
  pass(11);
  assert.deepEqual(messagesOf(members[0]), []);
});

test('cluster alarms: a fault of a disk or a clock names the node, and ends with the fault', async (context) => {
  const { views, members, pass } = await fakeMembers(context);
  views.faults.set(1, 'clock-wrong').set(2, 'disk-full').set(3, 'disk-slow');
  pass(11);
  assert.deepEqual(messagesOf(members[0]), [
    'node-clock-wrong: node n1 has a clock that differs from that of most journal nodes',
    'node-disk-full: node n2 has a full disk',
    'node-disk-slow: node n3 has a slow disk',
  ]);
  views.faults.clear();
  pass(11);
  assert.deepEqual(messagesOf(members[0]), []);
});

test('cluster alarms: a copy that does not catch up raises one that says why', async (context) => {
  const { views, members, pass } = await fakeMembers(context);
  const copies = [copyOf(1), copyOf(2), copyOf(3)];
  views.change(0, { copies: [...copies, copyOf(2, { state: 'filling', isVoter: false, obstacle: 'too-slow' })] });
  views.change(2, { copies: [...copies, copyOf(3, { state: 'behind', isVoter: false, obstacle: 'no-room' })] });
  pass(11);
  assert.deepEqual(messagesOf(members[0]), [
    'copy-stalled: lanes 0, 2 have a copy that does not catch up (no room on n3; written faster than it is copied to n2)',
  ]);
  for (const lane of [0, 2]) views.change(lane, { copies });
  pass(11);
  assert.deepEqual(messagesOf(members[0]), []);
});

test('cluster alarms: the list has the alarms of all nodes, and those about the cluster once', async (context) => {
  const { views, members, pass } = await fakeMembers(context);
  loseThirdNode(views);
  pass(11);
  for (const { watch } of members) watch.onShardDown(0);
  const { items, silentNames } = await members[0].ask(ALARM_LIST);
  assert.deepEqual(
    items.map(({ name, node }) => `${name} ${node}`),
    ['lane-under-replicated n1', 'node-unreachable n1', 'shard-restarted n1', 'shard-restarted n2'],
  );
  assert.deepEqual(silentNames, ['node n3']);
  assert.equal((await members[1].ask(OVERVIEW)).alarms, 4);
});

test('cluster metrics: links, leads, lag, progress and leader changes', async (context) => {
  const { views, members, pass } = await fakeMembers(context);
  pass(1);
  loseThirdNode(views);
  views.change(1, { copies: [copyOf(1, { state: 'filling', copiedBytes: 1, totalBytes: 4 }), copyOf(2)] });
  views.reports[3] = null;
  pass(2);
  const valuesOf = (at: number, metric: string): string[] | undefined =>
    members[at].watch
      .clusterSamples()
      .find(({ name }) => name === `robustmq_${metric}`)
      ?.samples.map(([labels, value]) => [...Object.values(labels), value].join(' '));
  assert.deepEqual(valuesOf(0, 'cluster_node_linked'), ['n1 1', 'n2 1', 'n3 0']);
  const counts = ['lanes', 'lanes_led', 'lanes_without_leader', 'lanes_under_replicated', 'leader_changes_total'];
  assert.deepEqual(
    counts.flatMap((name) => valuesOf(0, `cluster_${name}`)),
    ['4', '2', '1', '3', '1'],
  );
  assert.deepEqual(valuesOf(0, 'lane_term'), ['0 1', '2 2']);
  assert.deepEqual(valuesOf(0, 'lane_copy_lag_entries')?.slice(0, 3), ['0 n1 0', '0 n2 0', '0 n3 12']);
  assert.deepEqual(valuesOf(1, 'lane_copy_fill_ratio'), ['1 n1 0.25', '1 n2 1']);
  assert.deepEqual(valuesOf(1, 'lane_copy_in_sync'), ['1 n1 0', '1 n2 1']);
  views.isFormed = false;
  assert.deepEqual(members[0].watch.clusterSamples(), []);
});
