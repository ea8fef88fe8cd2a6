import { plainFilter } from '../../../base/tenant-names.js';
import type { SubscribeRequest } from '../../core/model.js';
import type { Session } from '../clients/session.js';
import { LATEST_PREFIX } from '../names/topic-syntax.js';
import type { Latest } from './ports.js';

/** Lists the `$latest/` subscriptions of a session for operators, with the filters as its client has written them. */
export function latestOf({ latest }: { readonly latest: Latest }, session: Session): SubscribeRequest[] {
  return latest.subscriptionsOf(session).map(({ filter, options }) => ({ filter: LATEST_PREFIX + plainFilter(filter), options }));
}
