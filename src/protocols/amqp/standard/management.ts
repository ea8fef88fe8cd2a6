import { createHash } from 'node:crypto';
import { Refusal, resourceText } from '../message/refusal.js';
import type { Client, Done, QueueFacts } from '../model/ports.js';
import type { BindingSpec } from '../topology/ports.js';
import type { FieldTable } from '../wire/fields.js';
import { encodeTable } from '../wire/tables.js';
import { decodeName } from './addresses.js';
import { arrayValue, booleanValue, lookUp, mapValue, NULL, type Pairs, pairsOf, stringValue, textIn, type Value } from './codec/values.js';
import { Fault, faultOf } from './errors.js';
import { fromTable, isShortText, toTable } from './message/fields.js';
import type { OpenConnection } from './ports.js';

/* The requests of RabbitMQ's management node: HTTP methods and paths in messages of AMQP 1.0. */

export interface Request {
  readonly method: string;
  readonly path: string;
  readonly body: Value;
}

export interface Response {
  readonly status: number;
  readonly body: Value;
}

const NO_CONTENT: Response = { status: 204, body: NULL };
const BINDING_PATH = /^src=([^;]*);dst([eq])=([^;]*);key=([^;]*);args=([^;]*)$/;
const MISSING_RIGHT = /^(?:\w+ )?access to /;

class BadRequest extends Error {}

/** @param done gets a `Fault` if the client lacks a right. RabbitMQ ends the session then, and its clients expect that. */
export function serveRequest(connection: OpenConnection, request: Request, done: (response: Response | Fault) => void): void {
  try {
    new Call(connection, request, done).route();
  } catch (error) {
    if (!(error instanceof BadRequest)) throw error;
    done({ status: 400, body: stringValue(error.message) });
  }
}

class Call {
  readonly #connection: OpenConnection;
  readonly #client: Client;
  readonly #request: Request;
  readonly #done: (response: Response | Fault) => void;

  constructor(connection: OpenConnection, request: Request, done: (response: Response | Fault) => void) {
    this.#connection = connection;
    this.#client = connection.client;
    this.#request = request;
    this.#done = done;
  }

  route(): void {
    const { method, path, body } = this.#request;
    const client = this.#client;
    const queryAt = path.includes('?') ? path.indexOf('?') : path.length;
    const segments = path.slice(0, queryAt).split('/', 5);
    const segment = segments[2];
    const noContent = this.#respond(() => NO_CONTENT);
    const count = this.#respond((messages: number) => ({ status: 200, body: entries({ message_count: ulong(messages) }) }));
    const facts = this.#respond((found: QueueFacts) => ({ status: found.isNew ? 201 : 200, body: this.#describeQueue(found) }));
    switch (`${method} ${segments.map((each, at) => (at === 2 && segments[1] !== 'auth' ? ':name' : each)).join('/')}`) {
      case 'GET /queues/:name':
        // A responder asks this way whether the exclusive queue of its requester still exists.
        client.inspectQueue(nameIn(segment), facts, true);
        return;
      case 'PUT /queues/:name': {
        const fields = fieldsOf(body, 'queue', ['durable', 'exclusive', 'auto_delete', 'arguments']);
        client.declareQueue(
          { name: newNameIn(segment, 'queue'), ...durability(fields), isExclusive: flag(fields, 'exclusive', false) },
          facts,
        );
        return;
      }
      case 'DELETE /queues/:name':
        client.deleteQueue(nameIn(segment), false, false, count);
        return;
      case 'DELETE /queues/:name/messages':
        client.purgeQueue(nameIn(segment), count);
        return;
      case 'PUT /exchanges/:name': {
        const fields = fieldsOf(body, 'exchange', ['type', 'durable', 'auto_delete', 'internal', 'arguments']);
        const kind = { type: text(fields, 'type') ?? 'direct', isInternal: flag(fields, 'internal', false) };
        client.declareExchange({ name: newNameIn(segment, 'exchange'), ...kind, ...durability(fields) }, noContent);
        return;
      }
      case 'DELETE /exchanges/:name':
        client.deleteExchange(nameIn(segment), false, noContent);
        return;
      case 'POST /bindings':
        client.bind(bindingIn(body), noContent);
        return;
      case 'GET /bindings':
        this.#listBindings(new URLSearchParams(path.slice(queryAt)));
        return;
      case 'DELETE /bindings/:name':
        this.#unbind(segment);
        return;
      case 'PUT /auth/tokens':
        this.#updateSecret(body);
        return;
      default:
        throw new BadRequest(`unsupported request ${method.slice(0, 16)} ${path.slice(0, 1024)}`);
    }
  }

  #listBindings(query: URLSearchParams): void {
    const [source, routingKey, destination] = [query.get('src'), query.get('key'), query.get('dste') ?? query.get('dstq')];
    if (source === null || routingKey === null || destination === null)
      throw new BadRequest("missing 'src', 'key', 'dste' or 'dstq' in query");
    if (![source, routingKey, destination].every(isShortText)) throw new BadRequest('a name is longer than 255 bytes');
    const found = this.#findBindings({ source, destinationKind: query.has('dste') ? 'exchange' : 'queue', destination, routingKey });
    this.#respond((bindings: BindingSpec[]) => ({ status: 200, body: { type: 'list', value: bindings.map(describeBinding) } }))(found);
  }

  #unbind(segment: string): void {
    const [, source, kind, destination, key, hash] = BINDING_PATH.exec(segment) ?? [];
    if (hash === undefined) throw new BadRequest(`bad binding path segment '${segment.slice(0, 1024)}'`);
    const destinationKind = kind === 'e' ? 'exchange' : 'queue';
    const found = this.#findBindings({
      source: nameIn(source),
      destinationKind,
      destination: nameIn(destination),
      routingKey: nameIn(key),
    });
    const noContent = this.#respond(() => NO_CONTENT);
    const binding = found instanceof Refusal ? undefined : found.find((each) => hashOf(each.arguments) === hash);
    if (binding === undefined) noContent(found);
    else this.#client.unbind(binding, noContent);
  }

  /** A client may see the bindings that it could make. */
  #findBindings({ source, destinationKind, destination, routingKey }: Omit<BindingSpec, 'arguments'>): BindingSpec[] | Refusal {
    const { access } = this.#client;
    const refusal = access.check('write', destinationKind, destination) ?? access.check('read', 'exchange', source || 'amq.default');
    if (refusal !== null) return refusal;
    const found: BindingSpec[] = [];
    for (const binding of this.#client.bindingsFrom(source)) {
      this.#connection.spend(1);
      if (binding.destination === destination && binding.destinationKind === destinationKind && binding.routingKey === routingKey) {
        found.push(binding);
      }
    }
    return found;
  }

  #updateSecret(token: Value): void {
    if (token.type !== 'binary') throw new BadRequest('the token is not binary');
    this.#connection.socket.login.updateSecret(token.value, (refusal) => {
      if (refusal === null) this.#done(NO_CONTENT);
      else this.#connection.fail(new Fault('unauthorized-access', refusal.text));
    });
  }

  #describeQueue({ queue, ready, consumers }: QueueFacts): Value {
    const node = stringValue(this.#connection.socket.settings.nodeName);
    return entries({
      name: stringValue(queue.name),
      vhost: stringValue(this.#client.access.vhost.name),
      durable: booleanValue(queue.isDurable),
      auto_delete: booleanValue(queue.isAutoDelete),
      exclusive: booleanValue(queue.isExclusive),
      type: stringValue(queue.type),
      arguments: mapValue(fromTable(queue.arguments, 'string')),
      message_count: ulong(ready),
      consumer_count: { type: 'uint', value: consumers },
      leader: node,
      replicas: arrayValue('string', [node]),
    });
  }

  #respond<Result>(toResponse: (result: Result) => Response): Done<Result> {
    return (result) => this.#done(result instanceof Refusal ? this.#refuse(result) : toResponse(result));
  }

  #refuse(refusal: Refusal): Response | Fault {
    if (refusal.reply === 'ACCESS_REFUSED' && MISSING_RIGHT.test(refusal.text)) return faultOf(refusal);
    const { method, path } = this.#request;
    const status = statusOf(refusal, method, path);
    if (status !== 404 || method !== 'GET') return { status, body: stringValue(refusal.text) };
    const name = decodeName(path.split(/[/?]/, 3)[2]) ?? '';
    return { status, body: stringValue(`${resourceText('queue', name, this.#client.access.vhost.name)} not found`) };
  }
}

function statusOf({ reply, text }: Refusal, method: string, path: string): number {
  if (reply === 'ACCESS_REFUSED') return 403;
  if (reply === 'NOT_FOUND') return path.startsWith('/queues/') ? 404 : 400;
  if (reply === 'INTERNAL_ERROR' || reply === 'RESOURCE_ERROR') return 503;
  if (reply !== 'PRECONDITION_FAILED' || method !== 'PUT' || text.startsWith('unknown exchange type')) return 400;
  return text.startsWith('cannot declare queue') ? 403 : 409;
}

function nameIn(segment: string): string {
  const name = decodeName(segment);
  if (name === undefined) throw new BadRequest('a name is not percent-encoded correctly, or longer than 255 bytes');
  return name;
}

function newNameIn(segment: string, kind: 'queue' | 'exchange'): string {
  const name = nameIn(segment);
  if (name === '' && kind === 'queue') throw new BadRequest('declare queue with empty name not allowed');
  if (/[\r\n]/.test(name)) throw new BadRequest(`Bad name '${name}': line feed and carriage return characters not allowed`);
  return name;
}

function fieldsOf(body: Value, kind: string, known: readonly string[]): Pairs {
  if (body.type === 'null') return [];
  if (body.type !== 'map') throw new BadRequest('the body is not a map');
  const unknown = body.value.find(([key]) => !known.includes(textIn(key) ?? ''));
  if (unknown !== undefined) throw new BadRequest(`bad ${kind} property '${textIn(unknown[0])?.slice(0, 255) ?? unknown[0].type}'`);
  return body.value.filter(([, value]) => value.type !== 'null');
}

function flag(fields: Pairs, name: string, otherwise: boolean): boolean {
  const value = lookUp(fields, name) ?? booleanValue(otherwise);
  if (value.type !== 'boolean') throw new BadRequest(`'${name}' is not a boolean`);
  return value.value;
}

function text(fields: Pairs, name: string): string | undefined {
  const value = lookUp(fields, name);
  const found = textIn(value);
  if (value !== undefined && (found === undefined || !isShortText(found)))
    throw new BadRequest(`'${name}' is not a string of up to 255 bytes`);
  return found;
}

function argumentsIn(fields: Pairs): FieldTable {
  const value = lookUp(fields, 'arguments') ?? mapValue([]);
  const table = value.type === 'map' ? toTable(value.value) : [];
  if (value.type !== 'map' || table.length < value.value.length) throw new BadRequest('unsupported argument');
  return table;
}

function durability(fields: Pairs): { isDurable: boolean; isAutoDelete: boolean; arguments: FieldTable } {
  return { isDurable: flag(fields, 'durable', true), isAutoDelete: flag(fields, 'auto_delete', false), arguments: argumentsIn(fields) };
}

function bindingIn(body: Value): BindingSpec {
  const fields = fieldsOf(body, 'binding', ['source', 'destination_queue', 'destination_exchange', 'binding_key', 'arguments']);
  const source = text(fields, 'source');
  const queue = text(fields, 'destination_queue');
  const destination = queue ?? text(fields, 'destination_exchange');
  if (source === undefined || destination === undefined) throw new BadRequest('a binding needs a source and a destination');
  const destinationKind = queue === undefined ? 'exchange' : 'queue';
  return { source, destinationKind, destination, routingKey: text(fields, 'binding_key') ?? '', arguments: argumentsIn(fields) };
}

function describeBinding(binding: BindingSpec): Value {
  const { source, destinationKind, destination, routingKey } = binding;
  const [src, dst, key] = [source, destination, routingKey].map((name) => encodeURIComponent(Buffer.from(name).toString()));
  return entries({
    source: stringValue(source),
    [`destination_${destinationKind}`]: stringValue(destination),
    binding_key: stringValue(routingKey),
    arguments: mapValue(fromTable(binding.arguments, 'string')),
    location: stringValue(`/bindings/src=${src};dst${destinationKind[0]}=${dst};key=${key};args=${hashOf(binding.arguments)}`),
  });
}

/** It is empty for a binding without arguments, whose path clients build themselves. */
function hashOf(table: FieldTable): string {
  return table.length === 0 ? '' : createHash('sha256').update(encodeTable(table)).digest('base64url').slice(0, 22);
}

function entries(fields: Readonly<Record<string, Value>>): Value {
  return mapValue(pairsOf('string', fields));
}

function ulong(value: number): Value {
  return { type: 'ulong', value: BigInt(value) };
}
