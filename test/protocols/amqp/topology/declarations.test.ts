import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkRoom, LIMITS } from '../../../../src/protocols/amqp/topology/limits.js';
import type { Change } from '../../../../src/protocols/amqp/topology/ports.js';
import { longField } from '../../../../src/protocols/amqp/wire/fields.js';
import { bind, bindingOf, deleteExchange, exchange, policy, queue, unbind, VHOST } from './changes.js';
import { TopologyScene } from './topology-scene.js';

const Q = "queue 'q' in vhost '/'";
const NEW = "queue 'new' in vhost '/'";
const X = "exchange 'x' in vhost '/'";
const QUORUM = { 'x-queue-type': 'quorum' };
const STREAM = { 'x-queue-type': 'stream' };
const TTL = { 'x-message-ttl': 10 };
const DEFAULT = 'ACCESS_REFUSED - operation not permitted on the default exchange';

function failed(text: string): string {
  return `PRECONDITION_FAILED - ${text}`;
}

function locked(name: string): string {
  return (
    `RESOURCE_LOCKED - cannot obtain exclusive access to locked queue '${name}' in vhost '/'. It could be originally declared on another ` +
    'connection or the exclusive property value does not match that of the original declaration.'
  );
}

async function expectAll(at: TopologyScene, cases: readonly (readonly [Change, string])[]): Promise<void> {
  for (const [change, answer] of cases) assert.equal(await at.change(change), answer);
}

test("amqp declarations: exchanges are checked and compared with RabbitMQ's texts", () =>
  TopologyScene.play(async (at) => {
    await at.make(exchange('x'), queue('q'), bind('x', 'q'));
    await expectAll(at, [
      [exchange('x', 'direct', { other: 1 }), 'unchanged'],
      [exchange('amq.direct'), 'unchanged'],
      [exchange(''), DEFAULT],
      [exchange('amq.x'), "ACCESS_REFUSED - exchange name 'amq.x' contains reserved prefix 'amq.*'"],
      [exchange('x', 'odd'), failed("unknown exchange type 'odd'")],
      [exchange('x', 'topic'), failed(`inequivalent arg 'type' for ${X}: received 'topic' but current is 'direct'`)],
      [
        exchange('x', 'direct', {}, { isDurable: false }),
        failed(`inequivalent arg 'durable' for ${X}: received 'false' but current is 'true'`),
      ],
      [
        exchange('x', 'direct', {}, { isInternal: true }),
        failed(`inequivalent arg 'internal' for ${X}: received 'true' but current is 'false'`),
      ],
      [
        exchange('x', 'direct', { 'alternate-exchange': 'y' }),
        failed(`inequivalent arg 'alternate-exchange' for ${X}: received the value 'y' of type 'longstr' but current is none`),
      ],
      [
        exchange('y', 'direct', { 'alternate-exchange': 1 }),
        failed("invalid type 'signedint' for arg 'alternate-exchange' in exchange 'y' in vhost '/'"),
      ],
      [exchange('y', 'x-delayed-message'), failed("Invalid argument, 'x-delayed-type' must be an existing exchange type")],
      [exchange('y', 'x-consistent-hash', { 'hash-property': 'type' }), failed('Unsupported property: type')],
      [exchange('y'.repeat(256)), failed('exchange name is longer than 255 bytes')],
      [deleteExchange(''), DEFAULT],
      [deleteExchange('amq.x'), "ACCESS_REFUSED - deletion of system exchange 'amq.x' in vhost '/' not allowed"],
      [deleteExchange('x', true), failed(`${X} in use`)],
      [deleteExchange('x'), 'changed'],
      [deleteExchange('x'), 'unchanged'],
    ]);
  }));

test("amqp declarations: queues are checked and compared with RabbitMQ's texts", () =>
  TopologyScene.play(async (at) => {
    const owner = at.topologyOf().newOwner();
    await at.make(queue('q', TTL), queue('own', {}, { isExclusive: true }, owner));
    const invalid = (name: string, fault: string): string => failed(`invalid arg '${name}' for ${NEW}: ${fault}`);
    await expectAll(at, [
      [queue('q', { 'x-message-ttl': longField(10), 'x-queue-type': 'classic', 'x-consumer-timeout': 1, unknown: 1 }), 'unchanged'],
      [queue('q'), failed(`inequivalent arg 'x-message-ttl' for ${Q}: received none but current is the value '10' of type 'signedint'`)],
      [queue('q', { 'x-message-ttl': 11 }), failed(`inequivalent arg 'x-message-ttl' for ${Q}: received '11' but current is '10'`)],
      [queue('q', { ...TTL, ...QUORUM }), failed(`inequivalent arg 'x-queue-type' for ${Q}: received 'quorum' but current is 'classic'`)],
      [queue('q', TTL, { isAutoDelete: true }), failed(`inequivalent arg 'auto_delete' for ${Q}: received 'true' but current is 'false'`)],
      [queue('q', TTL, { isExclusive: true }), locked('q')],
      [queue('own', {}, { isExclusive: true, isDurable: false }, owner), 'unchanged'],
      [queue('own', {}, {}, owner), locked('own')],
      [queue('own', {}, { isExclusive: true }), locked('own')],
      [queue('amq.q'), "ACCESS_REFUSED - queue name 'amq.q' contains reserved prefix 'amq.*'"],
      [queue('new', { 'x-expires': 0 }), invalid('x-expires', '{value_zero,0}')],
      [queue('new', { 'x-message-ttl': '1' }), invalid('x-message-ttl', '"expected integer, got longstr"')],
      [queue('new', { 'x-message-ttl': longField(2 ** 40) }), invalid('x-message-ttl', `{value_too_large,${2 ** 40}}`)],
      [queue('new', { 'x-max-length': -1 }), invalid('x-max-length', '{value_negative,-1}')],
      [queue('new', { 'x-max-priority': 256 }), invalid('x-max-priority', '{max_value_exceeded,256}')],
      [queue('new', { 'x-overflow': 'spill' }), invalid('x-overflow', 'invalid_overflow')],
      [queue('new', { 'x-dead-letter-routing-key': 'k' }), invalid('x-dead-letter-routing-key', 'routing_key_but_no_dlx_defined')],
      [queue('new', { 'x-single-active-consumer': 1 }), invalid('x-single-active-consumer', '{unacceptable_type,signedint}')],
      [queue('new', { 'x-queue-type': 'heap' }), invalid('x-queue-type', `"unsupported queue type 'heap'"`)],
      [queue('new', { ...STREAM, 'x-max-age': '7' }), invalid('x-max-age', 'invalid_max_age')],
      [queue('new', { ...STREAM, ...TTL }), failed(`invalid arg 'x-message-ttl' for ${NEW} of queue type rabbit_stream_queue`)],
      [queue('new', { 'x-delivery-limit': 1 }), failed(`invalid arg 'x-delivery-limit' for ${NEW} of queue type rabbit_classic_queue`)],
      [queue('new', QUORUM, { isExclusive: true }), failed(`invalid property 'exclusive-owner' for ${NEW}`)],
      [queue('new', QUORUM, { isDurable: false }), failed(`invalid property 'non-durable' for ${NEW}`)],
      [queue('new', STREAM, { isAutoDelete: true }), failed(`invalid property 'auto-delete' for ${NEW}`)],
      [queue('new', { long: 'x'.repeat(20_000) }), failed(`the arguments of ${NEW} have 20010 bytes, and at most 16384 are allowed`)],
    ]);
    assert.deepEqual(at.names(), ['own', 'q']);
  }));

test('amqp declarations: bindings need both ends, and differ by their arguments', () =>
  TopologyScene.play(async (at) => {
    await at.make(queue('q'), queue('own', {}, { isExclusive: true }, at.topologyOf().newOwner()), exchange('hash', 'x-consistent-hash'));
    await expectAll(at, [
      [bind('x', 'none'), `NOT_FOUND - no ${X}`],
      [bind('amq.direct', 'new'), `NOT_FOUND - no ${NEW}`],
      [bind('', 'q'), DEFAULT],
      [unbind('amq.direct', 'x:'), DEFAULT],
      [unbind('x', 'none'), 'unchanged'],
      [bind('amq.direct', 'amq.rabbitmq.reply-to'), 'ACCESS_REFUSED - cannot bind or unbind to a volatile (direct reply-to) queue'],
      [{ kind: 'bind', binding: bindingOf('amq.direct', 'own'), owner: 'another' }, locked('own')],
      [
        bind('amq.match', 'q', '', { 'x-match': 'most' }),
        failed('Invalid x-match field value <<"most">>; expected all, any, all-with-x, or any-with-x'),
      ],
      [bind('hash', 'q', 'one'), failed('The binding key must be an integer: <<"one">>')],
      [bind('hash', 'q', '0'), failed('The binding key must be greater than 0')],
      [bind('amq.match', 'q', '', { a: 1, b: 'b' }), 'changed'],
      [bind('amq.match', 'q', '', { b: 'b', a: longField(1) }), 'unchanged'],
      [bind('amq.match', 'q', '', { a: '1', b: 'b' }), 'changed'],
      [unbind('amq.match', 'q'), 'unchanged'],
      [unbind('amq.match', 'q', '', { b: 'b', a: 1 }), 'changed'],
    ]);
    assert.deepEqual([...at.view().bindings()], [bindingOf('amq.match', 'q', '', { a: '1', b: 'b' })]);
  }));

test("amqp declarations: the type and the arguments of a queue become the options of the broker's queue", () =>
  TopologyScene.play(async (at) => {
    const dead = { 'x-dead-letter-exchange': 'dlx', 'x-dead-letter-strategy': 'at-least-once' };
    at.vhost = { ...VHOST, defaultQueueType: 'quorum' };
    await at.make(
      queue('classic', { 'x-max-priority': 5, 'x-expires': 60_000, 'x-overflow': 'reject-publish-dlx' }, { isAutoDelete: true }),
      queue('quorum', { ...dead, 'x-overflow': 'reject-publish-dlx' }),
      queue('strict', { ...dead, 'x-overflow': 'reject-publish', 'x-delivery-limit': 0 }),
      queue('patient', { 'x-delivery-limit': -1, 'x-delayed-retry-type': 'failed', 'x-delayed-retry-min': 100 }),
      queue('stream', STREAM),
    );
    const summaryOf = (name: string): unknown[] => {
      const { priorityMax, redelivery, overflow, failuresMax, deadLetters, unusedMsMax } = at.options(name);
      return [at.entry(name).type, priorityMax, redelivery, overflow, failuresMax, deadLetters?.isGuaranteed, unusedMsMax];
    };
    assert.deepEqual(['classic', 'quorum', 'strict', 'patient'].map(summaryOf), [
      ['classic', 5, 'offset', 'reject-publish-dlx', null, undefined, 60_000],
      ['quorum', 31, 'release', 'drop-head', 21, false, null],
      ['quorum', 31, 'release', 'reject-publish', 1, true, null],
      ['quorum', 31, 'release', 'drop-head', null, undefined, null],
    ]);
    assert.deepEqual(at.entry('patient').settings.delayedRetry, { type: 'failed', minMs: 100, maxMs: 100 });
    assert.equal(at.stored.queues.has(at.entry('stream').storage), false);
  }));

test('amqp policies: the one of the highest priority applies, an operator policy caps it, and arguments count too', () =>
  TopologyScene.play(async (at) => {
    await at.make(queue('a', { 'x-max-length': 7, 'x-dead-letter-exchange': 'own' }), queue('b'));
    await at.make(policy('low', '', { 'message-ttl': 1 }, { applyTo: 'queues' }));
    await at.make(policy('high', '^(?!b)', { 'max-length': 9, 'message-ttl': 500, 'dead-letter-exchange': 'dlx' }, { priority: 1 }));
    await at.make(policy('quorum only', '', { 'delivery-limit': 2 }, { priority: 2, applyTo: 'queues' }));
    await at.make(policy('cap', '.', { 'message-ttl': 300 }, { isOperator: true }), queue('c'), queue('d', QUORUM));
    const summaryOf = (name: string): unknown[] => {
      const { lengthMax, messageTtlMs, failuresMax } = at.options(name);
      return [at.entry(name).policy, lengthMax, messageTtlMs, failuresMax, at.entry(name).settings.deadLetterExchange];
    };
    assert.deepEqual(['a', 'b', 'c', 'd'].map(summaryOf), [
      ['high', 7, 300, null, 'own'],
      ['low', null, 1, null, null],
      ['high', 9, 300, null, 'dlx'],
      ['quorum only', null, 300, 3, null],
    ]);
    await at.make({ kind: 'delete-policy', name: 'high', isOperator: false }, { kind: 'delete-policy', name: 'cap', isOperator: true });
    assert.deepEqual(summaryOf('c'), ['low', null, 1, null, null]);
    assert.equal(await at.change(policy('low', '', { 'message-ttl': 1 }, { applyTo: 'queues' })), 'unchanged');
    at.assertConsistent();
  }));

test('amqp policies: a predeclared exchange gets an alternate exchange, and loses it again', () =>
  TopologyScene.play(async (at) => {
    const routed = (): string[] =>
      at
        .view()
        .route('amq.direct', ['key'], () => ({}))
        .queues.map(({ name }) => name);
    await at.make(queue('q'), bind('amq.fanout', 'q'), bind('amq.direct', 'q', 'other'));
    await at.make(policy('p', 'direct$', { 'alternate-exchange': 'amq.fanout' }));
    await at.scene.killProcess();
    assert.deepEqual([routed(), at.view().exchange('amq.direct')?.policy], [['q'], 'p']);
    await at.make({ kind: 'delete-policy', name: 'p', isOperator: false });
    assert.deepEqual([routed(), at.view().hasBindingsFrom('amq.direct')], [[], true]);
    at.assertConsistent();
  }));

test('amqp policies: an invalid one is refused', () =>
  TopologyScene.play(async (at) => {
    await expectAll(at, [
      [policy('p', '', {}), failed('no policy provided')],
      [policy('p', '', { 'ha-mode': 'all' }), failed('[{<<"ha-mode">>,<<"all">>}] are not recognised policy settings')],
      [
        policy('p', '', { 'dead-letter-exchange': 'x' }, { isOperator: true }),
        failed('[{<<"dead-letter-exchange">>,<<"x">>}] are not recognised policy settings'),
      ],
      [policy('p', '', { 'message-ttl': '1' }), failed('<<"1">> is not a valid message TTL')],
      [policy('p', '', { expires: 0 }), failed('0 is not a valid queue expiry')],
      [policy('p', '', { 'delayed-retry-type': 'all' }), failed('delayed-retry-min is required when delayed-retry-type is all')],
    ]);
    assert.match(await at.change(policy('p', '(', { expires: 1 })), /pattern should be regular expression but is invalid/);
    assert.equal(at.stored.rowCount, 0);
  }));

test('amqp declarations: limits refuse what is new, and not what exists', () =>
  TopologyScene.play(async (at) => {
    at.vhost = { ...VHOST, queuesMax: 1 };
    await at.make(queue('q'), exchange('x'), bind('x', 'q'), policy('p', '', { expires: 60_000 }));
    await expectAll(at, [
      [queue('new'), failed("cannot declare queue 'new': queue limit in vhost '/' (1) is reached")],
      [queue('q'), 'unchanged'],
    ]);
    const limits = { queues: 1, exchanges: 1, bindings: 1, policies: 1, bytes: 1000 };
    const { state } = at.stored;
    const changes = [queue('new'), exchange('new'), bind('x', 'q', 'new'), policy('new', '', {}), policy('p', '', {}), deleteExchange('x')];
    assert.deepEqual(
      changes.map((change) => checkRoom(limits, state, { all: 0, own: 0 }, VHOST, change)?.text),
      [
        "cannot declare queue 'new': queue limit in cluster (1) is reached",
        "cannot declare exchange 'new': exchange limit in cluster (1) is reached",
        'cannot add binding: binding limit in cluster (1) is reached',
        "cannot add policy 'new': policy limit in vhost '/' (1) is reached",
        undefined,
        undefined,
      ],
    );
    const other = { ...VHOST, id: VHOST.id + 1 };
    for (const change of changes) assert.equal(checkRoom(limits, state, { all: 1000, own: 0 }, other, change), null);
    const takes = (all: number, own: number): boolean => checkRoom(limits, state, { all, own }, other, queue('new')) === null;
    assert.deepEqual([takes(1124, 124), takes(1125, 125), takes(1125, 0), takes(1250, 0)], [true, false, true, false]);
    assert.match(
      checkRoom(LIMITS, state, { all: LIMITS.bytes, own: LIMITS.bytes }, VHOST, queue('new'))?.text ?? '',
      /memory limit of all definitions/,
    );
  }));
