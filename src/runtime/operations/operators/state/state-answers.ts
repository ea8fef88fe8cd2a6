import { createHash, randomUUID, timingSafeEqual } from 'node:crypto';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { AnswerOf, AskOf } from '../../../../admin/questions/question.js';
import {
  STATE_COMPARE_SECRETS,
  STATE_ENTRIES_MAX,
  STATE_READ,
  STATE_REHEARSE,
  STATE_USERS,
  tooManyEntries,
} from '../../../../admin/questions/state.js';
import type { StateEntry } from '../../../../admin/questions/state-forms.js';
import { BrokerError } from '../../../../base/errors.js';
import { DEFAULT_TENANT } from '../../../../base/tenant-names.js';
import { keyText } from '../../../../metadata/catalogue/keys.js';
import { fittedDefaultsOf } from '../../../../metadata/fitted-defaults.js';
import { recordPages } from '../../../../metadata/ports.js';
import { type Answerer, type AskedNode, answerer } from '../answers/answerer.js';
import { cursorOf, partsOf } from '../answers/pages.js';
import { readStreamSizes } from '../answers/stream-activity.js';
import { recordsOf, storedDefinition } from '../connectors/ground.js';
import { settingsOf } from '../stream-catalogue.js';
import { amqpEntries, readTopology, streamOfQueue, type TopologyRows } from './amqp-entries.js';
import { accessRuleEntry, connectorEntries, permissionEntries, schemaEntries, tenantEntry, userEntry } from './catalogue-entries.js';
import { STATE_RECORD_ANSWERS } from './record-answers.js';
import type { AnswerQuestion, Rehearsal } from './rehearsal.js';
import { exportedConfigsOf } from './topic-configs.js';
import { putUsers } from './user-batches.js';

const REHEARSALS_MAX = 8;
const REHEARSAL_IDLE_MS = 60_000;
/** A request begins no further step after this time, so that it is answered before its caller gives up. */
const REQUEST_MS = 3000;

type StatePage = AnswerOf<typeof STATE_READ>;

/** The first page has everything but users and access rules. The further pages have the users, and then the rules. */
async function readPage(node: AskedNode, only: string, page: string): Promise<StatePage> {
  const { catalogue } = node;
  if (page === '') return { entries: await readOtherEntries(node, only), nextPage: cursorOf('user', '') };
  const [kind, after] = partsOf(page, 2);
  const users = kind === 'user' ? recordPages(catalogue, 'user', only, after).next().value : undefined;
  if (users !== undefined)
    return {
      entries: users.map((user) => userEntry(catalogue, user)),
      nextPage: cursorOf('user', keyText('user', users[users.length - 1])),
    };
  const rules = recordPages(catalogue, 'acl-rule', only, kind === 'user' ? '' : after).next().value;
  if (rules === undefined) return { entries: [] };
  return { entries: rules.map(accessRuleEntry), nextPage: cursorOf('acl-rule', keyText('acl-rule', rules[rules.length - 1])) };
}

/** Joins all pages for a caller that does not ask for them one by one. */
async function readAllPages(node: AskedNode, only: string): Promise<StatePage> {
  const entries: StateEntry[] = [];
  for (let page: string | undefined = ''; page !== undefined; await nextTurn()) {
    const read: StatePage = await readPage(node, only, page);
    for (const entry of read.entries) if (entries.push(entry) > STATE_ENTRIES_MAX) throw tooManyEntries();
    page = read.nextPage;
  }
  return { entries };
}

async function readOtherEntries(node: AskedNode, only: string): Promise<StateEntry[]> {
  const { catalogue } = node;
  const entries: StateEntry[] = [];
  const add = (more: Iterable<StateEntry>): void => {
    for (const entry of more) if (entries.push(entry) > STATE_ENTRIES_MAX) throw tooManyEntries();
  };
  const topology = await readTopology(node, only);
  add(amqpEntries(topology));
  add(await streamEntries(node, only, topology));
  for (const permissions of recordPages(catalogue, 'permission', '')) {
    add(permissionEntries(permissions, only));
    await nextTurn();
  }
  add(connectorEntries(catalogue, only));
  const tenants = recordsOf(catalogue, 'tenant', '').filter(({ name }) => only === '' || name === only);
  add(tenants.map((tenant) => tenantEntry(catalogue, tenant)));
  for (const { name } of tenants) add(await schemaEntries(node, name));
  return entries;
}

async function streamEntries(node: AskedNode, only: string, { queues }: TopologyRows): Promise<StateEntry[]> {
  const sizes = await readStreamSizes(node);
  // A node that cannot reach the leaders may also have an old copy of the catalogue.
  if (sizes.silent.length > 0) throw new BrokerError('RMQ-1024', `(${node.shards.silenceText(sizes.silent)}; the state may be incomplete)`);
  const streamQueues = queues.filter(({ type }) => type === 'stream');
  const queueByStream = new Map(streamQueues.map(({ tenant, name }) => [`${tenant}\0${streamOfQueue(name)}`, name]));
  // A built-in stream keeps its origin when the settings describe it.
  const inSettings = new Set(node.about().settings.streams.map(({ name }) => name));
  const fitted = fittedDefaultsOf(node.catalogue);
  return node.streams.all
    .filter(({ tenant }) => only === '' || tenant === only)
    .map((stream) => {
      const { tenant } = stream;
      const { name, ...settings } = settingsOf(stream);
      return {
        kind: 'streams',
        tenant,
        name,
        value: { ...settings, topic_configs: exportedConfigsOf(stream) },
        isFromSettings: stream.origin === 'settings' || (tenant === DEFAULT_TENANT && inSettings.has(name)),
        fitted: fitted.get(name),
        records: sizes.of(stream.id).records,
        queue: queueByStream.get(`${tenant}\0${name}`),
      };
    });
}

async function isStored({ catalogue }: AskedNode, given: AskOf<typeof STATE_COMPARE_SECRETS>['secrets'][number]): Promise<boolean> {
  const { kind, tenant, key, value } = given;
  if (kind === 'users') {
    const { isCurrentHashOf } = await import('../../../../auth/passwords/credentials.js');
    return await isCurrentHashOf(catalogue.get('user', given)?.passwordHash ?? '', value);
  }
  const connector = kind === 'secrets' ? null : catalogue.get('connector', given);
  const name = connector === null ? given.name : new Map(Object.entries(storedDefinition(connector).secrets)).get(key);
  const stored = name === undefined ? null : catalogue.get('secret', { tenant, name });
  const digestOf = (text: string): Buffer => createHash('sha256').update(text).digest();
  return stored !== null && timingSafeEqual(digestOf(stored.value), digestOf(value));
}

/** Keeps the rehearsals of large files between their requests. */
class Rehearsals {
  readonly #answer: AnswerQuestion;
  readonly #waiting = new Map<string, { readonly rehearsal: Rehearsal; readonly expiry: NodeJS.Timeout }>();
  #running = 0;

  constructor(answer: AnswerQuestion) {
    this.#answer = answer;
  }

  async run(node: AskedNode, ask: AskOf<typeof STATE_REHEARSE>): Promise<AnswerOf<typeof STATE_REHEARSE>> {
    if (ask.id === '' && this.#running + this.#waiting.size >= REHEARSALS_MAX)
      throw new BrokerError('RMQ-1033', `(${REHEARSALS_MAX} other state files are being checked)`, { cure: 'Try again in a minute' });
    this.#running += 1;
    try {
      const rehearsal = ask.id === '' ? new (await import('./rehearsal.js')).Rehearsal(node, this.#answer) : this.#resume(ask.id);
      const untilMs = node.clock.monotonicMs() + REQUEST_MS;
      const faults: (string | null)[] = [];
      while (!rehearsal.copySome() && node.clock.monotonicMs() <= untilMs) await nextTurn();
      for (const { operation, fields } of rehearsal.isReady ? ask.steps : []) {
        faults.push(await rehearsal.faultOf(operation, fields));
        if (node.clock.monotonicMs() > untilMs) break;
        await nextTurn();
      }
      const id = randomUUID();
      if (ask.hasMore || faults.length < ask.steps.length)
        this.#waiting.set(id, { rehearsal, expiry: setTimeout(() => this.#waiting.delete(id), REHEARSAL_IDLE_MS).unref() });
      return { id, faults };
    } finally {
      this.#running -= 1;
    }
  }

  #resume(id: string): Rehearsal {
    const waiting = this.#waiting.get(id);
    if (waiting === undefined)
      throw new BrokerError('RMQ-1023', '(the check of the state file has expired, or began on another node)', {
        cure: 'Try again, with the address of one node instead of a load balancer',
      });
    clearTimeout(waiting.expiry);
    this.#waiting.delete(id);
    return waiting.rehearsal;
  }
}

/** @param answer answers any operation of the registry. */
export function stateAnswers(answer: AnswerQuestion): readonly Answerer[] {
  const rehearsals = new Rehearsals(answer);
  return [
    ...STATE_RECORD_ANSWERS,
    answerer(STATE_USERS, (node, ask) => putUsers(node, ask, answer)),
    answerer(STATE_READ, (node, { tenant, page }) => (page === undefined ? readAllPages(node, tenant) : readPage(node, tenant, page))),
    answerer(STATE_REHEARSE, (node, ask) => rehearsals.run(node, ask)),
    answerer(STATE_COMPARE_SECRETS, async (node, { secrets }) => {
      const areEqual: boolean[] = [];
      for (const secret of secrets) areEqual.push(await isStored(node, secret));
      return { areEqual };
    }),
  ];
}
