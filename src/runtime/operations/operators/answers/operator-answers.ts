import { createHash, randomBytes } from 'node:crypto';
import {
  OPERATOR_ADD,
  OPERATOR_CHANGE,
  OPERATOR_DELETE,
  OPERATOR_LIST,
  type OperatorAddAsk,
  type OperatorChangeAsk,
  TOKEN_ADD,
  TOKEN_DELETE,
  TOKEN_LIST,
  type TokenAddAsk,
} from '../../../../admin/questions/operators.js';
import type { Done } from '../../../../admin/questions/question.js';
import { BrokerError } from '../../../../base/errors.js';
import { type Answerer, type AskedNode, answerer } from './answerer.js';
import { change, listOf } from './resource-answers.js';
import { credentialsOf } from './user-answers.js';

const TOKEN_BYTES = 32;
/** Tools that look for secrets in code know it by that. */
const TOKEN_PREFIX = 'rmq_';

/** In the catalogue no tenant is an empty one. */
const shown = <T extends { readonly tenant: string }>(record: T): Omit<T, 'tenant'> & { readonly tenant: string | null } => ({
  ...record,
  tenant: record.tenant === '' ? null : record.tenant,
});

async function addOperator(node: AskedNode, { password, tenant, ...ask }: OperatorAddAsk): Promise<Done> {
  refuseKnown(node, 'operator', ask.name);
  const { passwordHash } = await credentialsOf(password);
  const value = { ...ask, passwordHash, tenant: tenant ?? '' };
  await change(node, { kind: 'put-operator', value, expected: 0 }, `operator "${ask.name}"`);
  return { text: `created operator "${ask.name}" with the role ${ask.role}` };
}

async function changeOperator(node: AskedNode, ask: OperatorChangeAsk): Promise<Done> {
  const { name, password } = ask;
  const known = node.catalogue.get('operator', { name });
  if (known === null)
    throw new BrokerError('RMQ-1023', `(operator "${name}")`, { cure: 'List the operators with `robust-ctl operator list`' });
  const value = {
    name,
    passwordHash: password === undefined ? known.passwordHash : (await credentialsOf(password)).passwordHash,
    role: ask.role ?? known.role,
    tenant: ask.tenant === undefined ? known.tenant : (ask.tenant ?? ''),
    comment: ask.comment ?? known.comment,
  };
  await change(node, { kind: 'put-operator', value, expected: ask.expected ?? known.revision }, `operator "${name}"`);
  return { text: `changed operator "${name}"` };
}

async function addToken(node: AskedNode, { tenant, ...ask }: TokenAddAsk): Promise<Done & { readonly token: string }> {
  refuseKnown(node, 'api-token', ask.name);
  const token = TOKEN_PREFIX + randomBytes(TOKEN_BYTES).toString('base64url');
  const value = { ...ask, hash: createHash('sha256').update(token).digest('hex'), tenant: tenant ?? '' };
  await change(node, { kind: 'put-api-token', value, expected: 0 }, `token "${ask.name}"`);
  return { text: `created token "${ask.name}" with the role ${ask.role}; it will not be shown again`, token };
}

function refuseKnown({ catalogue }: AskedNode, kind: 'operator' | 'api-token', name: string): void {
  if (catalogue.get(kind, { name }) === null) return;
  throw new BrokerError('RMQ-1031', `(${kind === 'operator' ? 'operator' : 'token'} "${name}" already exists)`);
}

export const OPERATOR_ANSWERS: readonly Answerer[] = [
  answerer(OPERATOR_LIST, async (node, ask) => {
    const { items, ...page } = listOf(node, 'operator', { ...ask, tenant: '', prefix: '' });
    return { ...page, items: items.map(({ passwordHash: _, ...operator }) => shown(operator)) };
  }),
  answerer(OPERATOR_ADD, addOperator),
  answerer(OPERATOR_CHANGE, changeOperator),
  answerer(OPERATOR_DELETE, async (node, key) => {
    await change(node, { kind: 'delete-operator', key, expected: null }, `operator "${key.name}"`);
    return { text: `deleted operator "${key.name}"` };
  }),
  answerer(TOKEN_LIST, async (node, ask) => {
    const { items, ...page } = listOf(node, 'api-token', { ...ask, tenant: '', prefix: '' });
    return {
      ...page,
      items: items.map(({ name, role, tenant, endsAtMs, comment, revision }) => shown({ name, role, tenant, endsAtMs, comment, revision })),
    };
  }),
  answerer(TOKEN_ADD, addToken),
  answerer(TOKEN_DELETE, async (node, key) => {
    await change(node, { kind: 'delete-api-token', key, expected: null }, `token "${key.name}"`);
    return { text: `deleted token "${key.name}"` };
  }),
];
