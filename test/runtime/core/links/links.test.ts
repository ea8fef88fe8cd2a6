import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { PushRows } from '../../../../src/broker/topics/messages/push-rows.js';
import { PUSH_SHARED_GROUP, RUN_PUBLISHER, RUN_TENANT, RUN_WORDS } from '../../../../src/broker/topics/messages/run-rows.js';
import { RunView } from '../../../../src/broker/topics/messages/run-view.js';
import type { PeerMessage } from '../../../../src/broker/topics/peer-messages.js';
import { APPENDED } from '../../../../src/broker/topics/publish/appended.js';
import { createRing } from '../../../../src/ring/layout.js';
import { Links, type PeerRings } from '../../../../src/runtime/core/links/links.js';
import type { LinkLimits } from '../../../../src/runtime/core/links/outbound-link.js';
import { ThreadCells } from '../../../../src/runtime/core/threads/thread-cells.js';
import { randomRuns } from '../../../seed.js';
import { FakeSpaces } from '../../fake-spaces.js';

const RING_BYTES = 4096;

interface Got {
  readonly from: number;
  readonly what:
    | PeerMessage
    | { kind: 'run'; group: number; tenant: number; publisher: number; version: number; count: number; bytes: number[] };
}

interface End {
  readonly links: Links;
  readonly spaces: FakeSpaces;
  readonly arena: Uint8Array;
  readonly got: Got[];
  readonly relieved: number[];
  readonly replaced: number[];
  readonly stuck: number[];
  turn(): void;
}

function openEnd(self: number, peers: (PeerRings | null)[], cells: ThreadCells, limits?: LinkLimits): End {
  const spaces = new FakeSpaces();
  const arena = Uint8Array.from({ length: 65_536 }, (_, index) => (index * 7) & 0xff);
  const links = new Links({ self, peers, fromMain: createRing(1024), cells, spaces, ...(limits === undefined ? {} : { limits }) });
  const end: End = {
    links,
    spaces,
    arena,
    got: [],
    relieved: [],
    replaced: [],
    stuck: [],
    turn: () => {
      links.receive();
      links.release();
      links.flush();
    },
  };
  links.onMessage = (from, what) => end.got.push({ from, what });
  links.onRuns = (from, received, first, last) => {
    const rows = Object.assign(new PushRows(0), received);
    const run = new RunView();
    for (let at = first; at < last; at += RUN_WORDS) {
      rows.load(at, run);
      const { logGroup, sequence, orderUs, publisherHash, version, count, space, bytes, offset, length } = run;
      const [tenant, publisher, group] = [RUN_TENANT, RUN_PUBLISHER, PUSH_SHARED_GROUP].map((word) => rows.words[at + word]);
      assert.deepEqual(spaces.read(space, offset, length), bytes.slice(offset, offset + length));
      assert.deepEqual([logGroup, sequence, orderUs, publisherHash], [7, 2 ** 40 + 3, 2 ** 50 + 7, -77]);
      end.got.push({
        from,
        what: { kind: 'run', group, tenant, publisher, version, count, bytes: [...bytes.subarray(offset, offset + length)] },
      });
    }
  };
  links.onLinkRelieved = (to) => end.relieved.push(to);
  links.onPeerReplaced = (peer) => end.replaced.push(peer);
  links.onPeerStuck = (peer) => end.stuck.push(peer);
  return end;
}

function openPair(limits?: LinkLimits): { a: End; b: End; cells: ThreadCells } {
  const cells = ThreadCells.create(2);
  const ab = createRing(RING_BYTES);
  const ba = createRing(RING_BYTES);
  const a = openEnd(0, [null, { incoming: ba, outgoing: ab }], cells, limits);
  const b = openEnd(1, [{ incoming: ab, outgoing: ba }, null], cells, limits);
  return { a, b, cells };
}

function forward(
  links: Links,
  to: number,
  sharedGroup: number,
  tenant: number,
  publisher: number,
  version: 4 | 5,
  count: number,
  bytes: Uint8Array,
  offset: number,
  length: number,
): boolean {
  const run = new RunView();
  run.set(0, bytes, offset, length, count, version);
  Object.assign(run, { publisher, publisherHash: -77, logGroup: 7, sequence: 2 ** 40 + 3, orderUs: 2 ** 50 + 7 });
  const rows = new PushRows(1);
  rows.store(0, run, tenant, sharedGroup);
  return links.forward(to, rows, 0, RUN_WORDS);
}

function settle(...ends: End[]): void {
  for (let round = 0; round < 1000 && ends.some((end) => end.links.hasWork); round += 1) for (const end of ends) end.turn();
}

test('links: a run arrives with its numbers and bytes, from every remainder of its place', () => {
  const { a, b } = openPair();
  for (const offset of [0, 1, 2, 3]) {
    for (const length of [2, 5, 160, 500]) {
      assert.equal(forward(a.links, 1, 11, 70_000, 3, 5, 9, a.arena, offset, length), true);
      a.links.flush();
      b.turn();
      const bytes = [...a.arena.subarray(offset, offset + length)];
      assert.deepEqual(b.got.pop(), {
        from: 0,
        what: { kind: 'run', group: 11, tenant: 70_000, publisher: 3, version: 5, count: 9, bytes },
      });
    }
  }
});

test('links: bytes that are not in the arena arrive as well', () => {
  const { a, b } = openPair();
  const other = Uint8Array.of(1, 2, 3, 4, 5);
  forward(a.links, 1, 0, 1, 1, 4, 1, other, 1, 3);
  settle(a, b);
  assert.deepEqual(b.got[0].what.kind === 'run' && b.got[0].what.bytes, [2, 3, 4]);
});

test('links: control messages keep their binary fields', () => {
  const { a, b } = openPair();
  const message = { topic: 't', frame: Uint8Array.of(0x30, 0, 255), version: 5, receivedAtMs: Date.now(), expiresAtMs: 0 } as const;
  a.links.send(1, { kind: 'interest-added', ticket: 7, retained: [message], more: [] });
  a.links.send(1, { kind: 'response', ticket: 8, body: { key: 'é', state: null } });
  settle(a, b);
  const [first, second] = b.got.map((got) => got.what);
  assert.ok(first.kind === 'interest-added');
  assert.deepEqual(
    { ...first, retained: first.retained.map((each) => ({ ...each, frame: [...each.frame] })) },
    { kind: 'interest-added', ticket: 7, retained: [{ ...message, frame: [0x30, 0, 255] }], more: [] },
  );
  assert.deepEqual(second, { kind: 'response', ticket: 8, body: { key: 'é', state: null } });
});

test('links: a response that is sent in pieces arrives as one array of bytes, however long they are', async () => {
  await fc.assert(
    fc.property(fc.array(fc.uint8Array({ maxLength: 1500, size: 'max' }), { maxLength: 8 }), (pieces) => {
      const { a, b } = openPair();
      a.links.send(1, { kind: 'response', ticket: 70_000, pieces });
      settle(a, b);
      const [{ what }] = b.got;
      assert.ok(what.kind === 'response' && what.body instanceof Uint8Array);
      assert.deepEqual([b.got.length, what.ticket, Buffer.from(what.body)], [1, 70_000, Buffer.concat(pieces)]);
    }),
    randomRuns(),
  );
});

test('links: what is longer than a record of the ring comes in parts, and gives its space back', () => {
  const { a, b } = openPair();
  const spacesBefore = b.spaces.count;
  const state = Uint8Array.from({ length: 20_000 }, (_, index) => index & 0xff);
  forward(a.links, 1, 0, 5, 6, 4, 2, a.arena, 3, 30_000);
  a.links.send(1, { kind: 'response', ticket: 1, body: state });
  forward(a.links, 1, 0, 5, 6, 4, 1, a.arena, 0, 10);
  settle(a, b);
  assert.deepEqual(
    b.got.map((got) => got.what.kind),
    ['run', 'response', 'run'],
  );
  const [run, response] = b.got.map((got) => got.what);
  assert.ok(run.kind === 'run' && response.kind === 'response' && response.body instanceof Uint8Array);
  assert.deepEqual(run.bytes, [...a.arena.subarray(3, 30_003)]);
  assert.deepEqual([...response.body], [...state]);
  assert.equal(b.spaces.count, spacesBefore);
});

test('links: a full ring congests the link, nothing is lost, and the sender is told when it is over', () => {
  const { a, b } = openPair();
  let sent = 0;
  while (forward(a.links, 1, 0, sent, 0, 4, 1, a.arena, 0, 200)) sent += 1;
  sent += 1; // The one that was taken and answered with false.
  for (; sent < 100; sent += 1) assert.equal(forward(a.links, 1, 0, sent, 0, 4, 1, a.arena, 0, 200), false);
  a.links.flush();
  assert.deepEqual(a.relieved, []);
  assert.ok(a.links.bytesWaiting > 0);
  settle(a, b);
  assert.deepEqual(a.relieved, [1]);
  assert.equal(a.links.bytesWaiting, 0);
  assert.deepEqual(
    b.got.map((got) => got.what.kind === 'run' && got.what.tenant),
    Array.from({ length: 100 }, (_, index) => index),
  );
  assert.equal(forward(a.links, 1, 0, 0, 0, 4, 1, a.arena, 0, 200), true);
});

test('links: runs beyond the limit are dropped and counted, control messages still go, and beyond theirs the peer is stuck', () => {
  const { a } = openPair({ runBytesMax: 8192, bytesMax: 9000 });
  for (let index = 0; index < 200; index += 1) forward(a.links, 1, 0, index, 0, 4, 3, a.arena, 0, 200);
  assert.ok(a.links.droppedMessages > 0);
  assert.equal(a.links.droppedMessages % 3, 0);
  assert.deepEqual(a.stuck, []);
  for (let index = 0; index < 200; index += 1) a.links.send(1, { kind: 'interest-remove', filter: 'a/b' });
  assert.deepEqual(a.stuck, [1]);
});

test('links: behind logged runs that were dropped the peer hears so, once until a session is answered', () => {
  const { a, b } = openPair({ runBytesMax: 8192, bytesMax: 9000 });
  const flood = (): void => {
    for (let index = 0; index < 200; index += 1) forward(a.links, 1, 0, index, 0, 4, 3, a.arena, 0, 200);
  };
  flood();
  assert.ok(a.links.isFull(1));
  a.links.send(1, { kind: 'response', ticket: 1, body: null });
  flood();
  for (let turn = 0; turn < 20; turn += 1) for (const end of [a, b]) end.turn();
  assert.deepEqual(
    b.got.slice(-4).map(({ what }) => what.kind),
    ['run', 'runs-dropped', 'response', 'runs-dropped'],
  );
});

test('links: a replaced peer is told of once, its last words come first, and the link to its successor is empty', () => {
  const { a, b, cells } = openPair();
  while (forward(a.links, 1, 0, 1, 1, 4, 1, a.arena, 0, 300));
  b.links.send(0, { kind: 'interest-remove', filter: 'last words' });
  const incoming = createRing(RING_BYTES);
  const outgoing = createRing(RING_BYTES);
  let submits = 0;
  a.links.replacePeer(1, { incoming, outgoing }, () => {
    submits += 1;
    assert.deepEqual(a.replaced, []);
  });
  assert.equal(submits, 1);
  assert.deepEqual(a.got, [{ from: 1, what: { kind: 'interest-remove', filter: 'last words' } }]);
  assert.deepEqual(a.replaced, [1]);
  assert.deepEqual(a.relieved, [1]);

  const successor = openEnd(1, [{ incoming: outgoing, outgoing: incoming }, null], cells);
  successor.links.send(0, { kind: 'interest-remove', filter: 'hello' });
  a.links.send(1, { kind: 'interest-told' });
  settle(a, successor);
  assert.deepEqual(successor.got, [{ from: 0, what: { kind: 'interest-told' } }]);
  assert.equal(a.got.length, 2);
});

test('links: everything arrives once and in order, however the two sides take turns', async () => {
  const step = fc.oneof(
    fc.record({ kind: fc.constant('run' as const), size: fc.integer({ min: 2, max: 3000 }) }),
    fc.record({ kind: fc.constant('control' as const), size: fc.integer({ min: 0, max: 3000 }) }),
    fc.record({ kind: fc.constant('flush' as const), size: fc.constant(0) }),
    fc.record({ kind: fc.constant('receive' as const), size: fc.constant(0) }),
  );
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 120 }), (steps) => {
      const { a, b } = openPair();
      let sent = 0;
      for (const { kind, size } of steps) {
        if (kind === 'run') forward(a.links, 1, 0, sent++, 0, 4, 1, a.arena, size & 3, size);
        else if (kind === 'control') a.links.send(1, { kind: 'response', ticket: sent++, body: 'x'.repeat(size) });
        else if (kind === 'flush') a.links.flush();
        else b.turn();
      }
      a.links.flush();
      settle(a, b);
      const order = b.got.map(({ what }) => (what.kind === 'run' ? what.tenant : what.kind === 'response' ? what.ticket : -1));
      assert.deepEqual(
        order,
        Array.from({ length: sent }, (_, index) => index),
      );
    }),
    randomRuns(150),
  );
});

test('links: a message is not overtaken by one that it led to on another shard, also when the stamps wrap around', () => {
  const cells = ThreadCells.create(3);
  const rings = [0, 1, 2].map(() => [0, 1, 2].map(() => createRing(RING_BYTES)));
  const peersOf = (self: number): (PeerRings | null)[] =>
    [0, 1, 2].map((peer) => (peer === self ? null : { incoming: rings[peer][self], outgoing: rings[self][peer] }));
  const [watcher, ...senders] = [0, 1, 2].map((self) => openEnd(self, peersOf(self), cells));
  const numbered = (number: number): PeerMessage => ({ kind: 'interest-remove', filter: String(number) });
  let stamp = 2 ** 27 - 10;
  cells.takeSendStamp = () => stamp++;
  // Each sender tells the watcher a number, and only then lets the other one go on. All of it is within one turn of each.
  for (let number = 0; number < 40; number += 1) {
    const { links } = senders[number % 2];
    links.receive();
    links.send(0, numbered(number));
    links.send(2 - (number % 2), numbered(number));
  }
  watcher.turn();
  assert.deepEqual(
    watcher.got.map(({ what }) => what),
    Array.from({ length: 40 }, (_, number) => numbered(number)),
  );
});

test('links: the short runs of a turn take one record, and a control message stays between its neighbours', () => {
  const cells = ThreadCells.create(2);
  const [ab, ba] = [createRing(), createRing()];
  const a = openEnd(0, [null, { incoming: ba, outgoing: ab }], cells);
  const b = openEnd(1, [{ incoming: ab, outgoing: ba }, null], cells);
  const sent: Got['what'][] = [];
  for (let tenant = 0; tenant < 200; tenant += 1) {
    forward(a.links, 1, 0, tenant, 1, 4, 1, a.arena, tenant, tenant + 2);
    sent.push({ kind: 'run', group: 0, tenant, publisher: 1, version: 4, count: 1, bytes: [...a.arena.subarray(tenant, 2 * tenant + 2)] });
    if (tenant !== 99) continue;
    a.links.send(1, { kind: 'interest-told' });
    sent.push({ kind: 'interest-told' });
  }
  settle(a, b);
  assert.deepEqual(
    b.got.map(({ what }) => what),
    sent,
  );
  assert.equal(b.links.traffic.records, 3);
});

test('links: the answers to consecutive tickets are one range, and an exception splits it', () => {
  const { a, b } = openPair();
  const ranges: number[][] = [];
  b.links.onAppended = (_from, ...range) => ranges.push(range);
  for (let ticket = 100; ticket < 1100; ticket += 1) a.links.answerAppend(1, ticket, ticket === 500 ? APPENDED.full : APPENDED.durable);
  const scattered = Array.from({ length: 500 }, (_, at) => [2000 + 2 * at, 1, APPENDED.durable]);
  for (const [ticket] of scattered) a.links.answerAppend(1, ticket, APPENDED.durable);
  a.links.flush();
  settle(a, b);
  assert.deepEqual(ranges, [[100, 400, APPENDED.durable], [500, 1, APPENDED.full], [501, 599, APPENDED.durable], ...scattered]);
});
