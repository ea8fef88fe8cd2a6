import assert from 'node:assert/strict';
import { test } from 'node:test';
import { listFiles, readSource } from './source-files.js';

/* Two of the five rules for durable state (src/ARCHITECTURE.md), as far as the text of a file shows them. */

const SOURCES = ['src/broker', 'src/protocols', 'src/connectors'].flatMap((folder) => listFiles(folder, '.ts')).map(readSource);

/** These files put a shard together from what the runtime gives them. Paths are below src; one that ends with a slash is a folder. */
const WIRING = ['broker/topics/context.ts', 'broker/engine.ts'];
const LINKS = [
  'broker/core/peers/',
  'broker/topics/links/',
  'broker/topics/peer-messages.ts',
  'broker/topics/ports.ts',
  'broker/core/model.ts',
];
const FAN_OUT = ['broker/topics/routes/', 'broker/topics/pushes/', 'broker/topics/publish/spread.ts', 'broker/topics/shard-broker.ts'];

function filesWith(pattern: RegExp, allowed: readonly string[]): string[] {
  const isAllowed = (path: string): boolean => allowed.some((place) => (place.endsWith('/') ? path.startsWith(place) : path === place));
  return SOURCES.filter(({ code }) => pattern.test(code))
    .map(({ path }) => path.slice('src/'.length))
    .filter((path) => !isAllowed(path));
}

test('tidy: only the roles and services of a group, and the servers of its requests, get its log', () => {
  // The context has a JournalView, which has no logs. So it is enough that nobody else has the whole journal, or the parts of it with logs.
  const wholeJournal =
    /(?<!Pick<|[{,]\s*(?:type )?)\bJournal\b|Pick<Journal,[^>]*'(?:groups?|partition|find|truncate|trim)'|BrokerParts\['journal'\]/;
  assert.deepEqual(
    filesWith(wholeJournal, [...WIRING, 'broker/core/peers/peers.ts']),
    [],
    'use the log of a role (leadership.add) or of a request (call.log)',
  );
});

test('tidy: nothing outside links and fan-out names a shard', () => {
  const shard = /\bShardId\b|\bownerOf\b|\.shards\b|\bshardCount\b|\bbroker\.shard\b|\bsendRequestMessage\b/;
  assert.deepEqual(
    filesWith(shard, [...WIRING, ...LINKS, ...FAN_OUT]),
    [],
    'ask the group through context.peers, or send to it through the outbox',
  );
});
