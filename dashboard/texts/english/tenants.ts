/* Texts of tenants. */

export const TENANTS = {
  tenants: {
    title: 'Tenants',
    about:
      'Each tenant has its own topics, streams, users and rules. The table shows what it uses, and its quota where it has one. In a cluster, a quota that holds for each node is compared with the busiest node.',
    filter: 'Name starts with',
    create: 'New tenant',
    quotasAbout: 'An empty field means no limit. Quotas apply immediately.',
    edit: (name: string) => `Quotas of ${name}. An empty field means no limit.`,
    deleteAbout: (name: string) => `The tenant ${name} can only be deleted when it is empty, or together with its data.`,
    withEverything: 'Also delete its streams, consumer groups, users, rules, operators, tokens, sessions and retained messages',
    messagesUnit: 'messages/s',
    quotas: {
      connections: 'Connections',
      messagesPerSecond: 'Messages in',
      bytesPerSecond: 'Bytes in',
      storageBytes: 'Storage',
      streams: 'Streams',
      sessions: 'Sessions',
      subscriptions: 'Subscriptions',
      retained: 'Retained',
    },
  },
};
