import type { Logger } from '../base/logger.js';
import type { Command, CommandEnvelope } from './catalogue/commands.js';
import type { NodeRole } from './catalogue/resources.js';
import { liveNodes, putZone, zoneOf } from './cluster-records.js';
import { raiseOfLevel } from './feature-level.js';
import type { CatalogueReader } from './ports.js';
import type { ProposeAnswer } from './requests.js';
import type { NodeIdentity } from './store/identity.js';

const REGISTER_MS_MAX = 5000;

/** What a node says of itself to the others. */
export interface SelfDescription {
  readonly name: string;
  /** host:port by which other nodes reach this one. */
  readonly address: string;
  readonly roles: readonly NodeRole[];
  readonly version: string;
}

/** The next commands that bring the records of older versions up to date. It returns none when that is done. */
export type Migration = (reader: CatalogueReader) => readonly Command[];

export interface RegisteringNode {
  readonly identity: NodeIdentity;
  readonly self: SelfDescription;
  readonly reader: CatalogueReader;
  /** 0: nobody leads. */
  readonly leader: number;
  readonly isAlone: boolean;
  readonly hasCommittedOwnTerm: boolean;
  propose(envelopes: readonly CommandEnvelope[], deadlineMs: number, done: (answer: ProposeAnswer) => void): void;
}

/**
 * Keeps the catalogue's record of this node up to date, migrates the catalogue, and then, on the leader, raises the feature level. A
 * first voter has its number from the settings, and gives the catalogue its UUID; others have both from joining.
 */
export class Registration {
  readonly #node: RegisteringNode;
  readonly #zone: string;
  readonly #migration: Migration;
  readonly #log: Logger;
  /** The revision of the catalogue at which the migration last found nothing to do. */
  #migratedRevision = -1;
  #isUnderWay = false;

  constructor(node: RegisteringNode, zone: string, migration: Migration, log: Logger) {
    this.#migration = migration;
    this.#zone = zone;
    this.#node = node;
    this.#log = log;
  }

  /** Proposes what is due. A step that fails is computed again later. @returns true while a step is in flight. */
  takeStep(): boolean {
    const commands = this.#isUnderWay ? [] : this.#nextCommands();
    if (commands.length > 0) this.#register(commands);
    return this.#isUnderWay;
  }

  #nextCommands(): readonly Command[] {
    const { reader, self, leader, identity, isAlone, hasCommittedOwnTerm } = this.#node;
    const { nodeId: id, uuid } = identity;
    if (leader === 0 || reader.get('cluster', {}) === null) return [];
    const known = reader.get('node', { id });
    if (known === null) return [{ kind: 'register-node', id, uuid, ...self }];
    if (known.uuid !== uuid || known.state === 'removed') return [];
    const migration = reader.revision === this.#migratedRevision ? [] : this.#migration(reader);
    if (migration.length === 0) this.#migratedRevision = reader.revision;
    if (!isSame(known, self)) return [{ kind: 'change-node', id, ...self, state: known.state, expected: known.revision }, ...migration];
    if (migration.length > 0) return migration;
    // The founder of a new cluster does not know the versions of the other first voters yet.
    const raise = hasCommittedOwnTerm && (isAlone || liveNodes(reader).length > 1) ? raiseOfLevel(reader) : null;
    if (raise !== null) return [raise];
    return self.roles.every((role) => role === 'meta') && zoneOf(reader, id) !== this.#zone ? [putZone(id, this.#zone)] : [];
  }

  #register(commands: readonly Command[]): void {
    this.#isUnderWay = true;
    const envelopes = commands.map((command) => ({ command, requestId: null }));
    this.#node.propose(envelopes, REGISTER_MS_MAX, (answer) => {
      this.#isUnderWay = false;
      if (answer.kind !== 'applied') return; // The next tick tries again.
      const [outcome] = answer.result;
      if (outcome?.isOk === false && outcome.code !== 'conflict')
        this.#log.warn('metadata.not-registered', 'the cluster refused to register this node', { why: outcome.detail });
    });
  }
}

function isSame(known: SelfDescription, self: SelfDescription): boolean {
  return (
    known.name === self.name &&
    known.address === self.address &&
    known.version === self.version &&
    known.roles.length === self.roles.length &&
    known.roles.every((role) => self.roles.includes(role))
  );
}
