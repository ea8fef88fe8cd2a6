import type { ZodType } from 'zod';
import { parseConnectorUrl } from '../../base/connector-url.js';
import type { OutgoingRecord } from '../../broker/queues/connectors/ports.js';
import type { ConnectorPlan } from '../control/ports.js';
import type { SinkType, SinkWriter, SourceReader, Target } from '../ports.js';
import { reachOf } from '../reach/allow-list.js';
import { SINK_TYPES } from '../types/sink-types.js';
import { SOURCE_TYPES } from '../types/source-types.js';
import { DELIVERY_OPTION_NAMES, type DeliveryOptions, deliveryForm } from './delivery-options.js';
import { decodeUrlPart } from './faults.js';
import type { ConnectorSite } from './ports.js';
import { destinationOfUrl, REPUBLISH, republisherOf } from './republish.js';

/* Finds the type of a connector by its URL, and checks its options. Nothing connects before `open`. */

export type KnownType = Omit<SinkType, 'open' | 'batch'>;

export interface Opener<Opened> {
  readonly type: KnownType;
  readonly open: () => Promise<Opened>;
}

export function typeNameOf({ kind, definition }: ConnectorPlan): string {
  const types: readonly KnownType[] = kind === 'sink' ? [...SINK_TYPES, REPUBLISH] : SOURCE_TYPES;
  return types.find(({ schemes }) => schemes.includes(schemeOf(definition.url)))?.name ?? '';
}

/** @param republish takes the messages of a sink that writes to this broker. @throws Error if the definition is invalid. */
export function sinkOf(
  site: ConnectorSite,
  plan: ConnectorPlan,
  republish: (record: OutgoingRecord) => void,
): Opener<SinkWriter> & { readonly delivery: DeliveryOptions } {
  const all = optionsOf(plan);
  const own = Object.fromEntries(Object.entries(all).filter(([name]) => !DELIVERY_OPTION_NAMES.includes(name)));
  const destination = destinationOfUrl(plan.definition.url);
  if (destination !== null) {
    mustKeepSecrets(plan, REPUBLISH);
    const writer = republisherOf(site, plan.name, destination, parsed(REPUBLISH.options, own), republish);
    return { type: REPUBLISH, delivery: parsed(deliveryForm(REPUBLISH.batch), all), open: async () => writer };
  }
  const type = typeAmong(SINK_TYPES, plan);
  const target = targetOf(site, plan, parsed(type.options, own));
  return { type, delivery: parsed(deliveryForm(type.batch), all), open: () => type.open(target) };
}

/** @throws Error if the definition is invalid. */
export function sourceOf(site: ConnectorSite, plan: ConnectorPlan): Opener<SourceReader> {
  const options = optionsOf(plan);
  const type = typeAmong(SOURCE_TYPES, plan);
  const target = targetOf(site, plan, parsed(type.options, options));
  return { type, open: () => type.open(target) };
}

function schemeOf(url: string): string {
  return url.split(':', 1)[0].toLowerCase();
}

function typeAmong<Type extends KnownType>(types: readonly Type[], plan: ConnectorPlan): Type {
  const type = types.find(({ schemes }) => schemes.includes(schemeOf(plan.definition.url)));
  if (type === undefined) throw new Error(`no ${plan.kind} has the scheme of this URL; "robust-ctl ${plan.kind} types" lists them`);
  mustKeepSecrets(plan, type);
  return type;
}

/** A secret as the name of a table or as a payload could be read back. */
function mustKeepSecrets({ secretValues }: ConnectorPlan, { secretOptions }: KnownType): void {
  const allowed = ['url', 'password', ...secretOptions];
  for (const name of Object.keys(secretValues))
    if (!allowed.some((one) => (one.endsWith('*') ? name.startsWith(one.slice(0, -1)) : name === one)))
      throw new Error(`the option ${name} cannot be a secret`);
}

function optionsOf({ fault, definition, secretValues }: ConnectorPlan): Record<string, string> {
  if (fault !== null) throw new Error(fault);
  const { url: _url, password: _password, ...secretOptions } = secretValues;
  return { ...definition.options, ...secretOptions };
}

function parsed<Options>(form: ZodType<Options>, options: Record<string, string>): Options {
  const result = form.safeParse(options);
  if (result.success) return result.data;
  const faults = result.error.issues.map((issue) => {
    if (issue.code === 'unrecognized_keys') return `unknown option ${issue.keys.join(', ')}`;
    return issue.path.length === 0 ? issue.message : `option ${issue.path.join('.')}: ${issue.message}`;
  });
  throw new Error(faults.join('; '));
}

function targetOf<Options>(
  site: ConnectorSite,
  { tenant, name, kind, definition, secretValues }: ConnectorPlan,
  options: Options,
): Target<Options> {
  const text = secretValues.url ?? definition.url;
  // A source that is pushed to has no server, and `http:` alone is not a URL.
  const url = parseConnectorUrl(kind === 'source' && text.toLowerCase() === 'http:' ? 'http://localhost' : text);
  if (url === null) throw new Error('the URL is not valid; special characters in a user name or password need percent-encoding');
  const password = secretValues.password ?? decodeUrlPart(url.password);
  url.password = '';
  const reach = reachOf(definition.isRestricted ? () => site.allowed : null);
  return {
    tenant,
    name,
    url,
    user: decodeUrlPart(url.username),
    password,
    options,
    reach,
    positionKey: `${site.clusterId}/${definition.id}`,
  };
}
