import { randomBytes } from 'node:crypto';
import { ClassicGroup } from './classic-group.js';
import { ConsumerGroup } from './consumer-group.js';
import { Groups } from './groups.js';
import { Diverged, History } from './history.js';
import { Producers } from './producers.js';
import { Readers } from './readers.js';
import { Broker } from './side.js';
import { Topics } from './topics.js';
import { Transactions } from './transactions.js';

const STEPS = 40;
/** A history that takes longer has a request that one broker never answers. */
const HISTORY_MS_MAX = 180_000;

type Steps = (readonly [weight: number, step: () => Promise<void>])[];

/** Plays the history of one seed. Each history uses only some kinds of steps, so that it gets deeper into those. */
async function play(history: History): Promise<void> {
  const { dice } = history;
  const topics = new Topics(history);
  const producers = new Producers(history, topics);
  const readers = new Readers(history, topics, producers);
  const classic = dice.chance(35) ? new ClassicGroup(history) : null;
  const consumers = dice.chance(30) ? new ConsumerGroup(history) : null;
  const memberships = [classic, consumers].filter((group) => group !== null);
  const groups = new Groups(history, topics, memberships);
  const transactions = dice.chance(45) ? new Transactions(history, topics, producers, groups) : null;
  topics.reusesNames = transactions === null;
  const steps: Steps = [
    [2, () => producers.plain()],
    [2, () => readers.fetch()],
    [1, () => readers.listOffsets()],
  ];
  if (dice.chance(35)) steps.push(...topicSteps(topics, async () => await consumers?.settle()));
  if (dice.chance(50)) steps.push(...recordSteps(producers, readers));
  if (memberships.length > 0 || dice.chance(30)) steps.push(...groupSteps(groups));
  if (classic !== null) steps.push(...classicSteps(history, classic, groups));
  if (consumers !== null) steps.push(...consumerSteps(consumers));
  if (transactions !== null) steps.push(...transactionSteps(transactions, producers));
  try {
    await topics.setUp();
    for (let step = 0; step < STEPS; step += 1) {
      await dice.weighted(steps)();
      await consumers?.keepAlive();
    }
    await readers.fetchAll();
    await groups.fetchAll();
  } catch (error) {
    if (!(error instanceof Diverged)) throw error;
  }
  for (const part of [transactions, ...memberships, groups, topics]) await part?.tearDown();
}

function topicSteps(topics: Topics, afterChange: () => Promise<void>): Steps {
  return [
    [4, () => topics.create().then(afterChange)],
    [1, () => topics.createByAsking().then(afterChange)],
    [1, () => topics.delete().then(afterChange)],
    [1, () => topics.addPartitions().then(afterChange)],
    [5, () => topics.alterSettings()],
    [1, () => topics.describeSettings()],
    [2, () => topics.describe()],
  ];
}

function recordSteps(producers: Producers, readers: Readers): Steps {
  return [
    [3, () => producers.plain()],
    [3, () => producers.faulty()],
    [3, () => producers.idempotent()],
    [1, () => producers.unacknowledged()],
    [1, () => producers.describe()],
    [3, () => readers.fetch()],
    [5, () => readers.fetchInSession()],
    [3, () => readers.listOffsets()],
    [1, () => readers.endOfEpoch()],
    [2, () => readers.deleteRecords()],
  ];
}

function groupSteps(groups: Groups): Steps {
  return [
    [5, () => groups.commit()],
    [3, () => groups.fetchOffsets()],
    [1, () => groups.deleteOffsets()],
    [2, () => groups.describe()],
    [1, () => groups.list()],
    [1, () => groups.delete()],
    [1, () => groups.findCoordinator()],
  ];
}

function classicSteps({ dice }: History, classic: ClassicGroup, groups: Groups): Steps {
  const probes = [() => classic.heartbeat(), () => groups.commit(classic.speaker() ?? undefined), () => groups.describe(classic.groupId)];
  classic.probe = () => dice.pick(probes)();
  return [
    [5, () => classic.join()],
    [2, () => classic.rejoin()],
    [2, () => classic.joinWrongly()],
    [2, () => classic.heartbeat()],
    [2, () => classic.syncAgain()],
    [3, () => classic.leave()],
  ];
}

function consumerSteps(consumers: ConsumerGroup): Steps {
  return [
    [2, () => consumers.join()],
    [3, () => consumers.subscribe()],
    [2, () => consumers.leave()],
    [3, () => consumers.beatWrongly()],
  ];
}

function transactionSteps(transactions: Transactions, producers: Producers): Steps {
  return [
    [3, () => transactions.init()],
    [9, () => transactions.produce()],
    [3, () => transactions.commitOffsets()],
    [5, () => transactions.end()],
    [1, () => transactions.describe()],
    [1, () => transactions.list()],
    [1, () => producers.describe()],
  ];
}

async function playInTime(history: History): Promise<void> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new Error(`no end after ${HISTORY_MS_MAX} ms`)), HISTORY_MS_MAX);
  });
  try {
    await Promise.race([play(history), late]);
  } catch (error) {
    history.log.push(String(error instanceof Error ? error.stack : error));
    history.differences.push({ api: 'History', version: 0, request: null, path: '', ours: String(error), theirs: null, within: [{}, {}] });
  }
  clearTimeout(timer);
  await history.onBoth((side) => side.close());
}

/** Plays the histories of these seeds against the brokers at two ports of this machine, several at a time. */
export async function playAll(
  ports: readonly [ours: number, theirs: number],
  seeds: readonly number[],
  concurrency: number,
  onPlayed: (history: History) => void,
): Promise<void> {
  const run = randomBytes(3).toString('hex');
  const [ours, theirs] = await Promise.all(ports.map((port) => Broker.open(port, run)));
  const waiting = [...seeds].reverse();
  const playNext = async (): Promise<void> => {
    for (let seed = waiting.pop(); seed !== undefined; seed = waiting.pop()) {
      const history = new History(seed, run, ours, theirs);
      await playInTime(history);
      onPlayed(history);
    }
  };
  await Promise.all(Array.from({ length: concurrency }, playNext));
  ours.close();
  theirs.close();
}
