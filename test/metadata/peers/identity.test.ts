import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { ManualClock } from '../../../src/base/clock.js';
import { decodeRefusal, encodeHello, FRAME, PING } from '../../../src/metadata/peers/frames.js';
import { withoutOpenssl } from '../../harness/requirements.js';
import { eventually } from '../../resilience/deadline.js';
import { TestAuthority } from '../../runtime/test-authority.js';
import { BadWire } from './bad-wire.js';
import { PeerNode, RawPeer } from './peer-node.js';

/** Calls as a process of node 1, and waits for the first frame of the response. */
async function call(context: TestContext, node: PeerNode, incarnation: string, to = node.id, address = 'a:1'): Promise<RawPeer> {
  const peer = new RawPeer(context, node.address);
  peer.stream.write(encodeHello({ clusterId: 'c', nodeId: 1, uuid: 'u1', caller: { to, address, incarnation } }));
  await eventually('the node responds', () => peer.frames.length > 0);
  return peer;
}

test('peer identity: a clone is refused while its original is heard, and the original keeps its stream', async (context) => {
  const two = await PeerNode.start(context, 2, null, new ManualClock());
  const [original, clone] = [await call(context, two, 'original'), await call(context, two, 'clone')];
  for (let second = 1; second <= 4; second += 1) {
    original.stream.write(PING);
    await eventually('the ping is answered', () => original.frames.length > second + 1);
    two.transport.acceptor.onTick(1000);
  }
  await eventually('the clone is refused', () => clone.isOver);
  assert.equal(decodeRefusal(clone.frames[clone.frames.length - 1]).code, 'duplicate');
  assert.equal(two.transport.acceptor.guestOf(1)?.caller?.incarnation, 'original');
});

test('peer identity: an original that has been idle is asked for signs of life, and keeps its stream', async (context) => {
  const [one, two] = [await PeerNode.start(context, 1), await PeerNode.start(context, 2, null, new ManualClock())];
  const { acceptor } = two.transport;
  await one.dial(2, two.address);
  const original = acceptor.guestOf(1);
  acceptor.onTick(4000);
  await call(context, two, 'clone');
  assert.equal(acceptor.guestOf(1), original);
});

test('peer identity: a restarted node replaces a former process whose stream was never closed', async (context) => {
  const two = await PeerNode.start(context, 2, null, new ManualClock());
  const [former, restarted] = [await call(context, two, 'former'), await call(context, two, 'restarted')];
  two.transport.acceptor.onTick(2000);
  await eventually('it is welcome', () => former.isOver && restarted.frames.at(-1)?.[0] === FRAME.welcome);
  assert.equal((await call(context, two, 'restarted')).frames[0][0], FRAME.welcome, 'the same process never waits');
});

test('peer identity: a process at another address is admitted only when the former stream has timed out', async (context) => {
  const two = await PeerNode.start(context, 2, null, new ManualClock());
  const { acceptor } = two.transport;
  await call(context, two, 'former');
  await call(context, two, 'moved', 2, 'b:1');
  acceptor.onTick(9000);
  assert.equal(acceptor.guestOf(1)?.caller?.incarnation, 'former');
  acceptor.onTick(1001);
  assert.equal(acceptor.guestOf(1)?.caller?.incarnation, 'moved');
});

test('peer identity: a call that was meant for another node does not replace the stream of the caller', async (context) => {
  const two = await PeerNode.start(context, 2, null, new ManualClock());
  await call(context, two, 'one');
  const stray = await call(context, two, 'one', 3);
  await eventually('the stray call has ended', () => stray.isOver);
  assert.equal(two.transport.acceptor.guestOf(1)?.caller?.to, 2);
});

test('peer identity: a certificate without the IP address counts only if it has the peer name', {
  skip: withoutOpenssl(),
}, async (context) => {
  const authority = new TestAuthority('ours');
  authority.issue('node', '/CN=node', 'DNS:*.nodes.example');
  const [cert, key, ca] = ['node.pem', 'node.key', 'ca.pem'].map((name) => readFileSync(authority.path(name)));
  const one = await PeerNode.start(context, 1, { cert, key, ca, peerName: 'other.example' });
  const two = await PeerNode.start(context, 2, { cert, key, ca });
  const wire = await BadWire.to(context, two.address);
  one.transport.setPeers(new Map([[2, wire.address]]));
  await eventually('it has tried several times', () => wire.connections >= 3);
  assert.ok(!one.transport.isConnected(2));
  one.transport.renew({ cert, key, ca, peerName: 'any.nodes.example' });
  await one.untilConnected(2);
});
