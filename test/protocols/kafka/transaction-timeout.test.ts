import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ERROR } from '../../../src/protocols/kafka/error-codes.js';
import { INIT_PRODUCER_ID } from '../../../src/protocols/kafka/messages/transactions.js';
import { loggedIn, withUsers } from './users.js';

test('kafka transactions: the longest timeout that a producer may ask for is a setting', async (context) => {
  const { port } = await withUsers('runtime.shards=3', 'kafka.transaction_timeout_max=1h');
  const client = await loggedIn(port, 'alice');
  context.after(() => client.close());
  const init = async (transactionTimeoutMs: number): Promise<number> =>
    (await client.ask(INIT_PRODUCER_ID, 4, { transactionalId: 'long', transactionTimeoutMs })).errorCode;
  assert.deepEqual([await init(3_600_000), await init(3_600_001)], [ERROR.none, ERROR.invalidTransactionTimeout]);
});
