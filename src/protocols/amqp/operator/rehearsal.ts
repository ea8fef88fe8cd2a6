import { Refusal } from '../message/refusal.js';
import { cleanName } from '../model/names.js';
import { judge, type VhostFacts } from '../topology/declarations.js';
import { checkRoom, checkSizes, LIMITS } from '../topology/limits.js';
import { checkPolicy } from '../topology/policies.js';
import type { Change } from '../topology/ports.js';
import { completeQueue } from '../topology/queue-arguments.js';
import { bindingRow, exchangeRow, packRow, policyRow, queueRow, type Row, readApplied } from '../topology/rows.js';
import { TopologyState } from '../topology/state.js';
import type { FieldTable } from '../wire/fields.js';
import { encodeTable } from '../wire/tables.js';
import { tableOfJson } from './json-fields.js';
import type { Binding, ExchangeDeclaration, Policy, QueueDeclaration } from './ports.js';

type Exchange = Omit<ExchangeDeclaration, 'user'>;
type Queue = Omit<QueueDeclaration, 'user'>;
type NamedPolicy = Policy & { readonly name: string };

const NO_POLICY = readApplied('');
const NO_MEMORY = { all: 0, own: 0 };

/** Judges declarations by the rules of the topology, on a private copy of one vhost. Its methods throw a `Refusal`. */
export class VhostRehearsal {
  readonly #state = new TopologyState();
  readonly #vhost: VhostFacts;

  constructor(vhost: VhostFacts, exchanges: readonly Exchange[], queues: readonly Queue[], policies: readonly NamedPolicy[]) {
    this.#vhost = vhost;
    for (const exchange of exchanges) this.#put(exchangeRow(vhost.id, withTable(exchange), NO_POLICY));
    for (const queue of queues) this.#put(queueRow(vhost.id, { ...withTable(queue), isExclusive: false, owner: null }, NO_POLICY));
    for (const policy of policies) this.#put(policyRow(vhost.id, policy));
  }

  declareExchange(given: Exchange): void {
    checkName(given.name);
    const exchange = withTable(given);
    this.#check({ kind: 'declare-exchange', exchange }, exchange.arguments);
    this.#put(exchangeRow(this.#vhost.id, exchange, NO_POLICY));
  }

  declareQueue(given: Queue): void {
    checkName(given.name);
    const queue = { ...withTable(given), isExclusive: false };
    this.#check({ kind: 'declare-queue', queue, isServerNamed: false, owner: null }, queue.arguments);
    this.#put(queueRow(this.#vhost.id, { ...completeQueue(this.#vhost, queue), owner: null }, NO_POLICY));
  }

  bind(given: Binding): void {
    const binding = withTable(given);
    this.#check({ kind: 'bind', binding, owner: null }, binding.arguments);
    this.#put(bindingRow(this.#vhost.id, binding));
  }

  putPolicy(policy: NamedPolicy): void {
    const refusal = checkPolicy(policy);
    if (refusal !== null) throw refusal;
    this.#check({ kind: 'put-policy', policy }, []);
    this.#put(policyRow(this.#vhost.id, policy));
  }

  #check(change: Change, table: FieldTable): void {
    const vhost = this.#vhost;
    const verdict = checkSizes(vhost.name, change, encodeTable(table).length) ?? judge(this.#state, vhost, change);
    if (verdict === 'unchanged' && change.kind !== 'put-policy')
      throw new Refusal('PRECONDITION_FAILED', 'it is built in or belongs to a connection, so it cannot be declared');
    const refusal = verdict instanceof Refusal ? verdict : checkRoom(LIMITS, this.#state, NO_MEMORY, vhost, change);
    if (refusal !== null) throw refusal;
  }

  #put(row: Row): void {
    this.#state.put(this.#state.items.size + 1, packRow(row));
  }
}

function withTable<Given extends Pick<Binding, 'arguments'>>(given: Given): Omit<Given, 'arguments'> & { readonly arguments: FieldTable } {
  return { ...given, arguments: tableOfJson(given.arguments) };
}

function checkName(name: string): void {
  if (cleanName(name) !== name) throw new Refusal('PRECONDITION_FAILED', 'the name must not contain a line end');
}
