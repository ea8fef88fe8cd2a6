import type { Dice } from '../histories/dice.js';
import type { Table } from './frames.js';

/*
  The queues and exchanges of one history. Whenever the history declares a name, it has these properties.

  Queues a, b and c receive what is published. Queue d receives their dead letters, and may send its own back to a. Only a makes
  dead letters without being asked to: two queues that did so for the same message would race each other to d.
*/

export interface QueuePlan {
  readonly name: string;
  readonly type: 'classic' | 'quorum' | 'stream';
  readonly durable: boolean;
  readonly exclusive: boolean;
  readonly autoDelete: boolean;
  readonly arguments: Table;
}

export interface ExchangePlan {
  readonly name: string;
  readonly type: string;
  readonly durable: boolean;
  readonly autoDelete: boolean;
  readonly internal: boolean;
  readonly arguments: Table;
}

export interface Plan {
  readonly queues: readonly QueuePlan[];
  readonly exchanges: readonly ExchangePlan[];
  /** Messages for queue a may have an expiration of 0. */
  readonly hasExpiringMessages: boolean;
}

export const EXCHANGE_TYPES: readonly string[] = ['direct', 'fanout', 'topic', 'headers'];
export const HOUR_MS = 3_600_000;

export function isLimited({ arguments: given }: QueuePlan): boolean {
  return given['x-max-length'] !== undefined || given['x-max-length-bytes'] !== undefined;
}

function limits(dice: Dice, type: QueuePlan['type']): Table {
  // RabbitMQ's quorum queues tell publishers of a full queue some time later, so reject-publish has no exact limit there.
  const overflows = type === 'classic' ? [undefined, 'drop-head', 'reject-publish', 'reject-publish-dlx'] : [undefined, 'drop-head'];
  return dice.weighted<Table>([
    [8, {}],
    [4, { 'x-max-length': dice.between(0, 5), 'x-overflow': dice.pick(overflows) }],
    [2, { 'x-max-length-bytes': dice.between(5, 60), 'x-overflow': dice.pick(overflows) }],
    // A length limit beside a TTL of 0 would depend on whether a timer has fired.
    [1, { 'x-message-ttl': 0 }],
    [1, { 'x-message-ttl': HOUR_MS, 'x-expires': HOUR_MS }],
  ]);
}

function planQueue(dice: Dice, name: string, type: QueuePlan['type'], more: Table): QueuePlan {
  const plain = { name, type, durable: true, exclusive: false, autoDelete: false };
  if (type === 'stream') return { ...plain, arguments: { 'x-queue-type': type, 'x-max-age': dice.pick([undefined, '1D']) } };
  const shared = { ...more, 'x-single-active-consumer': dice.chance(12) ? true : undefined };
  if (type === 'quorum') return { ...plain, arguments: { 'x-queue-type': type, ...shared } };
  return {
    ...plain,
    durable: dice.chance(65),
    exclusive: name === 'c' && dice.chance(30),
    autoDelete: name !== 'd' && dice.chance(15),
    arguments: {
      'x-queue-type': dice.chance(30) ? type : undefined,
      'x-max-priority': dice.chance(25) ? dice.between(1, 5) : undefined,
      ...shared,
    },
  };
}

export function planHistory(dice: Dice, prefix: string): Plan {
  const flavour = dice.pick(['classic', 'classic', 'classic', 'quorum', 'quorum', 'stream'] as const);
  const someType = (): QueuePlan['type'] => (flavour === 'quorum' && dice.chance(65) ? 'quorum' : 'classic');
  const deadLetters = (): Table =>
    dice.pick([
      { 'x-dead-letter-exchange': `${prefix}dlx` },
      { 'x-dead-letter-exchange': `${prefix}dlx`, 'x-dead-letter-routing-key': 'dead' },
      { 'x-dead-letter-exchange': '', 'x-dead-letter-routing-key': `${prefix}d` },
    ]);
  const typeOfA = flavour === 'quorum' ? flavour : 'classic';
  const a = planQueue(dice, 'a', typeOfA, {
    ...limits(dice, typeOfA),
    ...(dice.chance(75) ? deadLetters() : {}),
    'x-delivery-limit': typeOfA === 'quorum' && dice.chance(50) ? dice.between(0, 2) : undefined,
  });
  const [b, c] = [flavour === 'stream' ? flavour : someType(), someType()].map((type, at) =>
    planQueue(dice, 'bc'[at], type, dice.chance(50) ? limits(dice, type) : deadLetters()),
  );
  const dropsNothing = !isLimited(a) && a.arguments['x-message-ttl'] !== 0;
  const retries = dropsNothing && dice.chance(30);
  const back = { 'x-dead-letter-exchange': '', 'x-dead-letter-routing-key': `${prefix}a`, 'x-message-ttl': retries ? 0 : undefined };
  const d = planQueue(dice, 'd', someType(), retries || dice.chance(50) ? back : {});
  const exchanges = ['x', 'y', 'z'].map((name) => ({
    name,
    type: dice.pick(EXCHANGE_TYPES),
    durable: dice.chance(60),
    autoDelete: dice.chance(15),
    internal: name === 'z' && dice.chance(30),
    arguments: { 'alternate-exchange': dice.chance(25) ? prefix + dice.pick(['x', 'y', 'z', 'missing']) : undefined },
  }));
  const mayExpire = dropsNothing && !retries && typeOfA === 'classic' && dice.chance(40);
  // We expire messages at the head of each priority, and RabbitMQ only at the head of the highest one.
  return { queues: [a, b, c, d], exchanges, hasExpiringMessages: mayExpire && a.arguments['x-max-priority'] === undefined };
}
