import type { CatalogueCommand, CatalogueOutcome } from '../../../metadata/ports.js';
import { Registry } from '../../../schemas/registry/registry.js';
import { RegistryError } from '../../../schemas/registry/registry-error.js';
import type { AskedNode } from '../operators/answers/answerer.js';
import { SchemaThread } from './schema-thread.js';

/** The registries are made at their first use, so that a node without schemas has nothing of them. */
const OF_NODES = new WeakMap<AskedNode, { readonly thread: SchemaThread; readonly tenants: Map<string, Registry> }>();

/** @throws RegistryError if the tenant does not exist. */
export function registryOf(node: AskedNode, tenant: string): Registry {
  const reader = node.catalogue;
  if (reader.get('tenant', { name: tenant }) === null) throw new RegistryError('notFound', `Tenant '${tenant}' not found.`);
  const { thread, tenants } = OF_NODES.get(node) ?? { thread: new SchemaThread(), tenants: new Map<string, Registry>() };
  const known = tenants.get(tenant);
  if (known !== undefined) return known;
  for (const name of tenants.keys()) if (reader.get('tenant', { name }) === null) tenants.delete(name);
  const changeTimeMs = (): number => Math.floor(node.clock.nowMs());
  const registry = new Registry({ reader, changeTimeMs, run: thread.newRunner(), propose: (command) => propose(node, command) }, tenant);
  OF_NODES.set(node, { thread, tenants: tenants.set(tenant, registry) });
  return registry;
}

/** Lets the registries of a copy of a node parse on that node's thread, instead of starting another one. */
export function shareSchemaThread(node: AskedNode, copy: AskedNode): void {
  const own = OF_NODES.get(node) ?? { thread: new SchemaThread(), tenants: new Map<string, Registry>() };
  OF_NODES.set(node, own).set(copy, { thread: own.thread, tenants: new Map() });
}

async function propose(node: AskedNode, command: CatalogueCommand): Promise<CatalogueOutcome> {
  const [outcome] = await node.changeCatalogue([command]);
  return outcome;
}
