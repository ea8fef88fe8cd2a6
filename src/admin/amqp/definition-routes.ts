import { exportDefinitions, importDefinitions } from './definitions.js';
import type { ManagedNode } from './managed-node.js';
import { badRequest, type ManagementCall, type ManagementReply, type ManagementRoute, NO_CONTENT, ok } from './route.js';

/** Failures that one answer names. */
const NAMED_MAX = 20;

async function put({ ask, body, params }: ManagementCall): Promise<ManagementReply> {
  const { failed } = await importDefinitions(ask, body, params.vhost ?? null);
  if (failed.length === 0) return NO_CONTENT;
  const more = failed.length > NAMED_MAX ? `; and ${failed.length - NAMED_MAX} more` : '';
  throw badRequest(`Everything was imported except: ${failed.slice(0, NAMED_MAX).join('; ')}${more}`);
}

export function definitionRoutes(node: ManagedNode): readonly ManagementRoute[] {
  const get = async ({ ask, params }: ManagementCall): Promise<ManagementReply> =>
    ok(await exportDefinitions(ask, params.vhost ?? null, node.version));
  return ['/definitions', '/definitions/:vhost'].flatMap((path) => [
    { method: 'GET', path, needs: 'administrator', answer: get },
    { method: 'POST', path, needs: 'administrator', answer: put },
  ]);
}
