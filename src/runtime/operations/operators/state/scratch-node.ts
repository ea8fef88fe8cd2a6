import { counterOfStream } from '../../../../base/stream-ids.js';
import type { Task } from '../../../../base/task.js';
import type { StreamDefinition } from '../../../../broker/topics/streams/definition.js';
import type { NodeConnectors } from '../../../../connectors/control/ports.js';
import type { Command, CommandOutcome } from '../../../../metadata/catalogue/commands.js';
import { Edit } from '../../../../metadata/catalogue/edit.js';
import { RESOURCE_KINDS } from '../../../../metadata/catalogue/record-forms.js';
import { ResourceTables } from '../../../../metadata/catalogue/resource-tables.js';
import type { ResourceKind } from '../../../../metadata/catalogue/resources.js';
import { MEMORY_STREAMS_FROM, type ResourceRecord } from '../../../../metadata/catalogue/resources.js';
import { applyCommand } from '../../../../metadata/catalogue/rules.js';
import { catchAllCommand } from '../../../../metadata/catch-all-streams.js';
import type { CatalogueReader } from '../../../../metadata/ports.js';
import { recordPages } from '../../../../metadata/ports.js';
import { definitionOf } from '../../../core/threads/thread-catalogue.js';
import { plansOf } from '../../../serving/connectors/plans.js';
import type { AskedNode } from '../answers/answerer.js';
import { connectorsOf, recordsOf } from '../connectors/ground.js';
import { StreamCatalogue } from '../stream-catalogue.js';

/** A fleet has a record of these kinds for each device, so they are copied in steps. */
const LARGE_KINDS: readonly ResourceKind[] = ['user', 'acl-rule'];

/** A private copy of the catalogue, which takes commands by the rules of the real one. It is complete after `copyLargeKinds`. */
class ScratchCatalogue {
  readonly reader = new ResourceTables();
  readonly #edit = new Edit(this.reader);
  readonly #definitions = new WeakMap<ResourceRecord<'stream'>, StreamDefinition>();

  constructor(original: CatalogueReader) {
    const { reader } = this;
    const { counters } = this.#edit;
    for (const kind of RESOURCE_KINDS.filter((each) => !LARGE_KINDS.includes(each)))
      for (const record of recordsOf(original, kind, '')) reader.put(kind, record);
    for (const { id } of [...reader.capture('stream'), ...reader.capture('deleted-stream')]) {
      const counter = id < MEMORY_STREAMS_FROM ? 'streamIdNext' : 'memoryStreamIdNext';
      counters[counter] = Math.max(counters[counter], counterOfStream(id) + 1);
    }
  }

  *copyLargeKinds(original: CatalogueReader): Task {
    for (const kind of LARGE_KINDS)
      for (const page of recordPages(original, kind, '')) {
        for (const record of page) this.reader.put(kind, record);
        yield;
      }
    this.reader.revision = original.revision;
  }

  get streams(): readonly StreamDefinition[] {
    return this.reader.capture('stream').map((record) => {
      const definition = this.#definitions.get(record) ?? definitionOf(record);
      this.#definitions.set(record, definition);
      return definition;
    });
  }

  apply(command: Command): CommandOutcome {
    const outcome = applyCommand(this.#edit, command.kind, command);
    const stream = command.kind === 'put-tenant' ? catchAllCommand(this.reader, command.value.name) : null;
    if (stream !== null) this.apply(stream);
    return outcome;
  }
}

/**
 * Returns a node whose changes of the catalogue go to a copy, and the steps that complete this copy. Its shards are the real ones, so an answer
 * that changes them must not get it.
 */
export function scratchNodeOf(node: AskedNode): { readonly scratch: AskedNode; readonly copying: Task } {
  const catalogue = new ScratchCatalogue(node.catalogue);
  const { journal, storage } = node.about().settings;
  const propose: AskedNode['changeCatalogue'] = async (commands) => commands.map((command) => catalogue.apply(command));
  const streams = new StreamCatalogue(
    catalogue,
    propose,
    () => journal,
    () => storage.remote.url,
  );
  const scratch: AskedNode = {
    ...node,
    catalogue: catalogue.reader,
    changeCatalogue: propose,
    ordersDone: async () => {},
    answer: forbidden,
    askCluster: forbidden,
    connectors: inspectorOf(connectorsOf(node), catalogue.reader),
    streams: {
      ...node.streams,
      get all() {
        return streams.all;
      },
      create: async (stream, tenant) => ({ definition: await streams.create(stream, tenant), warnings: [], silent: [] }),
      change: async (name, changes, tenant) => ({ definition: await streams.alter(name, changes, tenant), warnings: [], silent: [] }),
      delete: async (name, tenant) => ({ definition: await streams.delete(name, tenant), warnings: [], silent: [] }),
    },
  };
  return { scratch, copying: catalogue.copyLargeKinds(node.catalogue) };
}

/** It never connects to a target, and looks for loops among the connectors of the copy. */
function inspectorOf(connectors: NodeConnectors, reader: CatalogueReader): NodeConnectors {
  return {
    reports: [],
    types: () => connectors.types(),
    inspect: (plan) => connectors.inspect(plan, false, plansOf(reader, plan.tenant)),
    dryRun: (request) => connectors.dryRun(request),
    deadLetters: (connector, from, countMax) => connectors.deadLetters(connector, from, countMax),
    proposeTable: forbidden,
    push: forbidden,
  };
}

async function forbidden(): Promise<never> {
  throw new Error('a rehearsal must not reach the real node');
}
