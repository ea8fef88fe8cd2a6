import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SYSTEM_LOOP } from '../../../../src/base/event-loop.js';
import { splitPacket } from '../../../../src/runtime/cluster/hub/packet.js';
import type { HubNotice, HubRequest } from '../../../../src/runtime/cluster/hub/ports.js';
import { Channel } from '../../../../src/runtime/cluster/member/channel.js';
import { readNote, readReports, readState } from '../../../../src/runtime/cluster/member/forms.js';
import { FRAME, type Frame, packValue } from '../../../../src/runtime/cluster/member/frames.js';
import { PacketWriter } from '../../../../src/runtime/cluster/member/packet-writer.js';

const NEXT_ROUND = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

function headTo(thread: number) {
  return { thread, kind: FRAME.control, from: 1, to: 20_000 + thread, incarnation: 70 + thread, extra: -1 };
}

function packetOf(...bodies: readonly Uint8Array[]): Uint8Array {
  const writer = new PacketWriter(0);
  for (const body of bodies) writer.add(headTo(0), [body]);
  return writer.take();
}

/** A channel that is linked to node 2. */
function openChannel(onFrame: (frame: Frame) => void) {
  const requests: HubRequest[] = [];
  const unlinked: number[] = [];
  const ignore = (): void => {};
  const channel = new Channel(0, SYSTEM_LOOP, {
    onLinked: ignore,
    onUnlinked: (node) => unlinked.push(node),
    onFrame,
    onRoundEnd: ignore,
    onSent: ignore,
  });
  const hub = { tell: (_notice: HubNotice): void => {} };
  channel.attach({ post: (request) => requests.push(request), onNotice: (take) => Object.assign(hub, { tell: take }), close: ignore });
  hub.tell({ kind: 'linked', node: 2, session: 5 });
  return { channel, hub, requests, unlinked };
}

test('packets: a body for three threads of a node is sent once, and each thread gets it with its own head', async () => {
  const writer = new PacketWriter(4);
  const body = new Uint8Array(1001).fill(7);
  for (const thread of [0, 1, 2]) writer.add(headTo(thread), [body.subarray(0, 1), body.subarray(1)]);
  writer.add(headTo(1), [new Uint8Array(1001).fill(8)]);
  const packet = writer.take();
  assert.ok(packet.length < 2200, `${packet.length} bytes`);
  const got: unknown[] = [];
  const { hub } = openChannel(({ source, to, incarnation, extra, bytes, at, end }) =>
    got.push([source, to, incarnation, extra, end - at, bytes[end - 1]]),
  );
  for (const bytes of splitPacket(packet, [0, 1, 2]).values()) hub.tell({ kind: 'packet', node: 2, bytes });
  await NEXT_ROUND();
  assert.deepEqual(got, [
    [4, 20_000, 70, -1, 1001, 7],
    [4, 20_001, 71, -1, 1001, 7],
    [4, 20_001, 71, -1, 1001, 8],
    [4, 20_002, 72, -1, 1001, 7],
  ]);
});

test('channel: the frames of one round leave as one packet, and count as waiting until the hub has sent them', async () => {
  const { channel, hub, requests } = openChannel(() => {});
  await NEXT_ROUND();
  for (const node of [2, 2, 3]) channel.send(node, headTo(0), [new Uint8Array(8)]);
  await NEXT_ROUND();
  assert.deepEqual([requests.length, channel.bytesWaitingFor(2, 0), channel.bytesWaitingFor(3, 0)], [1, 64, 0]);
  hub.tell({ kind: 'sent', node: 2, session: 4, bytes: 1000 });
  hub.tell({ kind: 'sent', node: 2, session: 5, bytes: 64 });
  await NEXT_ROUND();
  assert.equal(channel.bytesWaitingFor(2, 0), 0);
});

for (const [name, read] of Object.entries({ state: readState, report: readReports, note: readNote }))
  for (const [fault, body] of [
    ['cannot be decoded', Uint8Array.of(0xdd, 0xff)],
    ['has the wrong form', Uint8Array.from(packValue([{ kind: 'fill', lane: -1 }]))],
  ] as const)
    test(`channel: a ${name} that ${fault} ends the link, and nothing after it is read`, async () => {
      let frames = 0;
      const { hub, requests, unlinked } = openChannel((frame) => {
        frames += 1;
        read(frame);
      });
      for (let count = 0; count < 2; count += 1) hub.tell({ kind: 'packet', node: 2, bytes: packetOf(body, body) });
      await NEXT_ROUND();
      assert.deepEqual([frames, unlinked, requests.map(({ kind }) => kind)], [1, [2], ['reset']]);
    });
