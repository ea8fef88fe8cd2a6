import type { Random } from '../../../../../src/base/random.js';
import { type Composite, fromComposite } from '../../../../../src/protocols/amqp/standard/codec/composites.js';
import {
  mapValue,
  NULL,
  pairsOf,
  stringValue,
  symbolArray,
  symbolValue,
  TRUE,
  type Value,
} from '../../../../../src/protocols/amqp/standard/codec/values.js';
import { receiverAttach, section, senderAttach, settlement } from '../frames.js';
import { pick } from '../random-values.js';

export const QUEUES: readonly string[] = ['classic', 'quorum', 'stream'];

export interface Step {
  readonly performative: Composite;
  readonly sections?: readonly Value[];
}

const SELECTORS = [
  "n % 2 = 0 OR p.subject LIKE '%a_b%' ESCAPE '!'",
  "(h.priority + 1) * -2 BETWEEN 1 AND UTC() AND [s] NOT IN ('a', 0x61)",
];
const ONE: Value = { type: 'int', value: 1 };

function described(code: number, value: Value): Value {
  return { type: 'described', value, descriptor: { type: 'ulong', value: BigInt(code) } };
}

function map(keyType: 'string' | 'symbol', entries: Readonly<Record<string, Value>>): Value {
  return mapValue(pairsOf(keyType, entries));
}

export function flowOf(handle: number, linkCredit: number, drain = false): Composite<'flow'> {
  return {
    kind: 'flow',
    incomingWindow: 10_000,
    nextOutgoingId: 0,
    outgoingWindow: 10,
    handle,
    deliveryCount: 0,
    linkCredit,
    drain,
    echo: true,
  };
}

export function transferOf(deliveryId: number): Composite<'transfer'> {
  return { kind: 'transfer', handle: 0, deliveryId, deliveryTag: Buffer.of(1), messageFormat: 0, settled: false };
}

function messageOf(random: Random): Value[] {
  const to =
    random.below(4) === 0 ? `/queues/${pick(random, QUEUES)}` : pick(random, ['/exchanges/amq.headers', '/exchanges/amq.direct/a%20b']);
  const messageId = pick<Value>(random, [stringValue('id'), { type: 'uuid', value: Buffer.alloc(16) }, { type: 'ulong', value: 5n }]);
  return [
    fromComposite({ kind: 'header', durable: true, priority: 1, ttl: pick(random, [undefined, 1, 60_000]) }),
    section(
      'messageAnnotations',
      map('symbol', { 'x-cc': { type: 'list', value: [stringValue('other')] }, 'x-opt': map('symbol', { a: ONE }) }),
    ),
    fromComposite({
      kind: 'properties',
      messageId,
      to: stringValue(to),
      subject: 'aab',
      replyTo: stringValue('/queues/%41'),
      creationTime: 5n,
    }),
    section('applicationProperties', map('string', { n: ONE, s: stringValue('a') })),
    pick(random, [section('data', { type: 'binary', value: Buffer.from('body') }), section('value', map('string', { a: TRUE }))]),
  ];
}

function requestOf(random: Random): Value[] {
  const limit = map('string', { 'x-max-length': ONE, 'x-expires': { type: 'int', value: 1000 } });
  const binding = { source: stringValue('odd'), destination_queue: stringValue('odd'), binding_key: stringValue('#'), arguments: limit };
  const [subject, path, body] = pick<[string, string, Value]>(random, [
    ['GET', `/queues/${pick(random, QUEUES)}`, NULL],
    ['PUT', '/queues/odd', map('string', { exclusive: TRUE, arguments: limit })],
    ['DELETE', '/queues/odd/messages', NULL],
    ['PUT', '/exchanges/odd', map('string', { type: stringValue('topic'), arguments: limit })],
    ['POST', '/bindings', map('string', binding)],
    ['GET', '/bindings?src=odd&dstq=odd&key=%23', NULL],
    ['DELETE', '/bindings/src=odd;dstq=odd;key=%23;args=', NULL],
  ]);
  return [
    fromComposite({ kind: 'properties', messageId: ONE, to: stringValue(path), subject, replyTo: stringValue('$me') }),
    section('value', body),
  ];
}

function consumerOf(random: Random): Composite<'attach'> {
  const filter = pairsOf('symbol', {
    'rabbitmq:stream-offset-spec': symbolValue('last'),
    sql: described(pick(random, [0x120, 0x468c_0000_0004]), stringValue(pick(random, SELECTORS))),
    p: described(0x173, map('symbol', { subject: stringValue('&p:a') })),
  });
  const queue = pick(random, QUEUES);
  if (random.below(8) > 0) return receiverAttach(0, `/queues/${queue}`, queue === 'stream' ? { filter } : {});
  const capabilities = symbolArray([pick(random, ['rabbitmq:volatile-queue', 'temporary-queue'])]);
  return { ...receiverAttach(0, '/topic/a', { dynamic: random.below(2) === 0, capabilities }), sndSettleMode: 1 };
}

/** What a well-behaved client might do in one session, without waiting for the answers. The first step attaches handle 0. */
export function sceneOf(random: Random): Step[] {
  const times = (count: number, step: (at: number) => Step[]): Step[] => Array.from({ length: count }, (_, at) => step(at)).flat();
  const kind = random.below(8);
  if (kind === 0) {
    const links = [senderAttach(0, '/management'), receiverAttach(1, '/management'), flowOf(1, 100)].map((performative) => ({
      performative,
    }));
    return [...links, ...times(12, (at) => [{ performative: transferOf(at), sections: requestOf(random) }])];
  }
  if (kind > 2)
    return [
      { performative: senderAttach(0, undefined) },
      ...times(80, (at) => [{ performative: transferOf(at), sections: messageOf(random) }]),
    ];
  const messageAnnotations = pairsOf('symbol', { 'x-opt-delivery-time': { type: 'timestamp', value: 1n }, 'x-opt': ONE });
  const outcomes: Composite[] = [
    { kind: 'accepted' },
    { kind: 'rejected' },
    { kind: 'modified', deliveryFailed: true, messageAnnotations },
  ];
  const steps = times(30, (at) => [
    { performative: flowOf(0, at + 1, random.below(8) === 0) },
    { performative: settlement(0, at, pick(random, outcomes)) },
  ]);
  return [{ performative: consumerOf(random) }, ...steps, { performative: { kind: 'detach', handle: 0, closed: true } }];
}
