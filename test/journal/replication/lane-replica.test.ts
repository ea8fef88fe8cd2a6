import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SystemClock } from '../../../src/base/clock.js';
import { SYSTEM_LOOP } from '../../../src/base/event-loop.js';
import { SILENT_LOGGER } from '../../../src/base/logger.js';
import { SeededRandom } from '../../../src/base/random.js';
import { finishNow } from '../../../src/base/task.js';
import { LaneReplica } from '../../../src/journal/replication/lane-replica.js';
import { REPLICA_LIMITS } from '../../../src/journal/replication/limits.js';
import { NO_MARK } from '../../../src/journal/replication/log-record.js';
import { readReplicaFiles } from '../../../src/journal/replication/replica-files.js';
import { ReplicaLog } from '../../../src/journal/replication/replica-log.js';
import { snapshotOf } from '../../../src/raft/driver/snapshot-mark.js';
import { makeMessage } from '../../../src/raft/make-message.js';
import type { Message } from '../../../src/raft/messages.js';
import { MemoryDisk } from '../../../src/storage/memory-disk.js';
import { openMemoryStore } from '../../../src/storage/memory-store.js';
import { eventually } from '../../resilience/deadline.js';
import { AMPLE_ROOM } from './ample-room.js';
import { NO_SPLIT } from './no-split.js';

const [LEADER, SELF, CANDIDATE] = [1, 2, 3];

/** The Raft log of a voter that has committed 10 entries. @param votesFrom what it had committed before it lost its log. */
async function logOfVoter(votesFrom: number): Promise<MemoryDisk> {
  const disk = new MemoryDisk();
  const log = new ReplicaLog(openMemoryStore(disk), REPLICA_LIMITS);
  log.votesFrom = votesFrom;
  log.hardState = { term: 1, vote: 0, commit: 10 };
  const configuration = { ...NO_MARK.configuration, voters: [LEADER, SELF, CANDIDATE] };
  await new Promise<void>((resolve) => log.reset({ index: 10, term: 1, configuration }, resolve));
  await log.close();
  return disk;
}

function openReplica(logDisk: MemoryDisk, sent: Message[], told: number[] = []): LaneReplica {
  return new LaneReplica(
    {
      self: SELF,
      ...NO_SPLIT,
      network: {
        send: (_to, messages) => sent.push(...messages),
        tell: (to) => told.push(to),
        isReachable: () => false,
        isStopping: () => false,
        isPartlyCutOff: () => false,
        isDamaged: () => false,
        faultOf: () => null,
        knowsAllClocks: () => true,
      },
      limits: { ...REPLICA_LIMITS, voteWaitMs: 0 },
      clock: new SystemClock(),
      loop: SYSTEM_LOOP,
      random: new SeededRandom(1),
      log: SILENT_LOGGER,
      placement: () => ({ replicas: [LEADER, SELF, CANDIDATE], leader: LEADER }),
      acceptsLoss: () => false,
      ...AMPLE_ROOM,
      serve: () => assert.fail('this copy does not lead'),
      onFault: (error) => assert.fail(error),
    },
    finishNow(readReplicaFiles(openMemoryStore(), openMemoryStore(logDisk), null, REPLICA_LIMITS)),
  );
}

/** A candidate with a longer log asks for a vote. The answer to a later append shows that the request has been dealt with. */
async function grantsVote(logDisk: MemoryDisk): Promise<boolean> {
  const sent: Message[] = [];
  const replica = openReplica(logDisk, sent);
  const end = { to: SELF, term: 2, index: 15, logTerm: 1 };
  replica.receive([makeMessage({ ...end, type: 'vote' }, CANDIDATE), makeMessage({ ...end, type: 'append', term: 3 }, LEADER)]);
  await eventually('the copy answers the append', () => sent.some(({ type }) => type === 'append-response'));
  await replica.close();
  return sent.some(({ type, isReject }) => type === 'vote-response' && !isReject);
}

test('lane replica: a copy that has forgotten entries does not vote until it has committed them again', async () => {
  assert.equal(await grantsVote(await logOfVoter(10)), true, 'it has caught up');
  assert.equal(await grantsVote(await logOfVoter(20)), false, 'it may have acknowledged entries that the candidate lacks');
  assert.equal(await grantsVote(new MemoryDisk()), false, 'it is empty');
});

test('lane replica: a fill that its leader does not answer gives way to the offer of the next leader', async () => {
  const asked: number[] = [];
  const replica = openReplica(new MemoryDisk(), [], asked);
  const snapshot = snapshotOf({ ...NO_MARK, index: 10, term: 1, chunkCount: 0, bytes: 0, checksum: 0 });
  for (const [at, leader] of [LEADER, CANDIDATE].entries()) {
    replica.receive([makeMessage({ type: 'snapshot', to: SELF, term: 2 + at, snapshot }, leader)]);
    await eventually(`node ${leader} is asked for its manifest`, () => asked.includes(leader));
  }
  await replica.close();
});
