import { assert } from '../../base/assert.js';
import type { Task } from '../../base/task.js';
import { finishNow } from '../../base/task.js';
import type { StateMachine } from '../../raft/driver/ports.js';
import type { ConfigurationState, Entry, LogIndex } from '../../raft/messages.js';
import { WireViolation } from '../../wire/violation.js';
import type { CatalogueReader } from '../ports.js';
import { decodeBatch } from './command-codec.js';
import type { CommandEnvelope, CommandOutcome } from './commands.js';
import type { Delta } from './delta.js';
import { Edit, firstTables } from './edit.js';
import {
  type CapturedRecords,
  type CapturedState,
  capturedEntries,
  capturedRecords,
  decodeStateInSteps,
  encodeState,
  type StateHead,
} from './full-state.js';
import { REQUESTS_REMEMBERED } from './limits.js';
import { RESOURCE_KINDS } from './record-forms.js';
import { type AnsweredRequest, RequestMemory, requestText } from './request-memory.js';
import { ResourceTables } from './resource-tables.js';
import type { ResourceKind, ResourceRecord } from './resources.js';
import { applyCommand } from './rules.js';

type RecordConversion = <K extends ResourceKind>(kind: K, record: ResourceRecord<K>) => ResourceRecord<K>;
type SettingFilter = (setting: ResourceRecord<'setting'>) => boolean;

/** A decoded snapshot that has not yet taken the place of the state. */
interface LoadedState {
  readonly edit: Edit;
  readonly requests: RequestMemory;
}

export interface CatalogueOptions {
  /** Told what each batch changed, in order, while `isReporting`. Within `apply` and `restore`: it must not call back. */
  readonly onDelta: (delta: Delta) => void;
  /** Less only in tests: all nodes must remember the same. */
  readonly requestsRemembered?: number;
}

/**
 * What the cluster knows of itself, the same on every node. Entries of the log are batches of commands (command-codec.ts); rules judge them
 * (rules.ts). Nothing else decides: no clock, no settings, no order of a hash table.
 */
export class Catalogue implements StateMachine<readonly CommandOutcome[]> {
  readonly #edit = new Edit(firstTables());
  #requests: RequestMemory;
  #preloaded: LoadedState | null = null;
  readonly #onDelta: (delta: Delta) => void;
  readonly #requestsRemembered: number;

  constructor({ onDelta, requestsRemembered = REQUESTS_REMEMBERED }: CatalogueOptions) {
    this.#onDelta = onDelta;
    this.#requestsRemembered = requestsRemembered;
    this.#requests = new RequestMemory(requestsRemembered);
  }

  get reader(): CatalogueReader {
    return this.#edit.tables;
  }

  get isReporting(): boolean {
    return this.#edit.keepsChanges;
  }

  /** Off at first, so that a replay of the log costs nothing for readers that are not there yet. */
  set isReporting(value: boolean) {
    this.#edit.keepsChanges = value;
  }

  /** @returns an outcome for each command. @throws WireViolation, NewerVersion: then nothing was applied, and the node must not go on. */
  apply({ type, index, data }: Entry): readonly CommandOutcome[] {
    const edit = this.#edit;
    assert(type === 'normal', 'a configuration is no command');
    assert(index > edit.tables.index, 'entries are applied in their order, once');
    if (data.length === 0) {
      edit.tables.index = index;
      return [];
    }
    const { atMs, envelopes } = decodeBatch(data);
    const previousRevision = edit.tables.revision;
    edit.tables.index = index;
    edit.atMs = Math.max(edit.atMs, atMs);
    const outcomes: CommandOutcome[] = [];
    for (const envelope of envelopes) outcomes.push(this.#applyEnvelope(envelope));
    const { revision, access } = edit.tables;
    access.store.commit(revision);
    if (edit.keepsChanges && revision !== previousRevision)
      this.#onDelta({ type: 'changes', previousRevision, revision, index, changes: edit.takeChanges() });
    return outcomes;
  }

  /** Who votes is not the catalogue's business; it only knows how far the log is applied. */
  onConfiguration(_configuration: ConfigurationState, index: LogIndex): readonly CommandOutcome[] {
    const { tables } = this.#edit;
    tables.index = Math.max(tables.index, index);
    return [];
  }

  capture(): IterableIterator<Uint8Array> {
    return encodeState({ ...this.#captured(RESOURCE_KINDS), requests: this.#requests.capture() });
  }

  /** Returns all records of a kind, without the cost of sorting them. */
  recordsOf<K extends ResourceKind>(kind: K): readonly ResourceRecord<K>[] {
    return this.#edit.tables.capture(kind);
  }

  /** Encodes these kinds as they are stored, without the answered requests. */
  encodeFull(kinds: Iterable<ResourceKind>, keepsSetting?: SettingFilter): IterableIterator<Uint8Array> {
    return encodeState({ ...this.#captured(kinds, keepsSetting), requests: [] });
  }

  /**
   * Encodes what a copy on another thread of this process begins with (view.ts). The first chunk is a view of the shared memory that has the
   * users and rules. The other chunks have the remaining kinds, and the users with secret keys, because `convert` may decrypt those.
   */
  encodeShared(kinds: Iterable<ResourceKind>, convert: RecordConversion): Uint8Array[] {
    const { tables } = this.#edit;
    const records = [...kinds]
      .filter((kind) => kind !== 'acl-rule')
      .map((kind) => {
        const stored: readonly ResourceRecord[] = kind === 'user' ? tables.access.usersWithSecretKeys() : tables.capture(kind);
        return capturedRecords<ResourceKind>(
          kind,
          stored.map((record) => convert<ResourceKind>(kind, record)),
        );
      });
    return [new Uint8Array(tables.access.store.share(), 0, 0), ...encodeState({ head: this.#head(), records, requests: [] })];
  }

  /** Takes one step of reclaiming the memory of changed users and rules. @returns true if copies must be loaded again before the next delta. */
  compactSome(keysMax: number): boolean {
    return this.#edit.tables.access.store.compactSome(keysMax);
  }

  /** Decodes a snapshot in steps. The next `restore` must be of the same snapshot, and then has nothing left to read. */
  *preload(chunks: Iterable<Uint8Array>): Task {
    const restored = new Edit(new ResourceTables());
    const requests = new RequestMemory(this.#requestsRemembered);
    yield* decodeStateInSteps(chunks, {
      onHead({ revision, index, atMs, nodeIdNext, streamIdNext, memoryStreamIdNext }: StateHead) {
        restored.tables.revision = revision;
        restored.tables.index = index;
        restored.atMs = atMs;
        restored.counters = { nodeIdNext, streamIdNext, memoryStreamIdNext };
      },
      onRecord: <K extends ResourceKind>(kind: K, record: ResourceRecord<K>) => restored.tables.put(kind, record),
      onRequest({ id, outcome }: AnsweredRequest) {
        if (requests.find(id) !== null) throw new WireViolation('a request was answered twice');
        requests.remember(id, outcome);
      },
    });
    restored.tables.access.store.commit(restored.tables.revision);
    this.#preloaded = { edit: restored, requests };
  }

  /** @throws WireViolation, NewerVersion: then the state is as it was. */
  restore(chunks: Iterable<Uint8Array>): void {
    if (this.#preloaded === null) finishNow(this.preload(chunks));
    assert(this.#preloaded !== null, 'the snapshot has been decoded');
    const edit = this.#edit;
    edit.become(this.#preloaded.edit);
    this.#requests = this.#preloaded.requests;
    this.#preloaded = null;
    const { revision, index } = edit.tables;
    if (edit.keepsChanges) this.#onDelta({ type: 'reset', revision, index });
  }

  /** Whether a command with this request id would only get the remembered outcome, without being applied. */
  hasAnswered(requestId: Uint8Array): boolean {
    return this.#requests.find(requestText(requestId)) !== null;
  }

  #applyEnvelope({ command, requestId }: CommandEnvelope): CommandOutcome {
    const id = requestId === null ? null : requestText(requestId);
    const known = id === null ? null : this.#requests.find(id);
    if (known !== null) return known;
    const edit = this.#edit;
    const before = edit.changeCount;
    const outcome = applyCommand(edit, command.kind, command);
    assert(outcome.isOk || edit.changeCount === before, 'a refused command changes nothing');
    if (id !== null) this.#requests.remember(id, outcome);
    return outcome;
  }

  #captured(kinds: Iterable<ResourceKind>, keepsSetting: SettingFilter = () => true): Omit<CapturedState, 'requests'> {
    const { tables } = this.#edit;
    const wanted = new Set(kinds);
    const records = RESOURCE_KINDS.filter((kind) => wanted.has(kind)).map((kind): CapturedRecords => {
      if (kind === 'setting') return capturedRecords(kind, tables.capture(kind).filter(keepsSetting));
      if (kind !== 'user' && kind !== 'acl-rule') return capturedRecords(kind, tables.capture(kind));
      const table = kind === 'user' ? tables.access.users : tables.access.rules;
      return capturedEntries(kind, table.size, table.encoded(tables.revision));
    });
    return { head: this.#head(), records };
  }

  #head(): StateHead {
    const { tables, counters, atMs } = this.#edit;
    return { revision: tables.revision, index: tables.index, atMs, ...counters };
  }
}
