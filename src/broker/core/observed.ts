import type { ProtocolName } from '../../base/protocols.js';

/* The queues and the stores of delayed messages register here, so that operators see them beside sessions and consumer groups. */

export interface ObservedQueue {
  readonly protocol: ProtocolName;
  readonly tenant: string;
  readonly name: string;
  /** Call it in the turn in which the queue was listed. `backlog` counts ready and unacknowledged messages. */
  measure(): { readonly consumers: number; readonly backlog: number; readonly oldestAtMs: number | null };
}

export interface DelayedEntry {
  readonly protocol: ProtocolName;
  readonly tenant: string;
  /** The topic, stream or exchange that gets the message. */
  readonly destination: string;
  readonly dueAtMs: number;
}

/** Each function lists what this shard leads. The caller may continue in a later turn. Null stands for something that cannot be read now. */
export interface Observed {
  readonly queues: (() => Iterable<ObservedQueue | null>)[];
  /** Each step reads one page from the disk. */
  readonly delayed: (() => Iterable<readonly DelayedEntry[] | null>)[];
}

/** Lists the pages of each log group's role, for as long as that lead lasts. */
export function* pagesOfRoles<Role, Page>(
  roles: ReadonlyMap<number, Role>,
  pagesOf: (role: Role) => Iterable<Page>,
): Iterable<Page | null> {
  for (const [group, role] of roles)
    for (const page of pagesOf(role)) {
      yield page;
      if (roles.get(group) === role) continue;
      yield null;
      break;
    }
}
