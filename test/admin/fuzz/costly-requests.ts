import { REQUEST_VALUES_MAX } from '../../../src/base/bounded-json.js';
import type { HttpRoute } from './http-routes.js';
import { NAME, SOURCE } from './inputs.js';

type CostlyPost = readonly [listener: HttpRoute['listener'], path: string, body: string, status: number];

function listOf(length: number, item: (name: string) => string): string {
  return `[${Array.from({ length }, (_, at) => item(`k${at.toString(36)}`))}]`;
}

/** Requests just within the limits, which chance rarely finds. Objects with names of their own cost V8 the most. */
export function* costlyPosts(): Generator<CostlyPost> {
  const shapes = (count: number): string => listOf(count, (name) => `{"${name}":0}`);
  const references = listOf(REQUEST_VALUES_MAX / 2 - 10, () => '{}');
  yield ['http', `/registry/subjects/${NAME}/versions`, `{"references":${references}}`, 422];
  yield ['http', `/ingest/${SOURCE}`, `{"a":${shapes(88_000)}}`, 200];
  yield ['http', `/ingest/${SOURCE}`, listOf(10_000, () => '0'), 200];
  const message = { routing_key: NAME, properties: {}, payload: 'x'.repeat(15 * 2 ** 20), payload_encoding: 'string' };
  for (let count = 0; count < 3; count += 1)
    yield ['amqp.management', '/api/exchanges/%2F/amq.fanout/publish', JSON.stringify(message), 200];
  yield ['amqp.management', '/api/definitions', `{"queues":${shapes(740_000)}}`, 400];
  yield ['amqp.management', '/api/definitions/%2F', `{"queues":${listOf(100_000, (name) => `{"name":"amq.${name}"}`)}}`, 204];
}
