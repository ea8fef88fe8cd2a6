import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EVENT } from '../../src/transport/ports.js';
import { eventually } from '../resilience/deadline.js';
import { publish } from './mqtt-bytes.js';
import { Probe, type VirtualPeer } from './probe.js';
import { type CreateUnderTest, withTransport } from './under-test.js';

export function topicConformance(name: string, create: CreateUnderTest): void {
  test(`${name}: a topic has one number, however it comes in`, async () => {
    await withTransport(create, {}, async ({ transport }) => {
      const probe = new Probe(transport);
      const fromCode = transport.internTopic(Buffer.from('plant/été'));
      const peer = probe.open();
      assert.equal(await numberOf(probe, peer, 'plant/été'), fromCode);
      assert.equal(transport.topicName(fromCode), 'plant/été');
      assert.ok(fromCode >= 0 && fromCode < transport.topicsMax);
      assert.notEqual(await numberOf(probe, peer, 'plant/ete'), fromCode);
    });
  });

  test(`${name}: it is known when each topic was named last`, async () => {
    await withTransport(create, {}, async ({ transport }) => {
      const probe = new Probe(transport);
      const peer = probe.open();
      const numbers = [await numberOf(probe, peer, 'old'), await numberOf(probe, peer, 'new')];
      const ticks = new Int32Array(4).fill(-1);
      const before = transport.now();
      await eventually('time passes', () => transport.now() > before + 1);
      const now = transport.now();
      await numberOf(probe, peer, 'new');
      assert.equal(transport.topicTicks(0, ticks), 2);
      assert.ok(ticks[numbers[0]] <= before && ticks[numbers[1]] >= now, ticks.join());
      assert.deepEqual([ticks[2], ticks[3]], [-1, -1]);
      assert.equal(transport.topicTicks(1, ticks), 2);
      assert.ok(ticks[0] >= now, 'from a number on');
    });
  });

  test(`${name}: what is not a topic name has no number`, async () => {
    await withTransport(create, {}, async ({ transport }) => {
      new Probe(transport);
      for (const bytes of [
        Buffer.from(''),
        Buffer.from('a/+'),
        Buffer.from('#'),
        Buffer.from([0]),
        Buffer.from([0xff]),
        Buffer.from([0xed, 0xbf, 0xbf]),
      ]) {
        assert.equal(transport.internTopic(bytes), -1, bytes.toString('hex'));
      }
      for (const text of ['/', 'a//b', '$SYS/x', ' ', '\ufeff', '\uffff', '\u{10ffff}', 'x'.repeat(65535)]) {
        const topic = transport.internTopic(Buffer.from(text));
        assert.ok(topic >= 0, `${text.slice(0, 10)} is a topic name`);
        assert.equal(transport.topicName(topic), text);
      }
    });
  });

  test(`${name}: every byte of a long topic name is checked`, async () => {
    await withTransport(create, {}, async ({ transport }) => {
      new Probe(transport);
      for (let at = 0; at < 19; at += 1)
        for (let byte = 0; byte < 256; byte += 1) {
          const bytes = Buffer.alloc(19, 'a');
          bytes[at] = byte;
          const isAllowed = byte >= 0x20 && byte < 0x7f && !'+#'.includes(String.fromCharCode(byte));
          assert.equal(transport.internTopic(bytes) >= 0, isAllowed, bytes.toString('hex'));
        }
    });
  });

  test(`${name}: a full table evicts, and the generation of a number tells`, async () => {
    await withTransport(create, { topicsMax: 16 }, async ({ transport }) => {
      const probe = new Probe(transport);
      const peer = probe.open();
      const given = new Map<number, { name: string; generation: number }>();
      let evicted = 0;
      for (let i = 0; i < 200; i += 1) {
        const name = `topic/${i}`;
        const number = await numberOf(probe, peer, name);
        assert.equal(transport.topicName(number), name);
        const generation = transport.topicGenerations[number];
        const earlier = given.get(number);
        if (earlier !== undefined) {
          assert.notEqual(earlier.generation, generation, 'a number given again has another generation');
          evicted += 1;
        }
        given.set(number, { name, generation });
      }
      assert.ok(given.size <= 16);
      assert.ok(evicted >= 200 - 16);
    });
  });

  test(`${name}: more topics in one burst than the table holds: every row is right in its turn`, async () => {
    await withTransport(create, { topicsMax: 16 }, async ({ transport }) => {
      const probe = new Probe(transport);
      const peer = probe.open();
      const wrong: string[] = [];
      let met = 0;
      probe.onRow = (row) => {
        if (row.kind !== EVENT.publish) return;
        const said = row.bytes.subarray(4, 4 + (row.extra >> 8)).toString();
        if (transport.topicName(row.number) !== said) wrong.push(said);
        met += 1;
      };
      const names = Array.from({ length: 100 }, (_, i) => `burst/${i}`);
      peer.push(Buffer.concat(names.map((topic) => publish({ topic }))));
      await probe.until(() => met >= names.length, 'all rows');
      assert.deepEqual(wrong, []);
    });
  });
}

async function numberOf(probe: Probe, peer: VirtualPeer, topic: string): Promise<number> {
  const before = probe.rowsOf(peer.connection, EVENT.publish).length;
  peer.push(publish({ topic }));
  const row = await probe.untilRow(peer.connection, EVENT.publish, before + 1);
  return row.number;
}
