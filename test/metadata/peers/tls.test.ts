import assert from 'node:assert/strict';
import dns, { type LookupAddress } from 'node:dns';
import { type TestContext, test } from 'node:test';
import type { ServiceError as CallError } from '@grpc/grpc-js';
import { Client, credentials, status } from '@grpc/grpc-js';
import { ManualClock } from '../../../src/base/clock.js';
import { HOST_LOOKUPS } from '../../../src/base/host-lookups.js';
import type { ForwardOutcome } from '../../../src/metadata/peers/forwards.js';
import type { PeerTls } from '../../../src/metadata/peers/peer-transport.js';
import { withoutOpenssl } from '../../harness/requirements.js';
import { eventually } from '../../resilience/deadline.js';
import { type Certificates, makeCertificates } from '../grpc/certificates.js';
import { BadWire } from './bad-wire.js';
import { numbered, PEER_TOKEN, PeerNode, RawPeer } from './peer-node.js';

const certificates: Certificates | null = makeCertificates();
const options = { skip: withoutOpenssl() };

function tlsOf(pair: 'server' | 'client' | 'stranger'): PeerTls {
  assert.ok(certificates !== null);
  return { ...certificates[pair], ca: certificates.ca };
}

async function expectNoWay(context: TestContext, one: PeerNode, two: PeerNode): Promise<void> {
  two.admit = () => assert.fail('a hello came through');
  const wire = await BadWire.to(context, two.address);
  one.transport.setPeers(new Map([[2, wire.address]]));
  let outcome: ForwardOutcome | undefined;
  one.transport.forward(2, Buffer.of(1), 500, (given) => {
    outcome = given;
  });
  await eventually('it was tried a few times', () => wire.connections >= 4);
  assert.ok(!one.transport.isConnected(2));
  assert.equal(outcome, 'not-sent');
}

test('peer TLS: nodes whose certificates the same authority signed are connected', options, async (context) => {
  const [one, two] = [await PeerNode.start(context, 1, tlsOf('client')), await PeerNode.start(context, 2, tlsOf('server'))];
  await one.dial(2, two.address);
  await two.dial(1, one.address);
  one.transport.send(2, [numbered(1, 1000)]);
  await eventually('it arrives', () => two.messages.length === 1);
});

test('peer TLS: a node that shows the certificate of another authority does not come in', options, async (context) => {
  const [one, two] = [await PeerNode.start(context, 1, tlsOf('stranger')), await PeerNode.start(context, 2, tlsOf('server'))];
  await expectNoWay(context, one, two);
});

test('peer TLS: a certificate that was renewed is shown with the next connection', options, async (context) => {
  const [one, two] = [await PeerNode.start(context, 1, tlsOf('stranger')), await PeerNode.start(context, 2, tlsOf('server'))];
  await expectNoWay(context, one, two);
  two.admit = () => null;
  one.transport.renew(tlsOf('client'));
  await one.untilConnected(2);
});

test('peer TLS: a node does not speak to a server with the certificate of another authority', options, async (context) => {
  const [one, two] = [await PeerNode.start(context, 1, tlsOf('client')), await PeerNode.start(context, 2, tlsOf('stranger'))];
  await expectNoWay(context, one, two);
});

test('peer TLS: a node without a certificate does not come in, nor does one with it to a port without', options, async (context) => {
  const [plain, safe] = [await PeerNode.start(context, 1), await PeerNode.start(context, 2, tlsOf('server'))];
  await expectNoWay(context, plain, safe);
  const [other, open] = [await PeerNode.start(context, 1, tlsOf('client')), await PeerNode.start(context, 2)];
  await expectNoWay(context, other, open);
});

test(
  "peer TLS: on the same port somebody without a certificate, or with a stranger's, reaches other methods and no peer",
  options,
  async (context) => {
    assert.ok(certificates !== null);
    const { ca, stranger } = certificates;
    const two = await PeerNode.start(context, 2, tlsOf('server'));
    two.admit = () => assert.fail('nobody greets');
    const address = two.address.replace('127.0.0.1', 'localhost'); // A TLS server name cannot be an IP address.
    for (const how of [credentials.createSsl(ca), credentials.createSsl(ca, stranger.key, stranger.cert)]) {
      const raw = new RawPeer(context, address, how);
      await eventually('it is turned away', () => raw.isOver);
      assert.equal(raw.code, status.UNAUTHENTICATED);
      const client = new Client(address, how);
      context.after(() => client.close());
      const identity = (bytes: Buffer): Buffer => bytes;
      const error = await new Promise<CallError | null>((resolve) => {
        client.makeUnaryRequest('/robustmq.v1.Cluster/Status', identity, identity, Buffer.of(), (failure) => resolve(failure));
      });
      assert.equal(error?.code, status.UNIMPLEMENTED, 'the server answers: it has no such method here');
    }
    assert.deepEqual(two.events(), ['metadata.no-certificate', 'metadata.no-certificate']);
    assert.equal(two.transport.acceptor.guestCount, 0);
  },
);

test('peer TLS: a node with a valid certificate also needs the token', options, async (context) => {
  const two = await PeerNode.start(context, 2, tlsOf('server'), undefined, PEER_TOKEN);
  for (const token of ['', 'another token']) {
    const one = await PeerNode.start(context, 1, tlsOf('client'), undefined, token);
    await expectNoWay(context, one, two);
    one.end();
  }
  assert.deepEqual(new Set(two.events()), new Set(['metadata.wrong-token']));
  two.admit = () => null;
  const member = await PeerNode.start(context, 1, tlsOf('client'), undefined, PEER_TOKEN);
  await member.dial(2, two.address);
});

test('peer token: without TLS a node needs it too, and a node that has none admits no other', async (context) => {
  for (const own of [PEER_TOKEN, '']) {
    const two = await PeerNode.start(context, 2, null, undefined, own);
    for (const token of ['', 'another token']) {
      const raw = new RawPeer(context, two.address, undefined, token);
      await eventually('it is turned away', () => raw.isOver);
      assert.deepEqual([raw.code, raw.frames, two.transport.acceptor.guestCount], [status.UNAUTHENTICATED, [], 0]);
    }
  }
});

test('peer token: a stream without it is served during an upgrade, and ends when the token is demanded', async (context) => {
  const two = await PeerNode.start(context, 2, null, new ManualClock());
  two.demandsToken = false;
  const wrong = new RawPeer(context, two.address, undefined, 'another token');
  await eventually('another token is refused even then', () => wrong.code === status.UNAUTHENTICATED);
  const old = await new RawPeer(context, two.address, undefined, '').greet(1);
  two.transport.acceptor.review();
  assert.equal(two.transport.acceptor.guestCount, 1);
  two.demandsToken = true;
  two.transport.acceptor.review();
  await eventually('the stream has ended', () => old.isOver);
});

test('peer TLS: a certificate must have the name that was dialled, not only its address', options, async (context) => {
  context.mock.method(dns.promises, 'lookup', async () => [{ address: '127.0.0.1', family: 4 }]);
  const [one, two] = [await PeerNode.start(context, 1, tlsOf('client')), await PeerNode.start(context, 2, tlsOf('server'))];
  const wire = await BadWire.to(context, two.address);
  one.transport.setPeers(new Map([[2, wire.address.replace('127.0.0.1', 'other.test')]]));
  await eventually('it was tried a few times', () => wire.connections >= 3);
  assert.ok(!one.transport.isConnected(2));
  await one.dial(2, two.address.replace('127.0.0.1', 'localhost'));
});

test('peer names: a look-up that outlasts an attempt to connect serves the next attempt', async (context) => {
  const answers: ((addresses: LookupAddress[]) => void)[] = [];
  context.mock.method(dns.promises, 'lookup', () => new Promise((resolve) => answers.push(resolve)));
  const attempts = context.mock.method(HOST_LOOKUPS, 'addressesOf');
  const [one, two] = [await PeerNode.start(context, 1), await PeerNode.start(context, 2)];
  const address = two.address.replace('127.0.0.1', 'slow.test');
  for (const count of [1, 2]) {
    one.transport.setPeers(new Map([[2, address]]));
    await eventually('the attempt waits for the name', () => attempts.mock.callCount() >= count);
    one.transport.setPeers(new Map());
  }
  assert.equal(answers.length, 1);
  answers[0]([{ address: '127.0.0.1', family: 4 }]);
  await HOST_LOOKUPS.addressesOf('slow.test');
  await one.dial(2, address);
  assert.equal(answers.length, 2, 'the node connected while the second look-up had no answer');
});
