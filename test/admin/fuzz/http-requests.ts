import { type Fields, type HttpRoute, hasBody } from './http-routes.js';
import { type Inputs, NAME, SOURCE } from './inputs.js';

const PARAMETERS: Readonly<Record<string, string>> = { vhost: '%2F', id: '1', version: '1' };

export interface HttpRequest {
  readonly what: string;
  readonly path: string;
  readonly body: string | Buffer;
}

/** The first request is a plausible one. @param sinkUrl a server of the test. It is the only URL that the broker is given. */
export function* httpRequests(route: HttpRoute, inputs: Inputs, sinkUrl: string): Generator<HttpRequest> {
  const fields = 'url' in route.fields ? { ...route.fields, url: sinkUrl } : route.fields;
  const names = Object.keys(fields).filter((name) => name !== 'url');
  const existing = /sources|ingest/.test(route.path) ? SOURCE : NAME;
  const fill = (template: string): string => template.replace(/:(\w+)/g, (_, name) => PARAMETERS[name] ?? existing);
  const path = fill(route.path);
  const isWithBody = hasBody(route.method);
  const [query, body] = isWithBody ? ['', JSON.stringify(fields)] : [queryOf(fields), ''];
  const urlText = (): string => inputs.text(route.listener === 'http' ? 65_000 : 2000);
  yield { what: 'plausible', path: path + query, body };
  const parameters = route.path.match(/:\w+/g);
  if (parameters !== null) {
    const name = inputs.pick(parameters);
    yield { what: name, path: fill(route.path.replace(name, escaped(urlText()))) + query, body };
  }
  if (isWithBody) {
    for (const [what, odd] of bodiesOf(fields, names, inputs, route.bodyBytesMax - 1024)) yield { what, path, body: odd };
    return;
  }
  if (names.length > 0) {
    const name = inputs.pick(names);
    yield { what: name, path: path + queryOf({ ...fields, [name]: urlText() }), body };
  }
  if (route.method !== 'GET') yield { what: 'an unexpected body', path: path + query, body: inputs.nested(10_000) };
}

function* bodiesOf(fields: Fields, names: readonly string[], inputs: Inputs, bytesMax: number): Generator<[string, string | Buffer]> {
  const withField = (name: string, json: string): string => JSON.stringify({ ...fields, [name]: '?' }).replace('"?"', () => json);
  const anywhere = (json: string): string => (inputs.random.below(4) === 0 ? json : withField(inputs.pick([...names, NAME]), json));
  const size = (): number => inputs.size(bytesMax);
  yield ['deep', anywhere(inputs.nested(inputs.pick([5000, size() / 5])))];
  yield ['wide', anywhere(inputs.wide(size() / 9))];
  yield ['long', anywhere(`"${'x'.repeat(size())}"`)];
  yield ['malformed', inputs.broken(Buffer.from(JSON.stringify(fields)))];
  for (const name of names) yield [name, withField(name, inputs.value(size()))];
}

/** The way through a buffer replaces lone surrogates, which a URL cannot hold. */
function escaped(text: string): string {
  return encodeURIComponent(Buffer.from(text).toString());
}

function queryOf(fields: Fields): string {
  const given = Object.entries(fields).filter(([, value]) => value !== undefined);
  return `?${given.map(([name, value]) => `${name}=${escaped(String(value))}`).join('&')}`;
}
