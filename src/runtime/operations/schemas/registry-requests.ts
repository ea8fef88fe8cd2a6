import type { RegistryRequest, RegistryResponse } from '../../../admin/ports.js';
import { ConfluentCall } from '../../../schemas/registry/confluent-call.js';
import { findRoute, REGISTER } from '../../../schemas/registry/confluent-routes.js';
import { checkSubject } from '../../../schemas/registry/registry.js';
import { RegistryError } from '../../../schemas/registry/registry-error.js';
import type { Settings } from '../../../settings/schema.js';
import type { AuditTrail } from '../../core/audit/audit-trail.js';
import type { AskedNode } from '../operators/answers/answerer.js';
import { registryOf } from './node-registries.js';
import { callerOf } from './registry-callers.js';

const AUDITED_LENGTH_MAX = 300;

export interface RegistryParts {
  readonly node: AskedNode;
  readonly settings: Settings;
  readonly audit: AuditTrail;
}

/** Answers one request to Confluent's API. @throws BrokerError. */
export async function answerRegistry(parts: RegistryParts, request: RegistryRequest): Promise<RegistryResponse> {
  try {
    const answer = await answerOf(parts, request);
    return { status: 200, text: typeof answer === 'string' ? answer : JSON.stringify(answer) };
  } catch (error) {
    if (!(error instanceof RegistryError)) throw error;
    return { status: error.status, text: JSON.stringify({ error_code: error.errorCode, message: error.message }) };
  }
}

async function answerOf({ node, settings, audit }: RegistryParts, request: RegistryRequest): Promise<unknown> {
  const [path] = request.url.split('?');
  const parts = partsOf(path);
  const wanted = parts[0] === 'tenants' && parts.length > 1 ? parts.splice(0, 2)[1] : null;
  const { tenant, by, lackFor } = await callerOf(node, settings, request, wanted);
  const { route, params } = findRoute(request.method, parts);
  const call = new ConfluentCall(params, new URLSearchParams(request.url.slice(path.length)), request.body);
  const registry = registryOf(node, tenant);
  const { change } = route;
  if (change === null) return await route.answer(registry, call);
  if (call.subject !== '') checkSubject(call.subject);
  const lack = await lackFor(change, call.subject, registry.schemas);
  // Serializers register their schema at each start. If the subject has it already, that is only a look-up.
  const known = lack !== null && change === REGISTER ? await registry.lookUp(call.subject, call.candidate()) : undefined;
  if (known !== undefined) return { id: known.id };
  const changing = (async () => {
    if (lack !== null) throw new RegistryError('forbidden', `This change needs ${lack}`);
    return { answer: await route.answer(registry, call) };
  })();
  const line = `${request.method} ${request.url} ${change.isBodyAudited ? request.body : ''}`;
  const ask = { tenant, subject: call.subject.slice(0, AUDITED_LENGTH_MAX), request: line.slice(0, AUDITED_LENGTH_MAX).trim() };
  await audit.witness({ question: change.name, ask }, by, changing);
  return (await changing).answer;
}

function partsOf(path: string): string[] {
  const inner = path.replace(/^\/+|\/$/g, '');
  try {
    return inner === '' ? [] : inner.split('/').map(decodeURIComponent);
  } catch {
    throw new RegistryError('badRequest', 'The path has an invalid escape');
  }
}
