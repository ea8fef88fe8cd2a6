/* Texts of tenants. */

export const TENANTS = {
  tenants: {
    title: 'Tenants',
    about: 'Each has topics, users, rules and streams of its own, and a share of the broker.',
    none: 'Only the usual one, "default", without limits.',
    create: 'New tenant',
    createAbout: '0 is no limit.',
    change: 'Change',
    deleteAbout: 'It has to be empty. robust-ctl deletes one with all that is in it.',
    noLimit: 'no limit',
    quotas: {
      ...{ connections: 'Connections', messagesPerSecond: 'Messages', bytesPerSecond: 'Bytes', sessions: 'Sessions' },
      ...{ subscriptions: 'Subscriptions', retained: 'Retained', storageBytes: 'Storage', streams: 'Streams' },
    },
  },
};
