import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Receipt } from '../../../../src/broker/topics/clients/receipts.js';
import type { SessionState } from '../../../../src/broker/topics/clients/session.js';
import type { TopicConnection } from '../../../../src/broker/topics/clients/topic-connection.js';
import type { Will } from '../../../../src/broker/topics/sessions/will.js';
import { BareSession } from '../sessions/bare-session.js';

const CONNECTION = { id: 7, receiveMaximum: 10 } as TopicConnection;
const STEPS = {
  hold: (session: BareSession) => session.hold(),
  connect: (session: BareSession) =>
    session.becomeConnecting(CONNECTION, { version: 5, packetBytesMax: 1000, isMetered: false, expirySeconds: 60 }, 10, 1000),
  admit: (session: BareSession) => session.becomeOnline(),
  leave: (session: BareSession) => session.becomeOffline(),
  end: (session: BareSession) => session.becomeOver(),
};
type Step = keyof typeof STEPS;

function after(...steps: Step[]): BareSession {
  const session = new BareSession('device');
  for (const step of steps) STEPS[step](session);
  return session;
}

test('session: each state allows exactly the transitions of the drawing', () => {
  const cases: [Step[], Partial<Record<Step, SessionState>>][] = [
    [[], { hold: 'offline' }],
    [['hold'], { connect: 'connecting', end: 'ended' }],
    [['hold', 'connect'], { admit: 'online', leave: 'offline' }],
    [['hold', 'connect', 'admit'], { leave: 'offline' }],
    [['hold', 'end'], {}],
  ];
  for (const [before, allowed] of cases)
    for (const step of Object.keys(STEPS) as Step[]) {
      if (allowed[step] === undefined) assert.throws(() => after(...before, step), /changes its state only/, `${before} ${step}`);
      else assert.equal(after(...before, step).state, allowed[step]);
    }
});

test('session: a copy that its front has lost takes no connection, and leaves instead of ending', () => {
  const [refusing, leaving] = [after('hold'), after('hold')];
  refusing.loseHolding();
  assert.throws(() => STEPS.connect(refusing), /changes its state only/);
  leaving.loseHolding();
  leaving.becomeOver();
  assert.deepEqual([leaving.state, leaving.hasEnded], ['left', true]);
});

test('session: a connection cancels the will and the expiry, and has a slot only while it is online', () => {
  const session = after('hold');
  session.delayWill({ topic: 'gone' } as Will, 2000);
  session.expireAt(3000);
  STEPS.connect(session);
  assert.deepEqual([session.pendingWill, session.endsAtMs, session.slot], [null, 0, -1]);
  assert.throws(() => session.expireAt(3000), /without a connection/);
  session.becomeOnline();
  assert.deepEqual([session.slot, session.isReady], [7, false]);
  session.updateReady();
  assert.equal(session.isReady, true);
  session.becomeOffline();
  assert.deepEqual([session.connection, session.slot, session.isReady], [null, -1, false]);
});

test('session: it can sleep only while no part needs memory, and answers repetitions with its last QoS 2 publish', () => {
  const session = after('hold');
  const repeated = {} as Receipt;
  session.openReceived().add(1);
  assert.equal(session.canSleep, false);
  session.received?.remove(1);
  assert.equal(session.canSleep, true);
  session.beginQos2();
  session.beginQos2();
  session.holdRepeated(repeated);
  assert.deepEqual([session.endQos2(), session.canSleep], [null, false]);
  assert.deepEqual([session.endQos2(), session.canSleep], [[repeated], true]);
});
