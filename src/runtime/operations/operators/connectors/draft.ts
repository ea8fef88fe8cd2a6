import { isDeepStrictEqual } from 'node:util';
import { BrokerError } from '../../../../base/errors.js';
import type { Command } from '../../../../metadata/catalogue/commands.js';
import { ResourceTables } from '../../../../metadata/catalogue/resource-tables.js';
import type { ResourceRecord, ValueByKind } from '../../../../metadata/catalogue/resources.js';
import type { CatalogueReader } from '../../../../metadata/ports.js';
import { plansOf } from '../../../serving/connectors/plans.js';
import { CONNECTOR_KINDS } from '../../../serving/connectors/settings-origin.js';
import { type ConnectorGround, recordsOf, refused } from './ground.js';

type DraftKind = (typeof CONNECTOR_KINDS)[number];

/** How many a tenant may have. */
export const TENANT_LIMITS: Readonly<Record<DraftKind, number>> = { connector: 200, rule: 1000, secret: 2000 };

/** The last commit on each node. Commits wait for each other, so that simultaneous requests cannot pass a limit together. */
const LAST_COMMITS = new WeakMap<CatalogueReader, Promise<unknown>>();

/** A working copy of one tenant's connectors, rules and secrets. Changes are checked against it before any of them is stored. */
export class Draft {
  readonly tenant: string;
  readonly #ground: ConnectorGround;
  readonly #before = new ResourceTables();
  readonly #tables = new ResourceTables();

  constructor(ground: ConnectorGround, tenant: string) {
    this.tenant = tenant;
    this.#ground = ground;
    for (const kind of CONNECTOR_KINDS) for (const record of recordsOf(ground.catalogue, kind, tenant)) this.#takeAsStored(kind, record);
  }

  get reader(): CatalogueReader {
    return this.#tables;
  }

  /** The record keeps the revision that the catalogue is expected to have. */
  put<K extends DraftKind>(kind: K, value: ValueByKind[K]): void {
    this.#tables.put(kind, { ...value, revision: this.#before.get(kind, value)?.revision ?? 0 });
  }

  changed<K extends DraftKind>(kind: K): ResourceRecord<K>[] {
    return this.#tables.capture(kind).filter((record) => !isDeepStrictEqual(record, this.#before.get(kind, record)));
  }

  /** Stores only the servers to which existing secrets were bound. That must happen before a connection test sends them anywhere. */
  async commitBindings(): Promise<void> {
    for (const value of this.changed('secret').filter(({ revision }) => revision > 0)) {
      const [revision] = await propose(this.#ground, [{ kind: 'put-secret', value, expected: value.revision }]);
      this.#takeAsStored('secret', { ...value, revision });
    }
  }

  /** @throws BrokerError RMQ-1029, RMQ-1030 if another request has changed one of the records, RMQ-1031. */
  commit(): Promise<void> {
    const { catalogue } = this.#ground;
    const commit = (): Promise<void> => this.#commit();
    const done = (LAST_COMMITS.get(catalogue) ?? Promise.resolve()).then(commit, commit);
    LAST_COMMITS.set(catalogue, done);
    return done;
  }

  /** @throws BrokerError RMQ-1031. */
  checkLimits(): void {
    for (const kind of CONNECTOR_KINDS) {
      const added = this.changed(kind).filter(({ revision }) => revision === 0).length;
      if (added > 0 && recordsOf(this.#ground.catalogue, kind, this.tenant).length + added > TENANT_LIMITS[kind])
        throw refused(`a tenant can have at most ${TENANT_LIMITS[kind]} ${kind}s`, `Delete ${kind}s that are no longer needed`);
    }
  }

  async #commit(): Promise<void> {
    const commands = [
      ...this.changed('secret').map((value): Command => ({ kind: 'put-secret', value, expected: value.revision })),
      ...this.changed('rule').map((value): Command => ({ kind: 'put-rule', value, expected: value.revision })),
      ...this.changed('connector').map((value): Command => ({ kind: 'put-connector', value, expected: value.revision })),
    ];
    if (commands.length === 0) return;
    this.checkLimits();
    try {
      await propose(this.#ground, commands);
    } finally {
      await deleteOrphanedSecrets(this.#ground, this.tenant);
    }
  }

  #takeAsStored<K extends DraftKind>(kind: K, record: ResourceRecord<K>): void {
    this.#before.put(kind, record);
    this.#tables.put(kind, record);
  }
}

/** A connector and its own secrets are one entry of the log, so such a secret that nothing uses is left over. */
export async function deleteOrphanedSecrets(ground: ConnectorGround, tenant: string): Promise<void> {
  const used = new Set(plansOf(ground.catalogue, tenant).flatMap(({ definition }) => Object.values(definition.secrets)));
  const commands = recordsOf(ground.catalogue, 'secret', tenant)
    .filter(({ owner, name }) => owner !== '' && !used.has(name))
    .map(({ name, revision }): Command => ({ kind: 'delete-secret', key: { tenant, name }, expected: revision }));
  if (commands.length > 0) await ground.changeCatalogue(commands);
}

/** @returns the revision of each command. */
async function propose(ground: ConnectorGround, commands: readonly Command[]): Promise<number[]> {
  return (await ground.changeCatalogue(commands)).map((outcome) => {
    if (outcome.isOk) return outcome.revision;
    if (outcome.code === 'invalid' || outcome.code === 'limit') throw new BrokerError('RMQ-1031', `(${outcome.detail})`);
    throw new BrokerError('RMQ-1030', '(another request made a change at the same time)', { cure: 'Try again' });
  });
}
