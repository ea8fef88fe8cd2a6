import { setImmediate as nextTurn } from 'node:timers/promises';
import type { AclRule } from '../../../../admin/questions/mqtt-access.js';
import type { Page } from '../../../../admin/questions/question.js';
import type { Kept, ResourceListAsk } from '../../../../admin/questions/resources.js';
import type { RulePlace } from '../../../../metadata/ports.js';
import type { AskedNode } from './answerer.js';
import { cursorOf, notACursor, partsOf } from './pages.js';

/** Rules that one turn examines while it looks for names with a prefix. */
const RULES_PER_TURN = 1000;

/** Lists access rules by tenant, and then in the order in which they decide. */
export async function listRules(
  { catalogue }: Pick<AskedNode, 'catalogue'>,
  { after, limit, tenant, prefix }: ResourceListAsk,
): Promise<Page<Kept<AclRule>>> {
  const count = prefix === '' ? limit + 1 : RULES_PER_TURN;
  const found: Kept<AclRule>[] = [];
  for (let seen = placeOf(after); ; await nextTurn()) {
    const rules = catalogue.access.rulesInOrder(tenant, seen, count);
    found.push(...rules.filter(({ name }) => name.startsWith(prefix)));
    if (found.length > limit || rules.length < count) break;
    seen = rules[count - 1];
  }
  const items = found.slice(0, limit);
  const end = items.at(-1);
  return { items, next: found.length > limit && end !== undefined ? cursorOf(end.tenant, String(end.order), end.name) : null, silent: [] };
}

/** @throws BrokerError RMQ-1036. */
function placeOf(cursor: string): RulePlace | null {
  if (cursor === '') return null;
  const [tenant, order, name] = partsOf(cursor, 3);
  if (!/^\d{1,16}$/.test(order)) throw notACursor();
  return { tenant, order: Number(order), name };
}
