import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BLOCK_STREAMS_FROM } from '../../../../src/base/stream-ids.js';
import { routingName } from '../../../../src/base/tenant-names.js';
import { StreamVersions } from '../../../../src/broker/topics/filters/stream-versions.js';
import { WildcardGroups } from '../../../../src/broker/topics/filters/wildcard-groups.js';
import type { StreamDefinition } from '../../../../src/broker/topics/streams/definition.js';
import { StreamResolver } from '../../../../src/broker/topics/streams/stream-resolver.js';
import { groupOf, type JournalShape } from '../../../../src/journal/placement.js';
import { SETTINGS } from '../../../journal/log/rig.js';

const GROUPS = Array.from({ length: 128 }, (_, group) => group);

function stream(id: number, name: string, filters: string[] = [], tenant = 'default'): StreamDefinition {
  return {
    id,
    tenant,
    name,
    filters,
    key: '{topic}',
    takesQos0: true,
    topicConfigs: [],
    partitions: 2,
    storage: 'lmdb',
    settings: SETTINGS,
    origin: 'command',
  };
}

/** Stream N is in the groups 10 N and 10 N + 1. */
function versionsOf(streams: readonly StreamDefinition[]): StreamVersions {
  const resolver = new StreamResolver({ groupOf: (id, partition) => 10 * id + partition }, streams);
  return new StreamVersions(resolver, 1, { onDisk: GROUPS, all: GROUPS });
}

test('a wildcard has the groups of the streams that can take its topics by filter, name or dotted name, within its tenant', () => {
  const versions = versionsOf([stream(1, 'mqtt'), stream(2, 'bound', ['site/+/power']), stream(3, 'a.b'), stream(4, 'mqtt', [], 'acme')]);
  assert.deepEqual(versions.groupsOf('device/7/#'), [10, 11]);
  for (const filter of ['site/#', 'bound/#']) assert.deepEqual(versions.groupsOf(filter), [10, 11, 20, 21]);
  for (const filter of ['a/+', 'a.b/#']) assert.deepEqual(versions.groupsOf(filter), [10, 11, 30, 31]);
  for (const filter of ['#', '+/b']) assert.deepEqual(versions.groupsOf(filter), [10, 11, 20, 21, 30, 31]);
  for (const filter of ['#', '$events/#']) assert.deepEqual(versions.groupsOf(routingName('acme', filter)), [40, 41]);
  assert.deepEqual(versions.groupsOf(routingName('unknown', '#')), GROUPS);
});

test('a wildcard gets new groups only from a new stream that can take its topics', () => {
  const streams = [stream(1, 'mqtt'), stream(2, 'orders'), stream(3, 'alarms', ['+/alarm'])];
  const versions = versionsOf(streams.slice(0, 1));
  for (const count of [2, 3]) {
    versions.resolver.update(streams.slice(0, count));
    versions.add(count);
    assert.equal(versions.hasNewGroups('device/#'), count === 3);
  }
  assert.deepEqual(versions.groupsOf('device/#'), [10, 11, 30, 31]);
});

/** The hash of one of these ids is so close to 2 ** 32 that it wraps around within the first `blocks` blocks. */
function idsFrom(first: number, blocks: number): number[] {
  let wrapping = first;
  while (Math.imul(wrapping, 0x9e37_79b1) >>> 0 < 2 ** 32 - blocks) wrapping += 1;
  return [first, first + 1, wrapping];
}

function resolverOf(groups: number, streams: readonly StreamDefinition[], onLookup: () => void = () => {}): StreamResolver {
  const shape: JournalShape = { groups, lanes: 1, groupLanes: 1 };
  const place = (id: number, partition: number): number => {
    onLookup();
    return groupOf(id, partition, shape);
  };
  return new StreamResolver({ groupOf: place }, streams);
}

test('a wildcard has exactly the log groups of all partitions, with and without blocks, at a cost that only the log groups bound', () => {
  const ids = [...idsFrom(3, 100), ...idsFrom(BLOCK_STREAMS_FROM + 3, 100)];
  for (const groups of [1, 17, 100, 127, 128, 1000, 1024]) {
    const edges = [1, 2, 8, 16].flatMap((factor) => [factor * groups - 1, factor * groups, factor * groups + 1]);
    for (const partitions of [1, 7, 8, 9, 512, 100_000, ...edges.filter((count) => count > 0)])
      for (const id of ids) {
        const expected = new Set(
          Array.from({ length: partitions }, (_, partition) => groupOf(id, partition, { groups, lanes: 1, groupLanes: 1 })),
        );
        let lookups = 0;
        const resolver = resolverOf(groups, [{ ...stream(id, 'wide', ['devices/#']), partitions }], () => (lookups += 1));
        const found = new WildcardGroups(resolver, groups).of('devices/#');
        assert.deepEqual(
          found,
          [...expected].sort((left, right) => left - right),
          `stream ${id}, ${partitions} partitions, ${groups} log groups`,
        );
        assert.ok(lookups <= 2 * groups, `${lookups} lookups for ${groups} log groups`);
      }
  }
});

test('a wildcard gets new log groups while a stream with blocks grows, until it has all', () => {
  const grown = (partitions: number): StreamDefinition[] => [{ ...stream(BLOCK_STREAMS_FROM + 3, 'wide', ['devices/#']), partitions }];
  const versions = new StreamVersions(resolverOf(GROUPS.length, grown(256)), 1, { onDisk: GROUPS, all: GROUPS });
  assert.equal(versions.hasWideStreams, false);
  const steps = [257, 264, 512, 1024, 100_000].map((partitions) => {
    versions.resolver.update(grown(partitions));
    versions.add(partitions);
    return [versions.hasNewGroups('devices/#'), versions.groupsOf('devices/#').length, versions.hasWideStreams];
  });
  assert.deepEqual(steps, [
    [true, 33, true],
    [false, 33, true],
    [true, 64, true],
    [true, 128, true],
    [false, 128, true],
  ]);
});
