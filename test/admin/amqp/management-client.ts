import assert from 'node:assert/strict';
import { AMQP_USER_PUT, PERMISSION_PUT } from '../../../src/admin/questions/amqp-access.js';
import type { RunningNode } from '../../../src/runtime/main/node.js';
import { Operator } from '../../auth/operator.js';

export const WITH_MANAGEMENT: readonly string[] = ['amqp.management.enabled=true', 'amqp.management.port=0'];

export type Json = ReturnType<typeof JSON.parse>;

export interface Answer {
  readonly status: number;
  readonly body: Json;
  readonly headers: Headers;
}

/** Calls RabbitMQ's management API as one user. */
export class ManagementClient {
  readonly url: string;
  readonly authorization: string;

  /** Creates the administrator `root`, who may do everything in the vhost `/`. */
  static async ofNewAdministrator(node: RunningNode): Promise<ManagementClient> {
    const operator = new Operator(node);
    await operator.ask(AMQP_USER_PUT, { name: 'root', password: 'a long secret', tags: ['administrator'] });
    await operator.ask(PERMISSION_PUT, { vhost: '/', user: 'root', configure: '.*', write: '.*', read: '.*' });
    return new ManagementClient(node, 'root', 'a long secret');
  }

  constructor({ managementUrl }: Pick<RunningNode, 'managementUrl'>, user = 'guest', password = 'guest') {
    this.url = `${managementUrl}/api`;
    this.authorization = `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}`;
  }

  /** @param body is sent as it is if it is text or bytes. */
  async call(method: string, path: string, body?: unknown, headers: Readonly<Record<string, string>> = {}): Promise<Answer> {
    const response = await fetch(this.url + path, {
      method,
      headers: { authorization: this.authorization, 'content-type': 'application/json', ...headers },
      body: body === undefined ? null : typeof body === 'string' || body instanceof Buffer ? body : JSON.stringify(body),
    });
    const text = await response.text();
    return { status: response.status, body: text === '' ? null : JSON.parse(text), headers: response.headers };
  }

  async expect(status: number, method: string, path: string, body?: unknown): Promise<Json> {
    const answer = await this.call(method, path, body);
    assert.equal(answer.status, status, `${method} ${path}: ${JSON.stringify(answer.body)}`);
    return answer.body;
  }

  get(path: string): Promise<Json> {
    return this.expect(200, 'GET', path);
  }

  /** Returns whether the message was routed. */
  async publish(exchange: string, key: string, payload: string, properties: object = {}, vhost = '%2F'): Promise<boolean> {
    const body = { routing_key: key, payload, payload_encoding: 'string', properties };
    return (await this.expect(200, 'POST', `/exchanges/${vhost}/${exchange}/publish`, body)).routed;
  }

  take(queue: string, ackmode: string, count = 10, more: object = {}): Promise<Json> {
    return this.expect(200, 'POST', `/queues/%2F/${queue}/get`, { ackmode, count, encoding: 'auto', ...more });
  }
}
