import { hash } from 'node:crypto';
import type { ConnectorDefinition } from '../control/ports.js';

/** Changes with everything that decides which records give rows. The state of a sink stores it. */
export function digestOfSelection(definition: ConnectorDefinition): string {
  const { filters, streams, sql, untilMs } = definition;
  return hash('sha256', JSON.stringify([filters, streams, sql, untilMs]), 'base64url');
}
