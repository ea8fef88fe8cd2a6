import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Random, SeededRandom } from '../../../../src/base/random.js';
import { Leadership } from '../../../../src/broker/core/leadership/leadership.js';
import { OUTBOX_BYTES_MAX } from '../../../../src/broker/core/outbox/group-outbox.js';
import { Outboxes } from '../../../../src/broker/core/outbox/outboxes.js';
import type { OutboxDraft, OutboxKind, OutboxOutcome } from '../../../../src/broker/core/outbox/ports.js';
import { Peers } from '../../../../src/broker/core/peers/peers.js';
import type { PeerRequestMessage } from '../../../../src/broker/core/peers/ports.js';
import { generationChange } from '../../../../src/journal/log/generation.js';
import type { GroupLog } from '../../../../src/journal/ports.js';
import { forkStore } from '../../../../src/journal/split/fork-store.js';
import { MemoryDisk } from '../../../../src/storage/memory-disk.js';
import { openMemoryStore } from '../../../../src/storage/memory-store.js';
import { MortalStore } from '../../../journal/log/mortal-store.js';
import { JournalRig } from '../../../journal/log/rig.js';

/*
  Two shards with a disk each. Shard 0 leads group 0, and appends a record and a message for each number. Shard 1 leads group 1, and appends a
  record for each message. Whatever is killed or lost, both logs must end up equal.
*/

const NUMBER: OutboxKind<string> = { name: 'number' };
const STREAM = 1;

class Shard {
  readonly store: MortalStore;
  readonly rig: JournalRig;
  readonly log: GroupLog;
  readonly peers: Peers;
  readonly outbox: Outboxes;
  readonly unreadable: unknown[] = [];
  readonly #leadership: Leadership;
  readonly #partition: number;

  constructor(number: number, disk: MemoryDisk, random: Random, send: (message: PeerRequestMessage) => void) {
    this.store = new MortalStore(disk, random);
    this.rig = new JournalRig({ store: this.store, groupCount: 2, segmentBytes: 1 << 26 });
    const { journal, clock } = this.rig;
    this.log = journal.groups[number];
    this.#partition = journal.groupOf(STREAM, 0) === number ? 0 : 1;
    const leads = new Leadership([this.log]);
    this.#leadership = leads;
    let ticket = random.nextU32() >>> 2;
    const places = { group: (id: number) => journal.group(id), ownerOf: (id: number) => id };
    this.peers = new Peers({
      self: 0,
      members: () => [0, 1],
      journal: { ...places, allGroups: [] },
      send: (_to, message) => send(message),
      takeTicket: () => ++ticket,
    });
    const onUnreadable = (_source: number, error: unknown): number => this.unreadable.push(error);
    this.outbox = new Outboxes({ leads, peers: this.peers, journal, clock, random, onUnreadable });
    this.outbox.handle(NUMBER, (value) => {
      assert.notEqual(value, 'poison');
      return this.append(value);
    });
    journal.onCommitted = () => {
      leads.onCommitted();
      this.outbox.onCommitted();
    };
    journal.onReopened = (logs) => {
      const callbacks = [this.peers.endLeads(logs), this.outbox.endLead(this.log)];
      leads.reopen(logs);
      for (const call of callbacks) call();
    };
  }

  get values(): string[] {
    return this.rig.read(STREAM, this.#partition);
  }

  append(value: string): boolean {
    if (this.rig.journal.state !== 'writable') return false;
    this.rig.append(STREAM, this.#partition, [value]);
    return true;
  }

  async turn(isTick: boolean): Promise<void> {
    const { journal, clock } = this.rig;
    if (isTick) {
      clock.advance(1000);
      journal.onTick(clock.nowMs());
      this.outbox.onTick();
    }
    this.#leadership.endTurn();
    journal.flush();
    await this.store.step();
  }
}

class Pair {
  readonly shards: Shard[];
  readonly #random: Random;
  readonly #disks = [new MemoryDisk(), new MemoryDisk()];
  /** Messages on their way to each shard. */
  readonly #links: PeerRequestMessage[][] = [[], []];

  constructor(random: Random) {
    this.#random = random;
    this.shards = [this.#start(0), this.#start(1)];
  }

  async turn(number: number, isTick: boolean): Promise<void> {
    this.#receive(number);
    await this.shards[number].turn(isTick);
  }

  async kill(number: number): Promise<void> {
    await this.shards[number].store.kill();
    this.#receive(1 - number);
    this.#links[number] = [];
    this.shards[number] = this.#start(number);
    this.shards[1 - number].peers.onShardReplaced(number);
  }

  /** Copies the source's disk as it is now, for a later generation. */
  async copySource(generation: number): Promise<MemoryDisk> {
    const disk = new MemoryDisk();
    const copy = openMemoryStore(disk);
    await forkStore(openMemoryStore(this.#disks[0]), copy, () => true);
    await new Promise((resolve) => copy.table.apply([generationChange(generation)], resolve));
    return disk;
  }

  async recoverSource(disk: MemoryDisk): Promise<void> {
    this.#disks[0] = disk;
    await this.kill(0);
  }

  async settle(): Promise<void> {
    for (let turns = 0; turns < 200; turns += 1) await this.turn(turns % 2, turns % 5 === 0);
  }

  #receive(number: number): void {
    for (const message of this.#links[number].splice(0)) this.shards[number].peers.onMessage(1 - number, message);
  }

  #start(number: number): Shard {
    return new Shard(number, this.#disks[number], this.#random, (message) => this.#links[1 - number].push(message));
  }
}

class ListDraft implements OutboxDraft<string> {
  readonly values: string[] = [];
  readonly lingers = false;
  outcome: OutboxOutcome | null = null;

  finish(): string {
    return this.values.join();
  }

  reference(): null {
    return null;
  }

  onOutcome(outcome: OutboxOutcome): void {
    this.outcome = outcome;
  }
}

function addToDraft({ outbox, log }: Shard, value: string): ListDraft {
  const open = outbox.draftOf(log, 1);
  const draft = open instanceof ListDraft ? open : new ListDraft();
  if (draft !== open) outbox.beginDraft(log, 1, NUMBER, draft);
  draft.values.push(value);
  return draft;
}

test('outbox: each committed message has its effect once and in order, through kills, full disks and leads that end', async () => {
  const seen = new Set<OutboxOutcome>();
  for (let seed = 1; seed <= 25; seed += 1) {
    const random = new SeededRandom(seed);
    const pair = new Pair(random);
    const promised: string[] = [];
    for (let step = 0; step < 300; step += 1) {
      const [source] = pair.shards;
      const number = random.below(2);
      const { store, rig, log } = pair.shards[number];
      const kind = random.below(100);
      if (kind < 40 && source.append(`${step}`))
        source.outbox.send(source.log, 1, NUMBER, `${step}`, (outcome) => {
          seen.add(outcome);
          if (outcome !== 'lost') promised.push(`${step}`);
        });
      else if (kind < 42) await pair.kill(number);
      else if (kind < 46) rig.journal.endLead(rig.journal.groups[log.id]);
      else if (kind < 54) store.isFull = random.below(3) === 0;
      if (random.below(4) > 0) await pair.turn(number, random.below(4) === 0);
    }
    for (const { store } of pair.shards) store.isFull = false;
    await pair.settle();
    const [source, target] = pair.shards;
    assert.deepEqual(target.values, source.values, `seed ${seed}`);
    for (const value of promised) assert.ok(target.values.includes(value), `seed ${seed}: ${value} was promised`);
    assert.equal(source.log.table('outbox').size, 0, 'delivered messages are deleted');
  }
  assert.deepEqual([...seen].sort(), ['delivered', 'lost', 'stalled']);
});

test('outbox: it has no room while a full target holds back its limit, and says when it has room again', async () => {
  const pair = new Pair(new SeededRandom(1));
  const [source, target] = pair.shards;
  target.store.isFull = true;
  for (let half = 0; half < 2; half += 1) source.outbox.send(source.log, 1, NUMBER, 'x'.repeat(OUTBOX_BYTES_MAX / 2));
  let hasResumed = false;
  source.outbox.whenRoom(source.log, () => {
    hasResumed = true;
  });
  for (let turns = 0; turns < 20; turns += 1) await pair.turn(turns % 2, turns === 0);
  assert.deepEqual([source.outbox.hasRoom(source.log), source.outbox.isStalled(source.log), hasResumed], [false, true, false]);
  target.store.isFull = false;
  await pair.settle();
  assert.deepEqual([source.outbox.hasRoom(source.log), source.outbox.isStalled(source.log), hasResumed], [true, false, true]);
});

test('outbox: a message that its receiver cannot read is reported once, and those behind it arrive', async () => {
  const pair = new Pair(new SeededRandom(1));
  const [source, target] = pair.shards;
  for (const value of ['before', 'poison', 'after']) source.outbox.send(source.log, 1, NUMBER, value);
  await pair.settle();
  assert.deepEqual([target.values, target.unreadable.length], [['before', 'after'], 1]);
});

test('outbox: a draft grows until another message follows it or its commit is closed', async () => {
  const pair = new Pair(new SeededRandom(1));
  const [source, target] = pair.shards;
  for (const value of ['a', 'b']) addToDraft(source, value);
  source.outbox.send(source.log, 1, NUMBER, 'single');
  for (const value of ['c', 'd']) addToDraft(source, value);
  source.rig.journal.flush();
  addToDraft(source, 'e');
  await pair.settle();
  assert.deepEqual(target.values, ['a,b', 'single', 'c,d', 'e']);
});

test('outbox: a draft commits with its causes or not at all, through kills, full disks and leads that end', async () => {
  const seen = new Set<OutboxOutcome | null>();
  for (let seed = 1; seed <= 25; seed += 1) {
    const random = new SeededRandom(seed);
    const pair = new Pair(random);
    const drafts = new Set<ListDraft>();
    for (let step = 0; step < 300; step += 1) {
      const number = random.below(2);
      const { store, rig, log } = pair.shards[number];
      const kind = random.below(100);
      if (kind < 2) await pair.kill(number);
      else if (kind < 6) rig.journal.endLead(rig.journal.groups[log.id]);
      else if (kind < 14) store.isFull = random.below(3) === 0;
      else if (pair.shards[0].append(`${step}`)) drafts.add(addToDraft(pair.shards[0], `${step}`));
      if (random.below(2) > 0) await pair.turn(number, random.below(4) === 0);
    }
    for (const { store } of pair.shards) store.isFull = false;
    await pair.settle();
    const [source, target] = pair.shards;
    assert.equal(target.values.join(), source.values.join(), `seed ${seed}`);
    for (const { outcome, values } of drafts) {
      seen.add(outcome);
      if (outcome === 'delivered' || outcome === 'stalled') assert.ok(target.values.includes(values.join()), `seed ${seed}`);
    }
  }
  assert.ok(seen.has('delivered') && seen.has('stalled') && seen.has('lost'));
});

test('outbox: a source that has gone back to an earlier copy repeats no old message and loses no new one', async () => {
  const pair = new Pair(new SeededRandom(1));
  const commit = async (value: string): Promise<void> => {
    const [{ outbox, log }] = pair.shards;
    outbox.send(log, 1, NUMBER, value);
    for (let turns = 0; turns < 10; turns += 1) await pair.turn(0, false);
  };
  await commit('kept');
  const copy = await pair.copySource(1);
  await commit('forgotten');
  await pair.settle();
  await pair.recoverSource(copy);
  await commit('new');
  await pair.kill(0);
  await commit('after a restart');
  await pair.settle();
  assert.deepEqual(pair.shards[1].values, ['kept', 'forgotten', 'new', 'after a restart']);
  assert.equal(pair.shards[0].log.table('outbox').size, 0);
});
