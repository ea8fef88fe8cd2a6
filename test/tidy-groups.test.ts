import assert from 'node:assert/strict';
import { test } from 'node:test';
import { listFiles, readSource } from './source-files.js';

/*
  Two of the five rules for durable state (src/ARCHITECTURE.md), as far as the text of a file shows them. Each rule names the places whose job
  it is, and the files that still break it. Those lists may only shrink: new code uses `context.leadership` and `context.peers`.
*/

/** Paths are below src. One that ends with a slash stands for a folder. */
interface Rule {
  readonly pattern: RegExp;
  readonly allowed: readonly string[];
  readonly remaining: readonly string[];
}

const SOURCES = ['src/broker', 'src/protocols', 'src/connectors'].flatMap((folder) => listFiles(folder, '.ts')).map(readSource);

/** A group's role is given its log when the lead begins, and a request is served with it. Nobody else takes a log from the journal. */
const TAKES_A_LOG: Rule = {
  pattern:
    /\bjournal\.(?:group\(|groups\b|sessionGroups\b|partition\(|find\()|\{[^{}]*\b(?:groups|sessionGroups)\b[^{}]*\} = (?:[\w.#]+\.)?journal\b/,
  allowed: ['broker/leadership/', 'broker/peers/', 'broker/context.ts'],
  remaining: [
    'broker/cursors/backlog.ts',
    'broker/cursors/pulls.ts',
    'broker/cursors/received-ids.ts',
    'broker/cursors/serve-pull.ts',
    'broker/cursors/serve-survey.ts',
    'broker/cursors/weigh.ts',
    'broker/delayed/delayed-group.ts',
    'broker/delayed/delayed-messages.ts',
    'broker/filters/indexed-filters.ts',
    'broker/filters/shard-filters.ts',
    'broker/filters/stream-changes.ts',
    'broker/homes/session-homes.ts',
    'broker/operator/inspection.ts',
    'broker/operator/shared-groups.ts',
    'broker/publish/hand-out-pace.ts',
    'broker/publish/hand-out-ranges.ts',
    'broker/publish/log-publish.ts',
    'broker/publish/publish-batch.ts',
    'broker/publish/source-group.ts',
    'broker/publish/transactions.ts',
    'broker/pushes/push-marker.ts',
    'broker/pushes/serve-missed.ts',
    'broker/retained/retain.ts',
    'broker/retained/retained-group.ts',
    'broker/sessions/exclusive.ts',
    'broker/streams/stored-partition.ts',
    'protocols/kafka/answers/local-log.ts',
    'protocols/kafka/groups/coordinators.ts',
    'protocols/kafka/transactions/coordinator.ts',
  ],
};

/** Links and fan-out connect shards. Everything else addresses a group, wherever that is led. */
const NAMES_A_SHARD: Rule = {
  pattern: /\bShardId\b|\bownerOf(?:Group)?\b|\.shards\b|\bshardCount\b/,
  allowed: [
    'broker/peers/',
    'broker/peer-messages.ts',
    'broker/pushes/',
    'broker/routes/',
    'broker/publish/spread.ts',
    'broker/context.ts',
    'broker/engine.ts',
    'broker/model.ts',
    'broker/ports.ts',
    'broker/shard-broker.ts',
  ],
  remaining: [
    'broker/clients/pending-runs.ts',
    'broker/clients/protocol.ts',
    'broker/cursors/messages.ts',
    'broker/filters/durable-interest.ts',
    'broker/filters/shard-filters.ts',
    'broker/flow/throttle.ts',
    'broker/groups/ports.ts',
    'broker/messages/run-view.ts',
    'broker/operator/follow.ts',
    'broker/operator/inspection.ts',
    'broker/publish/log-publish.ts',
    'broker/publish/serve-append.ts',
    'broker/retained/retained-in-flight.ts',
    'broker/retained/retained-messages.ts',
    'broker/sessions/exclusive.ts',
    'broker/sessions/life.ts',
    'broker/shared/done-lines.ts',
    'broker/shared/membership.ts',
    'broker/shared/ports.ts',
    'broker/shared/queue-member.ts',
    'broker/shared/shared-group.ts',
    'broker/shared/shared-groups.ts',
    'broker/shared/shared-queues.ts',
    'broker/streams/stream-resolver.ts',
    'broker/tenants/tenants.ts',
    'broker/waiting.ts',
    'protocols/kafka/answers/fetch-shards.ts',
    'protocols/kafka/peers.ts',
    'protocols/kafka/route.ts',
    'protocols/kafka/routes.ts',
    'protocols/kafka/spreads.ts',
  ],
};

function expectKept({ pattern, allowed, remaining }: Rule, advice: string): void {
  const isAllowed = (path: string): boolean => allowed.some((place) => (place.endsWith('/') ? path.startsWith(place) : path === place));
  const breaking = SOURCES.filter(({ code }) => pattern.test(code))
    .map(({ path }) => path.slice('src/'.length))
    .filter((path) => !isAllowed(path));
  const unlisted = breaking.filter((path) => !remaining.includes(path));
  const mended = remaining.filter((path) => !breaking.includes(path));
  assert.deepEqual(unlisted, [], `${advice}: ${unlisted.join(', ')}`);
  assert.deepEqual(mended, [], `these keep the rule now, so take them off the list: ${mended.join(', ')}`);
}

test('tidy: only the roles of a group and the servers of its requests get its log', () => {
  expectKept(TAKES_A_LOG, 'use the log of a role (leadership.add) or of a request (call.log)');
});

test('tidy: nothing outside links and fan-out names a shard', () => {
  expectKept(NAMES_A_SHARD, 'ask the group through context.peers, or send to it through the outbox');
});
