import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '../../../../src/base/clock.js';
import { DepartedBrokers, LISTED_MS_MAX } from '../../../../src/runtime/cluster/member/departed-brokers.js';
import type { BrokerAddresses } from '../../../../src/runtime/cluster/member/directory-port.js';

const [ONE, TWO] = [1, 2].map((node): BrokerAddresses => ({ node, addresses: [['kafka.tcp', `n${node}`, 9092]] }));

test('departed brokers: a broker is listed for a bounded time from its latest departure, and not after its return', () => {
  const clock = new ManualClock();
  const brokers = new DepartedBrokers(clock);
  brokers.onBrokers([ONE, TWO]);
  clock.advance(60_000);
  brokers.onBrokers([ONE]);
  clock.advance(1000);
  brokers.onBrokers([ONE]);
  assert.deepEqual(brokers.list(), [[2, TWO.addresses, LISTED_MS_MAX - 1000]]);
  brokers.onBrokers([ONE, TWO]);
  assert.deepEqual(brokers.list(), []);
  brokers.onBrokers([ONE]);
  clock.advance(LISTED_MS_MAX - 1);
  assert.deepEqual(brokers.list(), [[2, TWO.addresses, 1]]);
  clock.advance(1);
  assert.deepEqual(brokers.list(), []);
});

test('departed brokers: a new thread takes over the remaining time, which further announcements do not prolong', () => {
  const clock = new ManualClock();
  const brokers = new DepartedBrokers(clock);
  brokers.onBrokers([ONE]);
  brokers.onAnnounced([[1, ONE.addresses, 4000]]);
  brokers.onAnnounced([[2, TWO.addresses, 4000]]);
  brokers.onAnnounced([[2, TWO.addresses, 9000]]);
  assert.deepEqual(brokers.list(), [[2, TWO.addresses, 4000]]);
});

test('departed brokers: malformed announcements are ignored, and an excessive time is capped', () => {
  const brokers = new DepartedBrokers(new ManualClock());
  for (const value of [undefined, 'text', [null], [[2]], [[2, [['kafka.tcp', 7, 9092]], 1]], [[2, [], Number.NaN]]])
    brokers.onAnnounced(value);
  assert.deepEqual(brokers.list(), []);
  brokers.onAnnounced([[2, TWO.addresses, 3_600_000]]);
  assert.deepEqual(brokers.list(), [[2, TWO.addresses, LISTED_MS_MAX]]);
});
