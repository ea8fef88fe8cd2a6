import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { matchesFilter } from '../../../src/base/filter-match.js';
import { SeededRandom } from '../../../src/base/random.js';
import type { PlacesRequest, ReadPlace } from '../../../src/broker/queues/connectors/ports.js';
import { cursorOf } from '../../../src/connectors/delivery/log-reader.js';
import { Lookout } from '../../../src/connectors/delivery/lookout.js';
import { MergingReader } from '../../../src/connectors/delivery/merging-reader.js';
import type { ConnectorSite, InputStream, SinkRecord } from '../../../src/connectors/delivery/ports.js';
import { BatchWriter } from '../../../src/journal/batch/batch-writer.js';
import { eventually } from '../../resilience/deadline.js';

const STREAM = { id: 1, name: 'plant', filters: [], isInMemory: false } as unknown as InputStream;

/** The records of later partitions are older, so a merge returns them first. */
function batchOf(partition: number, offset: number): Uint8Array {
  const writer = new BatchWriter();
  writer.begin(offset, 9 - partition);
  writer.append(9 - partition, null, 0, 0, null, 0, 0, null, 0, 0);
  writer.finish();
  return writer.bytes.subarray(0, writer.length);
}

/** Three partitions, and sinks that follow them with one lookout. */
class Plant {
  /** The topics of the records. */
  readonly logs: string[][] = [[], [], []];
  /** The first offset that retention has left in each partition. */
  start = 0;
  decoded = 0;
  /** The partitions share it, and the earlier ones of a request come first. */
  recordsOfReadMax = 150;
  #recordsLeft = 0;
  isOver = false;
  beforeAnswer: () => Promise<unknown> = () => sleep(0);
  readonly site = {
    ask: async (kind: string, { places }: PlacesRequest) => {
      await this.beforeAnswer();
      this.#recordsLeft = this.recordsOfReadMax;
      return kind === 'wait' ? true : places.map((place) => this.#pageAt(place));
    },
    decoderOf: (_stream: InputStream, partition: number) => (batch: { offset: number }) => {
      this.decoded += 1;
      return { partition, offset: batch.offset, topic: this.logs[partition][batch.offset] } as SinkRecord;
    },
  } as unknown as ConnectorSite;
  readonly lookout = new Lookout(this.site, 'default');

  #pageAt({ partition, from: asked }: ReadPlace): object {
    const end = this.logs[partition].length;
    const from = Math.min(Math.max(asked, this.start), end);
    const next = Math.min(end, from + Math.min(50, this.#recordsLeft));
    this.#recordsLeft -= next - from;
    return { from, bytes: Buffer.concat(Array.from({ length: next - from }, (_, at) => batchOf(partition, from + at))), next, end };
  }

  placesOf(filter: string): string[] {
    return this.logs.flatMap((log, partition) =>
      log.flatMap((topic, offset) => (matchesFilter(filter, topic) ? [`${partition}.${offset}`] : [])),
    );
  }

  /** Reads as a collector does. */
  addSink(filter: string) {
    const cursors = this.logs.map((_, partition) => cursorOf(STREAM, partition, 0));
    const sink = { filter, taken: [] as string[], missed: 0, cursors, ended: Promise.resolve() };
    const { site, lookout } = this;
    sink.ended = lookout.follow([filter], async (follower) => {
      const onGap = ({ next }: { next: number }, to: number): void => {
        sink.missed += to - next;
      };
      const reader = new MergingReader({ site, tenant: 'default', isStrict: true, onGap, checkStreams() {}, follower }, cursors);
      while (!this.isOver) {
        if (reader.isCaughtUp && !(await reader.wait(filter))) continue;
        await reader.fill();
        for (let record = reader.next(); record !== null; record = reader.next())
          if (matchesFilter(filter, record.topic ?? '')) sink.taken.push(`${record.partition}.${record.offset}`);
      }
    });
    return sink;
  }

  async untilRead(sinks: readonly ReturnType<Plant['addSink']>[]): Promise<void> {
    await eventually('all sinks are at the end', () =>
      sinks.every(({ cursors }) => cursors.every(({ next }, at) => next === this.logs[at].length)),
    );
  }
}

function plantFor(context: { after(run: () => void): void }): Plant {
  const plant = new Plant();
  context.after(() => {
    plant.isOver = true;
  });
  return plant;
}

test('lookout: each sink gets exactly its records, whenever it joins and however the answers are delayed', async (context) => {
  const run = async (seed: number): Promise<void> => {
    const random = new SeededRandom(seed);
    const plant = plantFor(context);
    plant.beforeAnswer = () => sleep(random.below(4) === 0 ? random.below(8) : 0);
    const sinks = ['sites/0/#', 'sites/1/+', '+/2/heat'].map((filter) => plant.addSink(filter));
    for (let step = 0; step < 150; step += 1) {
      for (let left = random.below(6); left > 0; left -= 1) plant.logs[random.below(3)].push(`sites/${random.below(25)}/heat`);
      if (random.below(40) === 0) sinks.push(plant.addSink(`sites/${sinks.length}/#`));
      await sleep(random.below(3));
    }
    await plant.untilRead(sinks);
    for (const { filter, taken } of sinks) assert.deepEqual(taken.toSorted(), plant.placesOf(filter).sort(), `seed ${seed}, ${filter}`);
    plant.isOver = true;
  };
  await Promise.all(Array.from({ length: 10 }, (_, seed) => run(seed)));
});

test('lookout: records that none of twenty sinks wants are decoded about once, and the sinks move past them', async (context) => {
  const plant = plantFor(context);
  const sinks = Array.from({ length: 20 }, (_, number) => plant.addSink(`sites/${number}/#`));
  await sleep(100);
  for (const log of plant.logs) log.push(...Array.from({ length: 300 }, () => 'meters/all'));
  await plant.untilRead(sinks);
  assert.ok(plant.decoded < 2 * 900, `${plant.decoded} records were decoded`);
});

test('lookout: a long backlog in one partition does not keep a sink from its record in another', async (context) => {
  const plant = plantFor(context);
  const sinks = ['a', 'b', 'c'].map((filter) => plant.addSink(filter));
  await sleep(100);
  plant.recordsOfReadMax = 50;
  plant.logs[0] = Array.from({ length: 1_000_000 }, () => 'x');
  plant.logs[2].push('c');
  await eventually('the sink has its record', () => sinks[2].taken.length === 1);
  assert.ok(plant.decoded < 10_000, `${plant.decoded} records came first`);
});

test('lookout: every sink notices records that retention has removed, and a partition that begins again', async (context) => {
  const plant = plantFor(context);
  const sinks = ['a', 'b', 'c'].map((filter) => plant.addSink(filter));
  await sleep(100);
  for (const log of plant.logs) log.push('x', 'x', 'x', 'x', 'x');
  plant.start = 2;
  await plant.untilRead(sinks);
  assert.deepEqual(
    sinks.map(({ missed }) => missed),
    [6, 6, 6],
  );
  plant.start = 0;
  plant.logs[0].length = 0;
  await plant.untilRead(sinks);
  plant.logs[0].push('b', 'x', 'x', 'x', 'x', 'x', 'c');
  await plant.untilRead(sinks);
  assert.deepEqual(
    sinks.map(({ taken }) => taken),
    [[], ['0.0'], ['0.6']],
  );
});
