import { setTimeout as delay } from 'node:timers/promises';
import { Option } from 'commander';
import { TENANT_CLEAR, TENANTS, type Tenant } from '../../../admin/questions/mqtt-rules.js';
import { TENANT_USAGE_LIST, type TenantUsageRow } from '../../../admin/questions/tenant-usage.js';
import { RemoteError } from '../../control-client.js';
import { valueText } from '../answer-text.js';
import { deleteToEnd } from '../long-deletion.js';
import { showDone, tellDone } from '../pages.js';
import { questionVerb } from '../question-verb.js';
import { confirm } from '../terminal.js';
import { isListed } from '../upserts.js';
import { amountLike, type RunCall, type VerbGroup, verb, wholeNumber, type YesFlag, yes } from '../verb.js';

interface SetFlags {
  readonly connections?: number;
  readonly messageRate?: number;
  readonly byteRate?: number;
  readonly sessions?: number;
  readonly subscriptions?: number;
  readonly retained?: number;
  readonly storage?: number;
  readonly streams?: number;
  readonly comment?: string;
}

interface DeleteFlags extends YesFlag {
  readonly withEverything?: boolean;
}

const quota = (flags: string, what: string): Option => new Option(flags, `maximum ${what}; 0 or none removes the limit`);

/** Attempts of `tenant set` while others change the same tenant, or this node's copy of the catalogue is behind. */
const ATTEMPTS_MAX = 10;
const RETRY_MS = 100;

/** Quotas whose flags have other names than their fields. */
const QUOTA_NAMES: Readonly<Record<string, string>> = {
  messagesPerSecond: 'message-rate',
  bytesPerSecond: 'byte-rate',
  storageBytes: 'storage',
};

export const TENANT_VERBS: VerbGroup = {
  topic: 'tenant',
  summary: 'Tenants and their quotas',
  verbs: [
    questionVerb('tenant list', TENANTS.list, {
      flags: { tenant: null },
      examples: ['tenant list', 'tenant list --limit 1000', 'tenant list -o json'],
      columns: [['TENANT', 'name'], ['QUOTAS', quotasText], 'comment'],
    }),
    questionVerb('tenant usage', TENANT_USAGE_LIST, {
      args: ['tenant'],
      examples: ['tenant usage', 'tenant usage acme', 'tenant usage -o json'],
      columns: [
        ['TENANT', 'name'],
        ['>CONNECTIONS', usageOf('connections')],
        ['>SESSIONS', usageOf('sessions')],
        ['>SUBSCRIPTIONS', usageOf('subscriptions')],
        ['>RETAINED', usageOf('retained')],
        ['>MESSAGES/S', usageOf('messagesPerSecond')],
        ['>BYTES/S', usageOf('bytesPerSecond')],
        ['>STORAGE', usageOf('storageBytes')],
        ['>STREAMS', usageOf('streams')],
      ],
    }),
    verb<SetFlags>({
      verb: 'set',
      summary: 'Create a tenant, or change its quotas',
      description: 'Create a tenant, or change its quotas. Quotas that are not given keep their values; a new tenant has no limits',
      args: ['<name>'],
      options: [
        quota('--connections <count>', 'connections').argParser(orNone(wholeNumber)),
        quota('--message-rate <count>', 'messages per second').argParser(orNone(wholeNumber)),
        quota('--byte-rate <size>', 'bytes per second').argParser(orNone(bytes)),
        quota('--sessions <count>', 'sessions').argParser(orNone(wholeNumber)),
        quota('--subscriptions <count>', 'subscriptions').argParser(orNone(wholeNumber)),
        quota('--retained <count>', 'retained messages').argParser(orNone(wholeNumber)),
        quota('--storage <size>', 'bytes in streams and retained messages, on each node').argParser(orNone(bytes)),
        quota('--streams <count>', 'streams').argParser(orNone(wholeNumber)),
        new Option('--comment <text>', 'free-text comment'),
      ],
      examples: [
        'tenant set acme',
        'tenant set acme --connections 1000 --message-rate 5000 --byte-rate 4MiB',
        'tenant set acme --storage 10GiB --connections none --comment "on trial"',
      ],
      covers: [TENANTS.put],
      exists: (call, [name]) => isListed(call, TENANTS.list, { tenant: name }, (row) => row.name === name),
      run: (call, [name], flags) => setTenant(call, name, flags),
    }),
    verb<DeleteFlags>({
      verb: 'delete',
      summary: 'Delete an empty tenant, or with --with-everything a tenant and all its data',
      args: ['<name>'],
      options: [
        new Option(
          '--with-everything',
          'also delete its streams, consumer groups, users, rules, operators, tokens, sessions and retained messages',
        ),
        yes(),
      ],
      examples: ['tenant delete acme', 'tenant delete acme --with-everything', 'tenant delete acme --yes -o json'],
      covers: [TENANTS.delete, TENANT_CLEAR],
      run: async (call, [name], { yes: isConfirmed, withEverything }) => {
        const question =
          withEverything === true ? `Permanently delete the tenant "${name}" and all its data?` : `Delete the tenant "${name}"?`;
        await confirm(call.terminal, isConfirmed === true, question);
        if (withEverything !== true) return await tellDone(call, TENANTS.delete, { name, expected: null });
        return await showDone(call, await deleteToEnd(call, TENANT_CLEAR, { name, expected: null }, ({ text }) => text));
      },
    }),
  ],
};

/** Reads the tenant and writes it back at the same revision, so that a concurrent change of another quota is not lost. */
async function setTenant(call: RunCall, name: string, flags: SetFlags): Promise<number> {
  for (let attempt = 1; ; attempt += 1) {
    const { items } = await call.node.put(TENANTS.list, { after: '', limit: 1, tenant: name, prefix: '' });
    const known = items.find((tenant) => tenant.name === name);
    const before = known?.quotas;
    const quotas = {
      connections: flags.connections ?? before?.connections ?? 0,
      messagesPerSecond: flags.messageRate ?? before?.messagesPerSecond ?? 0,
      bytesPerSecond: flags.byteRate ?? before?.bytesPerSecond ?? 0,
      sessions: flags.sessions ?? before?.sessions ?? 0,
      subscriptions: flags.subscriptions ?? before?.subscriptions ?? 0,
      retained: flags.retained ?? before?.retained ?? 0,
      storageBytes: flags.storage ?? before?.storageBytes ?? 0,
      streams: flags.streams ?? before?.streams ?? 0,
    };
    try {
      return await tellDone(call, TENANTS.put, {
        name,
        quotas,
        comment: flags.comment ?? known?.comment ?? '',
        expected: known?.revision ?? 0,
      });
    } catch (error) {
      const isConflict = error instanceof RemoteError && error.code === 'RMQ-1030';
      if (!isConflict || attempt === ATTEMPTS_MAX) throw error;
      await delay(RETRY_MS);
    }
  }
}

function orNone(parse: (text: string) => number): (text: string) => number {
  return (text) => (text === 'none' ? 0 : parse(text));
}

/** Without a quota there is no limit. */
function bytes(text: string): number {
  return amountLike('4MiB', { kind: 'size', usual: 0, min: 0, max: 2 ** 50 })(text).amount;
}

/** `3 of 10`, or only the use if there is no quota. */
function usageOf(name: keyof Tenant['quotas']): (row: TenantUsageRow) => string {
  return ({ usage, quotas }) => `${valueText(name, usage[name])}${quotas[name] === 0 ? '' : ` of ${valueText(name, quotas[name])}`}`;
}

function quotasText({ quotas }: Tenant): string {
  const limits = Object.entries(quotas).filter(([, value]) => value > 0);
  return limits.map(([name, value]) => `${QUOTA_NAMES[name] ?? name} ${valueText(name, value)}`).join(', ') || 'none';
}
