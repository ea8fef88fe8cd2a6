import assert from 'node:assert/strict';
import type { LookupAddress } from 'node:dns';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { ManualClock } from '../../src/base/clock.js';
import { HostLookups } from '../../src/base/host-lookups.js';

const OLD = [{ address: '127.0.0.1', family: 4 }];
const NEW = [{ address: '127.0.0.2', family: 4 }];

class NameServer {
  readonly clock = new ManualClock();
  readonly queries: { resolve(addresses: LookupAddress[]): void; reject(error: Error): void }[] = [];
  readonly lookups = new HostLookups(() => new Promise((resolve, reject) => this.queries.push({ resolve, reject })), this.clock);

  answeredWith(addresses: LookupAddress[]): Promise<LookupAddress[]> {
    const found = this.lookups.addressesOf('node');
    this.queries.at(-1)?.resolve(addresses);
    return found;
  }
}

test('host look-ups: callers share one look-up, and get the previous answer only while the next one is slow', async () => {
  const server = new NameServer();
  assert.deepEqual(await Promise.all([server.lookups.addressesOf('node'), server.answeredWith(OLD)]), [OLD, OLD]);
  assert.deepEqual(await server.lookups.addressesOf('node'), OLD);
  assert.deepEqual(await server.answeredWith(NEW), NEW);
  assert.equal(server.queries.length, 2);
});

for (const reason of ['is a minute old', 'is for a removed name']) {
  test(`host look-ups: an answer that ${reason} is not used`, async (context) => {
    context.mock.timers.enable({ apis: ['setTimeout'] });
    const server = new NameServer();
    await server.answeredWith(OLD);
    if (reason === 'is a minute old') server.clock.advance(60_001);
    else {
      const failed = server.lookups.addressesOf('node');
      server.queries[1].reject(Object.assign(new Error('no such name'), { code: 'ENOTFOUND' }));
      await assert.rejects(failed, { code: 'ENOTFOUND' });
    }
    const found = server.lookups.addressesOf('node');
    context.mock.timers.tick(5000);
    await nextTurn();
    server.queries.at(-1)?.resolve(NEW);
    assert.deepEqual(await found, NEW);
  });
}
