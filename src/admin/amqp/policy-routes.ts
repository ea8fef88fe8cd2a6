import type { JsonTable, PolicyRow } from '../../protocols/amqp/operator/ports.js';
import { AMQP_POLICY_DELETE, AMQP_POLICY_LIST, AMQP_POLICY_PUT } from '../questions/amqp-routing.js';
import { OPERATOR_POLICY, operatorParameter, POLICY_BODY, policyDefinition, policyOf } from './forms.js';
import type { ManagedNode } from './managed-node.js';
import { acting, bodyOf, readVisible } from './requests.js';
import { badRequest, CREATED, type ManagementCall, type ManagementRoute, NO_CONTENT, notFound, ok } from './route.js';

/* Policies, and RabbitMQ's runtime parameters as far as they exist here: operator policies and the name of the cluster. */

async function policiesOf(call: ManagementCall, isOperator: boolean): Promise<readonly PolicyRow[]> {
  return (await readVisible(call, AMQP_POLICY_LIST)).filter((policy) => policy.isOperator === isOperator);
}

function named(rows: readonly JsonTable[], { params }: ManagementCall): JsonTable {
  const row = rows.find(({ name }) => name === params.name);
  if (row === undefined) throw notFound();
  return row;
}

function routesOf(root: string, isOperator: boolean): readonly ManagementRoute[] {
  const list = async (call: ManagementCall): Promise<JsonTable[]> => (await policiesOf(call, isOperator)).map(policyDefinition);
  const path = `${root}/:vhost/:name`;
  const needs = isOperator ? 'administrator' : 'policymaker';
  return [
    { method: 'GET', path: root, needs: 'management', answer: async (call) => ok(await list(call)) },
    { method: 'GET', path: `${root}/:vhost`, needs: 'management', answer: async (call) => ok(await list(call)) },
    { method: 'GET', path, needs, answer: async (call) => ok(named(await list(call), call)) },
    {
      method: 'PUT',
      path,
      needs,
      answer: async (call) => {
        const policy = { name: call.params.name, isOperator, ...policyOf(bodyOf(call, POLICY_BODY)) };
        return (await call.ask(AMQP_POLICY_PUT, { tenant: acting(call).tenant, ...policy })).isNew ? CREATED : NO_CONTENT;
      },
    },
    {
      method: 'DELETE',
      path,
      needs,
      answer: async (call) => {
        await call.ask(AMQP_POLICY_DELETE, { tenant: acting(call).tenant, name: call.params.name, isOperator });
        return NO_CONTENT;
      },
    },
  ];
}

async function parametersOf(call: ManagementCall): Promise<readonly JsonTable[]> {
  const { component = OPERATOR_POLICY } = call.params;
  return component === OPERATOR_POLICY ? (await policiesOf(call, true)).map(operatorParameter) : [];
}

export function policyRoutes(node: ManagedNode): readonly ManagementRoute[] {
  const globals = (): readonly JsonTable[] => [{ name: 'cluster_name', value: node.clusterName }];
  const parameter = '/parameters/:component/:vhost/:name';
  const needs = 'policymaker';
  const refuseGlobal = async (): Promise<never> => {
    throw badRequest('global parameters cannot be set; the name of the cluster is its id');
  };
  return [
    ...routesOf('/policies', false),
    ...routesOf('/operator-policies', true),
    ...['/parameters', '/parameters/:component', '/parameters/:component/:vhost'].map(
      (path): ManagementRoute => ({ method: 'GET', path, needs, answer: async (call) => ok(await parametersOf(call)) }),
    ),
    { method: 'GET', path: parameter, needs, answer: async (call) => ok(named(await parametersOf(call), call)) },
    {
      method: 'PUT',
      path: parameter,
      needs,
      answer: async ({ params }) => {
        throw badRequest(`component ${params.component} is not supported; use /api/operator-policies or /api/vhost-limits for those`);
      },
    },
    { method: 'GET', path: '/global-parameters', needs, answer: async () => ok(globals()) },
    { method: 'GET', path: '/global-parameters/:name', needs, answer: async (call) => ok(named(globals(), call)) },
    { method: 'PUT', path: '/global-parameters/:name', needs, answer: refuseGlobal },
    { method: 'GET', path: '/cluster-name', needs: 'management', answer: async () => ok({ name: node.clusterName }) },
    { method: 'PUT', path: '/cluster-name', needs: 'administrator', answer: refuseGlobal },
  ];
}
