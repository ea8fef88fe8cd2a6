import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ClientQuota, ClientQuotas } from '../../../../src/broker/topics/quotas/client-quotas.js';
import { METER } from '../../../../src/broker/topics/quotas/ports.js';

function quota(user: string, client: string, bytesPerSecond: number, bytesOutPerSecond = 0): ClientQuota {
  return { tenant: 'default', user, client, bytesPerSecond, bytesOutPerSecond };
}

/** What a client may send and get; 0: no limit. */
function ratesOf(quotas: readonly ClientQuota[], user: string, clientId: string, tenant = 'default'): readonly [number, number] {
  const table = new ClientQuotas();
  table.update(quotas);
  const limits = table.of(tenant, user, clientId).map(({ limits: { rates } }) => rates);
  const sumOf = (meter: number): number => limits.reduce((sum, rates) => sum + rates[meter], 0);
  return [sumOf(METER.bytesIn), sumOf(METER.bytesOut)];
}

test('client quotas: the one that says most about a client counts, for each direction by itself', () => {
  const all = [
    ...[quota('=ann', '=c', 1), quota('=ann', '*', 2), quota('=ann', '', 3, 30), quota('*', '=c', 4), quota('*', '*', 5)],
    ...[quota('*', '', 6, 60), quota('', '=c', 7), quota('', '*', 8)],
  ];
  const who: readonly (readonly [string, string])[] = [
    ...([['ann', 'c'] as const, ['ann', 'd'] as const, ['ann', ''] as const, ['bob', 'c'] as const] as const),
    ...([['bob', 'd'] as const, ['bob', ''] as const, ['', 'c'] as const, ['', 'd'] as const] as const),
  ];
  assert.deepEqual(
    who.map(([user, client]) => ratesOf(all, user, client)[0]),
    [1, 2, 3, 4, 5, 6, 7, 8],
  );
  assert.deepEqual(
    [ratesOf(all, 'ann', 'c'), ratesOf(all, 'bob', 'c')],
    [
      [1, 30],
      [4, 60],
    ],
  );
  assert.deepEqual(
    [ratesOf(all, '', ''), ratesOf(all, 'ann', 'c', 'acme')],
    [
      [0, 0],
      [0, 0],
    ],
  );
});

test('client quotas: clients of one user share its quota, and each user has its own of a quota for all', () => {
  const table = new ClientQuotas();
  const namesOf = (user: string, clientId: string): string[] => table.of('default', user, clientId).map(({ name }) => name);
  table.update([quota('*', '', 6)]);
  assert.deepEqual(namesOf('ann', 'a'), namesOf('ann', 'b'));
  assert.notDeepEqual(namesOf('ann', 'a'), namesOf('bob', 'a'));
  table.update([quota('*', '*', 6)]);
  assert.notDeepEqual(namesOf('ann', 'a'), namesOf('ann', 'b'));
});
