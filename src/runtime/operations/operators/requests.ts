import type { AnyQuestion } from '../../../admin/questions/question.js';
import { withoutSecrets } from '../../../admin/questions/secret-fields.js';
import type { NodeQuestion } from '../../../admin/questions/socket-verbs.js';
import type { AuditedRequest } from '../../core/audit/audited-changes.js';
import type { AskedNode } from './answers/answerer.js';
import { answerVerb } from './answers/socket-answers.js';

/* Finds the definition and the answer of a request. The definitions are loaded at first use, to keep the start short. */

/** @returns undefined if the operation is unknown. */
export async function definitionOf(request: NodeQuestion): Promise<AnyQuestion | undefined> {
  if (request.verb === 'ask') return (await import('./answers/all-answers.js')).findQuestion(request.question);
  return (await import('../../../admin/questions/socket-verbs.js')).findVerb(request.verb);
}

export async function answerRequest(node: AskedNode, request: NodeQuestion): Promise<object> {
  if (request.verb === 'ask') return (await import('./answers/all-answers.js')).answerQuestion(node, request.question, request.ask);
  return answerVerb(node, request.verb, request);
}

/** Returns the request as the audit log shows it, or null if it is not audited. A call of an unknown operation is audited. */
export async function auditedRequest(request: NodeQuestion): Promise<AuditedRequest | null> {
  const definition = await definitionOf(request);
  if (definition?.isAudited === false) return null;
  const { verb, ...fields } = request;
  const { question, ask } = request.verb === 'ask' ? request : { question: verb, ask: fields };
  return { question, ask: withoutSecrets(definition?.asks, ask) };
}
