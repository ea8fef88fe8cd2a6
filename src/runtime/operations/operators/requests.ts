import type { AnyQuestion, NodeQuestion } from '../../../admin/questions/question.js';
import { withoutSecrets } from '../../../admin/questions/secret-fields.js';
import type { AuditedRequest } from '../../core/audit/audited-changes.js';
import type { AskedNode } from './answers/answerer.js';

/* Finds the definition and the answer of a request. The definitions are loaded at first use, to keep the start short. */

/** @returns undefined if the operation is unknown. */
export async function definitionOf({ question }: NodeQuestion): Promise<AnyQuestion | undefined> {
  return (await import('./answers/all-answers.js')).findQuestion(question);
}

export async function answerRequest(node: AskedNode, { question, ask }: NodeQuestion): Promise<object> {
  return (await import('./answers/all-answers.js')).answerQuestion(node, question, ask);
}

/** Returns the request as the audit log shows it, or null if it is not audited. A call of an unknown operation is audited. */
export async function auditedRequest(request: NodeQuestion): Promise<AuditedRequest | null> {
  const definition = await definitionOf(request);
  if (definition?.isAudited === false) return null;
  return { question: request.question, ask: withoutSecrets(definition?.asks, request.ask) };
}
