import { AMQP_QUEUE_DECLARE } from '../../../../admin/questions/amqp-queues.js';
import { AMQP_BINDING_ADD, AMQP_EXCHANGE_DECLARE, AMQP_POLICY_PUT } from '../../../../admin/questions/amqp-routing.js';
import { SINKS, SOURCES } from '../../../../admin/questions/connectors.js';
import { USER_PUT } from '../../../../admin/questions/mqtt-access.js';
import { BrokerError } from '../../../../base/errors.js';
import type { Task } from '../../../../base/task.js';
import { takeSteps } from '../../../../base/task.js';
import { CATCH_ALL } from '../../../../broker/topics/streams/definition.js';
import { CatalogueVhosts } from '../../../../protocols/amqp/access/vhosts.js';
import { Refusal } from '../../../../protocols/amqp/message/refusal.js';
import { VhostRehearsal } from '../../../../protocols/amqp/operator/rehearsal.js';
import { STREAM_SCHEMA } from '../../../../settings/journal-schema.js';
import { shareSchemaThread } from '../../schemas/node-registries.js';
import type { AskedNode } from '../answers/answerer.js';
import { saveConnector } from '../connectors/definition-answers.js';
import { notFound } from '../connectors/ground.js';
import { readTopology, streamOfQueue } from './amqp-entries.js';
import { checkedAsk } from './record-answers.js';
import { scratchNodeOf } from './scratch-node.js';

export type AnswerQuestion = (node: AskedNode, name: string, ask: unknown) => Promise<object>;

/** These operations change nothing but the catalogue, so their real answers can run on a scratch node. */
const CATALOGUE_OPERATIONS: ReadonlySet<string> = new Set([
  'amqp-vhost-put',
  'mqtt-tenant-put',
  'mqtt-tenant-clear',
  'mqtt-user-delete',
  'mqtt-acl-rule-put',
  'mqtt-acl-rule-delete',
  'state-permission-put',
  'state-tags-put',
  'state-configs-put',
  'schema-configure',
  'schema-register',
  'schema-delete',
  'stream-create',
  'stream-change',
  'stream-delete',
  'secret-set',
  'secret-delete',
  'rule-create',
  'rule-update',
  'rule-delete',
  'sink-update',
  'sink-delete',
  'source-update',
  'source-delete',
]);

/** These are not refused for something that exists. */
const UNCONDITIONAL_OPERATIONS = /^(?:(?:sink|source)-(?:pause|resume)|amqp-(?:queue|exchange|policy)-delete|amqp-binding-remove)$/;

/** Finds out whether the broker would accept a series of operations. Each one sees the effects of those before it. */
export class Rehearsal {
  readonly #real: AskedNode;
  readonly #scratch: AskedNode;
  readonly #answer: AnswerQuestion;
  readonly #vhosts = new Map<string, VhostRehearsal>();
  /** The remaining steps of copying the catalogue, or null when the copy is complete. */
  #copying: Task | null;

  constructor(node: AskedNode, answer: AnswerQuestion) {
    this.#real = node;
    const { scratch, copying } = scratchNodeOf(node);
    this.#scratch = scratch;
    this.#copying = copying;
    this.#answer = answer;
    shareSchemaThread(node, this.#scratch);
  }

  /** Whether the copy of the catalogue is complete. No operation may be tried before that. */
  get isReady(): boolean {
    return this.#copying === null;
  }

  /** Copies the next page of users or rules. @returns `isReady`. */
  copySome(): boolean {
    if (this.#copying !== null && takeSteps(this.#copying).done === true) this.#copying = null;
    return this.isReady;
  }

  /** @returns why the operation would be refused, or null. @throws BrokerError if the broker cannot judge it now. */
  async faultOf(operation: string, fields: object): Promise<string | null> {
    try {
      await this.#run(operation, fields);
      return null;
    } catch (error) {
      if (error instanceof Refusal) return error.text;
      if (!(error instanceof BrokerError) || ['RMQ-1024', 'RMQ-1033', 'RMQ-1046'].includes(error.code)) throw error;
      return error.message;
    }
  }

  async #run(operation: string, fields: object): Promise<unknown> {
    if (CATALOGUE_OPERATIONS.has(operation)) return await this.#answer(this.#scratch, operation, fields);
    if (UNCONDITIONAL_OPERATIONS.test(operation)) return null;
    switch (operation) {
      case USER_PUT.name:
        return await this.#putUser(fields);
      // The real answers would wait for the connector to start.
      case SINKS.create.name:
        return await saveConnector(this.#scratch, 'sink', checkedAsk(SINKS.create, fields), 'created');
      case SOURCES.create.name:
        return await saveConnector(this.#scratch, 'source', checkedAsk(SOURCES.create, fields), 'created');
      case AMQP_QUEUE_DECLARE.name:
        return await this.#declareQueue(fields);
      case AMQP_EXCHANGE_DECLARE.name: {
        const ask = checkedAsk(AMQP_EXCHANGE_DECLARE, fields);
        return (await this.#vhostOf(ask.tenant)).declareExchange(ask);
      }
      case AMQP_BINDING_ADD.name: {
        const ask = checkedAsk(AMQP_BINDING_ADD, fields);
        return (await this.#vhostOf(ask.tenant)).bind(ask);
      }
      case AMQP_POLICY_PUT.name: {
        const ask = checkedAsk(AMQP_POLICY_PUT, fields);
        return (await this.#vhostOf(ask.tenant)).putPolicy(ask);
      }
      default:
        throw new BrokerError('RMQ-1036', `(the operation "${operation}" cannot be rehearsed)`);
    }
  }

  /** Hashing is slow, so a password that is certain to be accepted is left out. */
  async #putUser(fields: object): Promise<object> {
    const ask = checkedAsk(USER_PUT, fields);
    const isPlain = /^[ -~]{1,256}$/.test(ask.password ?? '');
    return await this.#answer(this.#scratch, USER_PUT.name, isPlain ? { ...ask, password: null, hasSecretKey: undefined } : ask);
  }

  async #declareQueue(fields: object): Promise<void> {
    const ask = checkedAsk(AMQP_QUEUE_DECLARE, fields);
    const { tenant } = ask;
    (await this.#vhostOf(tenant)).declareQueue(ask);
    const name = streamOfQueue(ask.name);
    if (ask.arguments['x-queue-type'] === 'stream' && this.#scratch.catalogue.get('stream', { tenant, name }) === null)
      await this.#scratch.streams.create(STREAM_SCHEMA.parse({ name, partitions: 1 }), tenant);
  }

  async #vhostOf(tenant: string): Promise<VhostRehearsal> {
    const known = this.#vhosts.get(tenant);
    if (known !== undefined) return known;
    const facts = new CatalogueVhosts(this.#scratch.catalogue, CATCH_ALL).ofTenant(tenant);
    if (facts === null) throw notFound('tenant', tenant);
    const { exchanges, queues, policies } = await readTopology(this.#real, tenant);
    const vhost = new VhostRehearsal(facts, exchanges, queues, policies);
    this.#vhosts.set(tenant, vhost);
    return vhost;
  }
}
