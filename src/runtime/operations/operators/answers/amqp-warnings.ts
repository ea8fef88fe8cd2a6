import { BrokerError } from '../../../../base/errors.js';
import type { JsonTable } from '../../../../protocols/amqp/operator/ports.js';
import { isQueueArgument } from '../../../../protocols/amqp/topology/queue-arguments.js';
import { askAmqp } from './amqp-requests.js';
import type { AskedNode } from './answerer.js';

/* RabbitMQ accepts these mistakes in a declaration, and then loses messages. They are accepted here too, with a warning. */

export function warningsOfQueueArguments(table: JsonTable): string[] {
  return Object.keys(table)
    .filter((name) => isQueueArgument(`x-${name}`))
    .map((name) => `the argument ${name} has no effect; its name is x-${name}`);
}

/** @param key the argument or policy key that may name a dead-letter or alternate exchange. */
export async function warningsOfTarget(node: AskedNode, tenant: string, table: JsonTable, key: string): Promise<string[]> {
  const name = table[key];
  if (typeof name !== 'string' || name === '') return [];
  try {
    await askAmqp(node, 'exchange', { tenant, name });
    return [];
  } catch (error) {
    // The declaration has succeeded, so a look-up that gets no answer must not fail it.
    if (!(error instanceof BrokerError)) throw error;
    return error.code === 'RMQ-1023' ? [`the ${key} "${name}" does not exist, so messages for it are dropped until it is created`] : [];
  }
}
