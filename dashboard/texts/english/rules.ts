import type { AccessTestAsk } from '../../../src/admin/questions/mqtt-access-test.js';

/* Texts of access rules. */

export const RULES = {
  rules: {
    title: 'Rules',
    about:
      'The first rule that fits decides, by its order. Without any rule everything is allowed; with the first one only what rules allow.',
    none: 'No rule: everything is allowed.',
    name: 'Name',
    who: 'Who',
    kinds: { user: 'user', client: 'client', address: 'address', any: 'everybody' },
    value: 'Its name or address',
    valueHint: 'Not for everybody',
    permission: 'May',
    permissions: { allow: 'may', deny: 'may not' },
    actions: 'Do what',
    actionWords: { both: 'publish and subscribe', publish: 'publish', subscribe: 'subscribe' },
    filter: 'Topic filter',
    order: 'Order',
    orderHint: 'Lower ones are looked at first',
    change: 'Change',
    create: 'New rule',
    createAbout: 'It holds at once, also for clients that are connected.',
    firstWarning: (clients: number) =>
      'This is the first rule about topics: everything that no rule allows will be denied, to MQTT and Kafka clients alike. ' +
      `This applies to ${clients} connected ${clients === 1 ? 'client' : 'clients'}.`,
    allowRest: 'Allow all other topics, with a rule "the-rest"',
    deleteAbout: (name: string) => `The rule "${name}" holds no longer.`,
  },
  tryOut: {
    title: 'Try it out: who may do what?',
    submit: 'Ask',
    user: 'User',
    actions: {
      ...{ publish: 'publish to', subscribe: 'subscribe to' },
      ...{ 'read-stream': 'read stream', 'write-stream': 'write to stream', 'describe-stream': 'see stream' },
      ...{ 'create-stream': 'create stream', 'alter-stream': 'add partitions to stream' },
      ...{ 'configure-stream': 'configure stream', 'delete-stream': 'delete stream' },
      ...{ 'use-group': 'use consumer group', 'describe-group': 'see consumer group', 'delete-group': 'delete consumer group' },
      ...{ 'use-transaction': 'use transactional id', 'describe-transaction': 'see transactional id' },
    } satisfies Record<AccessTestAsk['action'], string>,
    topic: 'Topic or name',
    verdicts: { allow: 'Yes', partly: 'In part', deny: 'No' },
  },
};
