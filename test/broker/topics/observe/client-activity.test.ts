import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ClientActivity } from '../../../../src/broker/topics/observe/client-activity.js';
import { PublishedTopics } from '../../../../src/broker/topics/observe/published-topics.js';
import { RateCounter } from '../../../../src/broker/topics/observe/rate-counter.js';

const START_MS = 1_700_000_001_234;

test('rate counter: a steady sender has its true rate at any moment, and the rate falls to 0 after it stops', () => {
  const counter = new RateCounter(START_MS);
  let nowMs = START_MS;
  for (let step = 1; step <= 300; step += 1) {
    nowMs += 100;
    counter.add(40, 4000, nowMs);
    if (step < 10) continue;
    assert.ok(Math.abs(counter.messagesRate(nowMs) - 400) <= 8, `${counter.messagesRate(nowMs)} after ${step} steps`);
    assert.ok(Math.abs(counter.bytesRate(nowMs) - 40_000) <= 800);
  }
  assert.deepEqual([counter.messagesRate(nowMs + 10_000), counter.messages], [0, 12_000]);
});

test('rate counter: a clock that is set back does not inflate the rate', () => {
  const counter = new RateCounter(START_MS);
  let nowMs = START_MS - 3_600_000;
  for (let step = 0; step < 600; step += 1) {
    nowMs += 100;
    counter.add(1, 1, nowMs);
  }
  assert.ok(Math.abs(counter.messagesRate(nowMs) - 10) < 1);
});

test('client activity: a connection remembers 256 streams, counts the records of all, and makes room when some are stale', () => {
  const activity = new ClientActivity(START_MS);
  const write = (name: string, nowMs: number): void => activity.wrote({ name, isInternal: false, filters: [] }, 1, 10, nowMs);
  for (let at = 0; at < 1000; at += 1) write(`s${at}`, START_MS);
  assert.deepEqual([activity.usesOf('write-stream').size, activity.inbound.messages, activity.isCut], [256, 1000, true]);
  write('s0', START_MS + 59_000);
  write('new', START_MS + 61_000);
  assert.deepEqual([...activity.usesOf('write-stream').keys()], ['s0', 'new']);
});

test('published topics: up to eight topics are all known with their QoS, and more are sampled', () => {
  const published = new PublishedTopics(0, { topic: 't0', qos: 1, retain: 1 });
  for (let run = 0; run < 100; run += 1) published.note(run % 8, { topic: `t${run % 8}`, qos: 1, retain: 1 }, START_MS);
  assert.deepEqual([published.list().length, published.isCut, published.list()[7]], [8, false, { topic: 't7', qos: 1, isRetained: true }]);
  for (let topic = 8; topic < 1000; topic += 1) published.note(topic, { topic: `t${topic}`, qos: 0, retain: 0 }, START_MS);
  assert.deepEqual([published.list().length, published.isCut, published.has('t8'), published.has('t9')], [8, true, true, false]);
  published.note(9, { topic: 't9', qos: 0, retain: 0 }, START_MS + 1000);
  assert.ok(published.has('t9'));
});
