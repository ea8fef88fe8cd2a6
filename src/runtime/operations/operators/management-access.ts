import type { ManagementAccess, ManagementUser, VhostName } from '../../../admin/amqp/route.js';
import { ANONYMOUS, GUEST, type Identity } from '../../../auth/ports.js';
import { DEFAULT_TENANT } from '../../../base/tenant-names.js';
import { vhostOfTenant } from '../../../base/vhost-names.js';
import type { LoggedIn, LogInAsk } from '../../../broker/operator/log-in.js';
import type { CatalogueReader } from '../../../metadata/ports.js';
import { userKeyOf } from '../../../protocols/amqp/access/user-key.js';
import type { Settings } from '../../../settings/schema.js';
import { type Account, AmqpAccounts, MANAGEMENT_LISTENER } from './amqp-accounts.js';

const BASIC = /^basic +([A-Za-z0-9+/]+={0,2}) *$/i;
/** The tags that reach all vhosts, and what is left of each for the built-in guest and for users outside the default tenant. */
const WITHIN_TENANT: ReadonlyMap<string, string> = new Map([
  ['administrator', 'policymaker'],
  ['monitoring', 'management'],
]);

export interface ManagementAccessParts {
  readonly reader: CatalogueReader;
  readonly settings: () => Settings;
  /** Asks a shard, which has the chain of sources, the delays after wrong passwords, the bans and the audit. */
  readonly logIn: (ask: LogInAsk) => Promise<LoggedIn | null>;
}

/** Who may use RabbitMQ's management API. It runs on the main thread, and checks each request by the catalogue as it is then. */
export function managementAccess({ reader, settings, logIn }: ManagementAccessParts): ManagementAccess {
  const accounts = (): AmqpAccounts => new AmqpAccounts(reader, settings());
  return {
    vhosts: (): VhostName[] =>
      accounts()
        .vhostTenants()
        .map((tenant) => ({ name: vhostOfTenant(tenant), tenant })),
    async authenticate(authorization: string, address: string, isLocal: boolean): Promise<ManagementUser | null> {
      const credentials = Buffer.from(BASIC.exec(authorization)?.[1] ?? '', 'base64');
      const colon = credentials.indexOf(':');
      if (colon <= 0) return null;
      const userName = credentials.toString('utf8', 0, colon);
      const password = credentials.subarray(colon + 1);
      const { guest } = settings().amqp;
      const isGuestWelcome = guest === 'anywhere' || (guest === 'loopback' && isLocal);
      const isBuiltIn = userName === GUEST && password.toString() === GUEST && isGuestWelcome && accounts().hasBuiltInGuest;
      const identity = await logIn({
        listener: MANAGEMENT_LISTENER,
        address,
        credentials: isBuiltIn ? null : { userName, password: password.toString('base64') },
        refusedUser: isGuestWelcome ? null : GUEST,
        listsBans: true,
      });
      if (identity === null) return null;
      const known = accounts();
      const account = { tenant: identity.tenant, name: identity.user };
      const grants = known.grantsOf(account).filter(({ isGranted, vhostTenant }) => isGranted && !identity.bannedIn?.includes(vhostTenant));
      return {
        name: known.nameOf(account),
        tags: tagsOf(known, account, identity),
        key: userKeyOf(identity),
        vhosts: grants.map(({ vhostTenant }) => vhostOfTenant(vhostTenant)),
      };
    },
  };
}

/** A superuser rules one tenant, so it gets the highest tag that stays within its vhosts. */
function tagsOf(accounts: AmqpAccounts, account: Account, { isSuperuser, rules }: Identity): readonly string[] {
  if (rules !== null) return []; // The rules of its source would not follow it to the shard that serves a request.
  const stored = accounts.tagsOf(account);
  const reachesAllVhosts = account.tenant === DEFAULT_TENANT && account.name !== ANONYMOUS;
  const tags = reachesAllVhosts ? stored : stored.map((tag) => WITHIN_TENANT.get(tag) ?? tag);
  return [...new Set(isSuperuser && account.name !== ANONYMOUS ? [...tags, 'policymaker'] : tags)];
}
