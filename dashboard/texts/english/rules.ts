import type { AccessTestAsk } from '../../../src/admin/questions/mqtt-access-test.js';
import { plural } from './plural.js';

/* Texts of access rules. */

const clients = (count: number): string => `${count.toLocaleString('en-GB')} connected ${plural(count, 'client', 'clients')}`;

export const RULES = {
  rules: {
    title: 'Rules',
    about: (tenant: string) =>
      `Access rules for all clients of the tenant "${tenant}". The first matching rule decides. Once a kind of resource has a rule, ` +
      'everything of that kind that no rule allows is denied.',
    none: 'No access rules',
    noneAbout: 'Every client of this tenant may use every topic, stream and consumer group.',
    who: 'Principal',
    kinds: { user: 'User', client: 'Client ID', address: 'IP address', any: 'Everyone' },
    values: { user: 'User name', client: 'Client ID', address: 'IP address or network' },
    permission: 'Effect',
    permissions: { allow: 'Allow', deny: 'Deny' },
    resource: 'Resource',
    resources: { topic: 'MQTT topic', stream: 'Stream (Kafka topic)', group: 'Consumer group', transaction: 'Transactional ID' },
    actions: 'Action',
    /** The keys are the actions of the API, separated by commas. */
    actionSets: {
      topic: { 'publish,subscribe': 'Publish and subscribe', publish: 'Publish', subscribe: 'Subscribe' },
      stream: {
        'read-stream,write-stream': 'Read and write',
        'read-stream': 'Read',
        'write-stream': 'Write',
        'create-stream': 'Create',
        'describe-stream': 'Describe',
        'create-stream,alter-stream,configure-stream,delete-stream': 'Create, configure and delete',
      },
      group: { 'use-group': 'Join and commit offsets', 'describe-group': 'Describe', 'delete-group': 'Delete' },
      transaction: { 'use-transaction': 'Use', 'describe-transaction': 'Describe' },
    },
    retain: { retained: 'retained only', plain: 'not retained' },
    appliesTo: 'Applies to',
    filter: 'Topic filter',
    filterHint: 'Such as site/+/temperature or devices/${clientid}/#',
    pattern: 'Name or prefix',
    patternHint: 'An exact name (billing-eu), a prefix (billing-*), or * for all',
    order: 'Order',
    orderHint: 'Rules with a lower order are checked first',
    create: 'New rule',
    createAbout: 'The rule applies immediately, also to connected clients.',
    created: (name: string) => `Saved the rule "${name}".`,
    firstWarning: {
      topic: 'This is the first rule about topics. Everything that no rule allows will be denied, to MQTT and Kafka clients alike.',
      stream: 'This is the first rule about streams. Kafka clients will be denied every stream that no rule allows them.',
      group: 'This is the first rule about consumer groups. Every group that no rule allows will be denied.',
      transaction: 'This is the first rule about transactional IDs. Every ID that no rule allows will be denied.',
    },
    allowRest: {
      topic: 'Allow all other topics, with a second rule',
      stream: 'Allow all other streams, with a second rule',
      group: 'Allow all other consumer groups, with a second rule',
      transaction: 'Allow all other transactional IDs, with a second rule',
    },
    widens: 'The second rule would also give Kafka clients the streams that topic rules keep from them now.',
    impact: 'Effect on connected clients',
    cutsOff: (affected: number, connected: number, protocols: string) =>
      `This would cut off ${affected.toLocaleString('en-GB')} of ${clients(connected)} (${protocols}).`,
    aloneCutsOff: (affected: number, connected: number, protocols: string) =>
      `Without the second rule, this would cut off ${affected.toLocaleString('en-GB')} of ${clients(connected)} (${protocols}).`,
    harmless: (connected: number) => `No client would lose access to anything that it uses now (${clients(connected)} checked).`,
    noClients: 'No clients of this tenant are connected.',
    idle: (count: number) => `${clients(count)} ${plural(count, 'has', 'have')} not used any topic yet and could not be checked.`,
    offline: 'Offline clients are not checked.',
    last: 'No rule about this kind of resource would be left, so it would be open to all clients again.',
    loses: 'Would lose',
    losses: {
      publish: 'Publishing to',
      subscribe: 'Subscription',
      'write-stream': 'Producing to',
      'read-stream': 'Consuming',
      'use-group': 'Consumer group',
      'use-transaction': 'Transactional ID',
    },
    inPart: '(some topics)',
    moreClients: (count: string) => `${count} more are not listed.`,
    review: 'The rule was not saved yet. Review its effect on connected clients, then choose Create again.',
    deleteAbout: (name: string) => `Deletes the rule "${name}". The change applies immediately.`,
  },
  tryOut: {
    title: 'Test access',
    submit: 'Test',
    user: 'User',
    actions: {
      publish: 'Publish to topic',
      subscribe: 'Subscribe to filter',
      'read-stream': 'Read stream',
      'write-stream': 'Write to stream',
      'describe-stream': 'Describe stream',
      'create-stream': 'Create stream',
      'alter-stream': 'Add partitions to stream',
      'configure-stream': 'Configure stream',
      'delete-stream': 'Delete stream',
      'use-group': 'Join consumer group',
      'describe-group': 'Describe consumer group',
      'delete-group': 'Delete consumer group',
      'use-transaction': 'Use transactional ID',
      'describe-transaction': 'Describe transactional ID',
    } satisfies Record<AccessTestAsk['action'], string>,
    topic: 'Topic or name',
    verdicts: { allow: 'Allowed', partly: 'Partly allowed', deny: 'Denied' },
  },
};
