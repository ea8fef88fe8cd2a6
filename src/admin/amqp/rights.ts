import { GUEST } from '../../auth/ports.js';
import { type ManagementRoute, type ManagementUser, notAuthorized, notFound, type Tag, type VhostName } from './route.js';

/* What the tags of a user allow. The permissions on single queues and exchanges are checked by the shard. */

const IMPLIED_BY: Readonly<Record<Tag, readonly string[]>> = {
  management: ['management', 'policymaker', 'monitoring', 'administrator'],
  policymaker: ['policymaker', 'administrator'],
  monitoring: ['monitoring', 'administrator'],
  administrator: ['administrator'],
};

const REFUSALS: Readonly<Record<Tag, string>> = {
  management: 'Not management user',
  policymaker: 'User not authorised to access object',
  monitoring: 'Not monitor user',
  administrator: 'Not administrator user',
};

export function hasTag({ tags }: ManagementUser, tag: Tag): boolean {
  return tags.some((given) => IMPLIED_BY[tag].includes(given));
}

/** RabbitMQ's `guest` is an administrator, so its callers need to hear what to do here. */
function refusalOf({ name }: ManagementUser, tag: Tag): string {
  if (name !== GUEST || (tag !== 'administrator' && tag !== 'monitoring')) return REFUSALS[tag];
  return `${REFUSALS[tag]}; create one with: robust-ctl amqp user put NAME --tags ${tag}`;
}

/** @param named the vhost in the path, if there is one. @returns the vhosts that the request covers. @throws ManagementError. */
export function admit(
  user: ManagementUser,
  { method, needs }: ManagementRoute,
  all: readonly VhostName[],
  named?: string,
): readonly VhostName[] {
  for (const tag of ['management', needs] as const) if (!hasTag(user, tag)) throw notAuthorized(refusalOf(user, tag));
  const seesAll = hasTag(user, method === 'GET' ? 'monitoring' : 'administrator');
  const permitted = new Set(user.vhosts);
  const visible = seesAll ? all : all.filter(({ name }) => permitted.has(name));
  if (named === undefined) return visible;
  const vhost = visible.find(({ name }) => name === named);
  if (vhost !== undefined) return [vhost];
  throw all.some(({ name }) => name === named) ? notAuthorized('User not authorised to access virtual host') : notFound();
}
