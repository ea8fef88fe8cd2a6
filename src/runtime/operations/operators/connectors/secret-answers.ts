import type { TenantListAsk } from '../../../../admin/questions/connector-forms.js';
import type { Done, Page } from '../../../../admin/questions/question.js';
import {
  SECRET_DELETE,
  SECRET_LIST,
  SECRET_SET,
  SECRET_STATUS,
  type SecretAsk,
  type SecretRow,
} from '../../../../admin/questions/secrets.js';
import { BrokerError } from '../../../../base/errors.js';
import type { ConnectorName, ConnectorPlan } from '../../../../connectors/control/ports.js';
import { endpointOf } from '../../../serving/connectors/endpoint.js';
import { plansOf } from '../../../serving/connectors/plans.js';
import { type Answerer, type AskedNode, answerer } from '../answers/answerer.js';
import { pageOfAll } from '../answers/pages.js';
import { change } from '../answers/resource-answers.js';
import { Draft } from './draft.js';
import { readUrl } from './given-url.js';
import { checkTenant, notFound, ownedBySettings, recordsOf, refused } from './ground.js';

function usersOf({ tenant, name }: ConnectorName, plans: readonly ConnectorPlan[]): ConnectorPlan[] {
  return plans.filter((plan) => plan.tenant === tenant && Object.values(plan.definition.secrets).includes(name));
}

async function list({ catalogue }: AskedNode, ask: TenantListAsk): Promise<Page<SecretRow>> {
  const page = pageOfAll(recordsOf(catalogue, 'secret', ask.tenant), ask);
  const plans = plansOf(catalogue, ask.tenant || undefined);
  const items = page.items.map(({ tenant, name, endpoint, owner, isFromSettings }): SecretRow => {
    const usedBy = usersOf({ tenant, name }, plans).map((plan) => plan.name);
    return { tenant, name, endpoint, owner, origin: isFromSettings ? 'settings' : 'command', usedBy };
  });
  return { ...page, items };
}

async function set(node: AskedNode, ask: SecretAsk): Promise<Done> {
  const { tenant, name, value, url } = ask;
  checkTenant(node.catalogue, tenant);
  const draft = new Draft(node, tenant);
  const old = draft.reader.get('secret', ask);
  if (old !== null && ask.createOnly === true) throw refused(`the secret "${name}" already exists`, 'Choose another name');
  if (old?.isFromSettings === true) throw ownedBySettings('secret', name);
  const users = usersOf(ask, plansOf(draft.reader));
  // A secret may be a path or a header, with which the caller could steer a connector that the allow list does not bind.
  if (ask.isConfined && users.some(({ definition }) => !definition.isRestricted))
    throw new BrokerError('RMQ-1040', `(the secret "${name}" is used by a connector that an admin of all tenants has defined)`, {
      cure: 'Sign in as an admin without a tenant restriction',
    });
  // A new value is meant for the same server.
  const endpoint = url === '' ? (old?.endpoint ?? '') : endpointOf(readUrl(url, false).shown, {});
  draft.put('secret', { tenant, name, value, endpoint, owner: users.length > 0 ? (old?.owner ?? '') : '', isFromSettings: false });
  await draft.commit();
  const waiting = usersOf(ask, plansOf(draft.reader)).filter(({ fault }) => fault !== null);
  const warning =
    waiting.length === 0 ? '' : `; these connectors wait until they are updated: ${waiting.map((plan) => plan.name).join(', ')}`;
  return { text: `${old === null ? 'created' : 'replaced'} secret "${name}"${endpoint === '' ? '' : ` for ${endpoint}`}${warning}` };
}

async function remove(node: AskedNode, key: ConnectorName): Promise<Done> {
  const secret = node.catalogue.get('secret', key);
  if (secret === null) throw notFound('secret', key.name);
  if (secret.isFromSettings) throw ownedBySettings('secret', key.name);
  const users = usersOf(key, plansOf(node.catalogue, key.tenant)).map(({ name }) => name);
  if (users.length > 0) throw refused(`the secret "${key.name}" is used by ${users.join(', ')}`, 'Change or delete those connectors first');
  await change(node, { kind: 'delete-secret', key, expected: secret.revision }, `secret "${key.name}"`);
  return { text: `deleted secret "${key.name}"` };
}

export const SECRET_ANSWERS: readonly Answerer[] = [
  answerer(SECRET_LIST, list),
  answerer(SECRET_STATUS, async (node) => node.about().encryption),
  answerer(SECRET_SET, set),
  answerer(SECRET_DELETE, remove),
];
