import * as z from 'zod';
import type { BindingFilter, BindingRow, JsonTable, QueueRow } from '../../protocols/amqp/operator/ports.js';
import { AMQP_PUBLISH, AMQP_QUEUE_LIST, AMQP_QUEUE_SHOW } from '../questions/amqp-queues.js';
import {
  AMQP_BINDING_ADD,
  AMQP_BINDING_LIST,
  AMQP_BINDING_REMOVE,
  AMQP_EXCHANGE_DECLARE,
  AMQP_EXCHANGE_DELETE,
  AMQP_EXCHANGE_LIST,
  AMQP_EXCHANGE_SHOW,
  type AmqpExchange,
} from '../questions/amqp-routing.js';
import { BINDING_BODY, bindingDefinition, declarationOf, EXCHANGE_BODY, exchangeDefinition } from './forms.js';
import { acting, bodyOf, LOOSE_TABLE, readVisible } from './requests.js';
import { CREATED, type ManagementCall, type ManagementReply, type ManagementRoute, NO_CONTENT, notFound, ok } from './route.js';

/* Exchanges, publishing and bindings. */

const PUBLISH_BODY = z.object({
  routing_key: z.string(),
  properties: LOOSE_TABLE,
  payload: z.string(),
  payload_encoding: z.enum(['string', 'base64']),
});

/** A path cannot have an empty part, so the default exchange has this name there. */
function exchangeIn(name: string): string {
  return name === 'amq.default' ? '' : name;
}

function exchangeJson(exchange: AmqpExchange): JsonTable {
  return { ...exchangeDefinition(exchange), ...(exchange.policy === null ? {} : { policy: exchange.policy }), ...statsOf(exchange) };
}

/** An exchange has no statistics before its first message. */
function statsOf({ totals, rates }: AmqpExchange): JsonTable {
  if (totals === undefined || rates === undefined || totals.incoming === 0) return {};
  return { message_stats: { publish_in: totals.incoming, publish_in_details: { rate: rates.incoming } } };
}

async function listExchanges(call: ManagementCall): Promise<ManagementReply> {
  return ok((await readVisible(call, AMQP_EXCHANGE_LIST)).map(exchangeJson));
}

async function publish(call: ManagementCall): Promise<ManagementReply> {
  const { routing_key: routingKey, properties, payload, payload_encoding: encoding } = bodyOf(call, PUBLISH_BODY);
  const message = { routingKey, properties, payload, encoding: encoding === 'string' ? 'text' : 'base64' } as const;
  const { isRouted } = await call.ask(AMQP_PUBLISH, { ...acting(call), exchange: exchangeIn(call.params.name), ...message });
  return ok({ routed: isRouted });
}

function bindingJson(binding: BindingRow): JsonTable {
  return { ...bindingDefinition(binding), properties_key: binding.propertiesKey };
}

/** RabbitMQ lists a binding from the default exchange for every queue. */
function implicitBinding({ tenant, vhost, name }: QueueRow): BindingRow {
  const propertiesKey = encodeURIComponent(name);
  return { tenant, vhost, source: '', destinationKind: 'queue', destination: name, routingKey: name, arguments: {}, propertiesKey };
}

async function listBindings(
  call: ManagementCall,
  filter: Partial<BindingFilter>,
  queues: readonly QueueRow[] = [],
): Promise<ManagementReply> {
  return ok([...queues.map(implicitBinding), ...(await readVisible(call, AMQP_BINDING_LIST, filter))].map(bindingJson));
}

function allQueues(call: ManagementCall): Promise<readonly QueueRow[]> {
  return readVisible(call, AMQP_QUEUE_LIST, { hasCounts: false });
}

function endsOf({ params }: ManagementCall): { source: string; destinationKind: 'queue' | 'exchange'; destination: string } {
  const source = exchangeIn(params.source);
  if (params.kind === 'q') return { source, destinationKind: 'queue', destination: params.destination };
  if (params.kind === 'e') return { source, destinationKind: 'exchange', destination: exchangeIn(params.destination) };
  throw notFound();
}

/** Some clients escape the key for the path and others do not, so keys are compared by what they stand for. */
function plainKey(key: string): string {
  return key.replaceAll('+', ' ').replace(/(?:%[0-9a-f]{2})+/gi, (escaped) => Buffer.from(escaped.replaceAll('%', ''), 'hex').toString());
}

async function findBinding(call: ManagementCall): Promise<BindingRow> {
  const { key } = call.params;
  const bindings = await readVisible(call, AMQP_BINDING_LIST, endsOf(call));
  const found =
    bindings.find(({ propertiesKey }) => propertiesKey === key) ??
    bindings.find(({ propertiesKey }) => plainKey(propertiesKey) === plainKey(key));
  if (found === undefined) throw notFound();
  return found;
}

async function addBinding(call: ManagementCall): Promise<ManagementReply> {
  const { routing_key: routingKey, arguments: table } = bodyOf(call, BINDING_BODY);
  const { propertiesKey } = await call.ask(AMQP_BINDING_ADD, { ...acting(call), ...endsOf(call), routingKey, arguments: table });
  // Terraform's provider takes the key from this relative address.
  return { status: 201, location: [call.params.destination, propertiesKey].map(encodeURIComponent).join('/') };
}

const EXCHANGE = '/exchanges/:vhost/:name';
const BINDINGS = '/bindings/:vhost/e/:source/:kind/:destination';
const needs = 'management';

export const EXCHANGE_ROUTES: readonly ManagementRoute[] = [
  { method: 'GET', path: '/exchanges', needs, answer: listExchanges },
  { method: 'GET', path: '/exchanges/:vhost', needs, answer: listExchanges },
  {
    method: 'GET',
    path: EXCHANGE,
    needs,
    answer: async (call) =>
      ok(exchangeJson(await call.ask(AMQP_EXCHANGE_SHOW, { tenant: acting(call).tenant, name: exchangeIn(call.params.name) }))),
  },
  {
    method: 'PUT',
    path: EXCHANGE,
    needs,
    answer: async (call) => {
      const body = bodyOf(call, EXCHANGE_BODY);
      const exchange = { name: exchangeIn(call.params.name), type: body.type, isInternal: body.internal, ...declarationOf(body) };
      return (await call.ask(AMQP_EXCHANGE_DECLARE, { ...acting(call), ...exchange })).isNew ? CREATED : NO_CONTENT;
    },
  },
  {
    method: 'DELETE',
    path: EXCHANGE,
    needs,
    answer: async (call) => {
      const ifUnused = call.query['if-unused'] === 'true';
      await call.ask(AMQP_EXCHANGE_DELETE, { ...acting(call), name: exchangeIn(call.params.name), ifUnused });
      return NO_CONTENT;
    },
  },
  { method: 'POST', path: `${EXCHANGE}/publish`, needs, answer: publish },
  {
    method: 'GET',
    path: `${EXCHANGE}/bindings/source`,
    needs,
    answer: async (call) => {
      const source = exchangeIn(call.params.name);
      return await listBindings(call, { source }, source === '' ? await allQueues(call) : []);
    },
  },
  {
    method: 'GET',
    path: `${EXCHANGE}/bindings/destination`,
    needs,
    answer: (call) => listBindings(call, { destinationKind: 'exchange', destination: exchangeIn(call.params.name) }),
  },
  {
    method: 'GET',
    path: '/queues/:vhost/:name/bindings',
    needs,
    answer: async (call) => {
      const queue = await call.ask(AMQP_QUEUE_SHOW, { tenant: acting(call).tenant, name: call.params.name });
      return await listBindings(call, { destination: queue.name }, [queue]);
    },
  },
  { method: 'GET', path: '/bindings', needs, answer: async (call) => await listBindings(call, {}, await allQueues(call)) },
  { method: 'GET', path: '/bindings/:vhost', needs, answer: async (call) => await listBindings(call, {}, await allQueues(call)) },
  { method: 'GET', path: BINDINGS, needs, answer: async (call) => await listBindings(call, endsOf(call)) },
  { method: 'POST', path: BINDINGS, needs, answer: addBinding },
  { method: 'GET', path: `${BINDINGS}/:key`, needs, answer: async (call) => ok(bindingJson(await findBinding(call))) },
  {
    method: 'DELETE',
    path: `${BINDINGS}/:key`,
    needs,
    answer: async (call) => {
      const { propertiesKey } = await findBinding(call);
      await call.ask(AMQP_BINDING_REMOVE, { ...acting(call), ...endsOf(call), propertiesKey });
      return NO_CONTENT;
    },
  },
];
