import type { RegistryRequest } from '../../../admin/ports.js';
import type { Identity } from '../../../auth/ports.js';
import { DEFAULT_TENANT } from '../../../base/tenant-names.js';
import { heldTopics } from '../../../broker/topics/streams/held-topics.js';
import { hasHadCredentials } from '../../../metadata/ports.js';
import type { RegistryChange } from '../../../schemas/registry/confluent-routes.js';
import { RegistryError } from '../../../schemas/registry/registry-error.js';
import type { TenantSchemas } from '../../../schemas/tenant-schemas.js';
import { takesAnonymous } from '../../../settings/auth-chain.js';
import type { Settings } from '../../../settings/schema.js';
import type { AskedNode } from '../operators/answers/answerer.js';

/** Serializers belong to Kafka clients, so they log in by the sources of that listener. */
const LISTENER = 'kafka.tcp';

/** Who uses Confluent's API. Every caller may read its tenant's schemas. */
export interface RegistryCaller {
  readonly tenant: string;
  /** Its name in the audit log. */
  readonly by: string;
  /** @returns what the caller lacks for the change, or null. */
  lackFor(change: RegistryChange, subject: string, schemas: TenantSchemas): Promise<string | null>;
}

/** @param wanted is the tenant that the path names. @throws RegistryError. */
export async function callerOf(
  node: AskedNode,
  settings: Settings,
  request: RegistryRequest,
  wanted: string | null,
): Promise<RegistryCaller> {
  const { operator } = request;
  const caller = operator === null ? await clientOf(node, settings, request) : operatorOf(operator, wanted);
  if (wanted !== null && wanted !== caller.tenant)
    throw new RegistryError('forbidden', `The caller is restricted to tenant '${caller.tenant}'`);
  return caller;
}

/** A person with several roles uses the highest one that covers the tenant. */
function operatorOf(operator: NonNullable<RegistryRequest['operator']>, wanted: string | null): RegistryCaller {
  const { role, tenant } = operator.grants?.find((grant) => wanted === null || (grant.tenant ?? wanted) === wanted) ?? operator;
  return {
    tenant: tenant ?? wanted ?? DEFAULT_TENANT,
    by: operator.by,
    lackFor: async () => (role === 'admin' ? null : 'the role admin'),
  };
}

/** The HTTP port may be reachable where the listeners are not, so anonymous callers from other machines need the open profile. */
function welcomesAnonymous({ catalogue }: AskedNode, { auth, security }: Settings, isLocal: boolean): boolean {
  const listeners = [LISTENER, ...auth.listeners.map(({ name }) => name)];
  return (
    (isLocal || security.profile === 'open') &&
    listeners.every((name) => takesAnonymous(auth, security.profile, name, hasHadCredentials(catalogue)))
  );
}

async function clientOf(
  node: AskedNode,
  settings: Settings,
  { credentials: given, address, isLocal }: RegistryRequest,
): Promise<RegistryCaller> {
  const credentials = given && { userName: given.userName, password: Buffer.from(given.password).toString('base64') };
  const mayTry = credentials !== null || welcomesAnonymous(node, settings, isLocal);
  const identity = mayTry
    ? await node.askAny('log-in', { listener: LISTENER, address, credentials, refusedUser: null, takesUnchecked: true })
    : null;
  if (identity === null)
    throw new RegistryError(
      'unauthenticated',
      'Unauthorized: use basic authentication with a user of the broker, or an API token; anonymous clients need auth.anonymous = true',
    );
  if ('uncheckedBecause' in identity) throw new RegistryError('busy', `The login cannot be checked now: ${identity.uncheckedBecause}`);
  return {
    tenant: identity.tenant,
    by: `registry ${address} as ${identity.user === '' ? 'an anonymous client' : `user ${JSON.stringify(identity.user)}`}`,
    lackFor: (change, subject, schemas) => lackOfClient(node, identity, change, subject, schemas),
  };
}

/** A subject has the access rules of the stream with its name. A change of a bound subject also changes what those streams accept. */
async function lackOfClient(
  node: AskedNode,
  identity: Identity,
  change: RegistryChange,
  subject: string,
  schemas: TenantSchemas,
): Promise<string | null> {
  const own = subject === '' ? '*' : subject.replace(/(?<=.)-(?:key|value)$/, '');
  const bound = schemas.bindings().filter((binding) => subject === '' || binding.subject === subject);
  const needs = [[change.right, own] as const, ...bound.map(({ stream }) => ['configure-stream', stream] as const)];
  for (const [action, name] of needs) {
    const held = heldTopics(
      name,
      subject === '' ? ['#'] : (node.catalogue.get('stream', { tenant: identity.tenant, name })?.filters ?? []),
    );
    const { verdict } = await node.askAny('access', {
      identity,
      prefersSession: false,
      action,
      topic: name,
      held,
      qos: 1,
      isRetained: false,
    });
    if (verdict !== 'allow') return `the right ${action} on "${name}"`;
  }
  return null;
}
