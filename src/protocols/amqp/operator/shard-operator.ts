import { Refusal } from '../message/refusal.js';
import {
  bind,
  declareExchange,
  declareQueue,
  deleteExchange,
  deletePolicy,
  deleteQueue,
  purgeQueue,
  putPolicy,
  unbind,
} from './changes.js';
import { closeConnections, countClients, listChannels, listConnections, listConsumers, listRights } from './connection-rows.js';
import { publish, RateRefusal, take } from './messages.js';
import type { OperatorReply, RequestName, RequestOf, ResultOf } from './ports.js';
import { QueueRows } from './queue-rows.js';
import { explainRoute } from './route-findings.js';
import type { OperatorSite } from './site.js';
import { listBindings, listExchanges, listPolicies, showExchange } from './topology-rows.js';

type Answers = { readonly [Name in RequestName]: (site: OperatorSite, ask: RequestOf<Name>) => ResultOf<Name> | Promise<ResultOf<Name>> };

/** These are answered also while the shard has no current copy of the topology. */
const ABOUT_CONNECTIONS: ReadonlySet<RequestName> = new Set(['connections', 'channels', 'consumers', 'client-totals', 'close']);
/** A request is refused when the topology is not ready by then, so that it is not carried out after main has given up. */
const READY_MS_MAX = 3000;

/** Answers the AMQP requests of operators on one shard. */
export class ShardOperator {
  readonly #site: OperatorSite;
  readonly #answers: Answers;

  constructor(site: OperatorSite) {
    const queues = new QueueRows(site);
    this.#site = site;
    this.#answers = {
      queues: (_, ask) => queues.list(ask),
      queue: (_, ask) => queues.show(ask),
      'count-queues': () => queues.count(),
      exchanges: listExchanges,
      exchange: showExchange,
      bindings: listBindings,
      policies: listPolicies,
      route: explainRoute,
      'declare-queue': declareQueue,
      'declare-exchange': declareExchange,
      'put-policy': putPolicy,
      'delete-queue': deleteQueue,
      'purge-queue': purgeQueue,
      'delete-exchange': deleteExchange,
      'delete-policy': deletePolicy,
      bind,
      unbind,
      publish,
      take,
      connections: listConnections,
      channels: listChannels,
      consumers: listConsumers,
      'client-totals': countClients,
      rights: listRights,
      close: closeConnections,
    };
  }

  /** Call it between turns. @param ask was checked by main, and has the form of the name. */
  async answer(name: RequestName, ask: unknown): Promise<OperatorReply<unknown>> {
    try {
      if (!Object.hasOwn(this.#answers, name))
        throw new Refusal('INTERNAL_ERROR', 'the node runs a version that does not know this request');
      if (!ABOUT_CONNECTIONS.has(name) && !this.#site.topology.isReady) await this.#ready();
      const answer = this.#answers[name] as (site: OperatorSite, ask: unknown) => unknown;
      return { result: await answer(this.#site, ask) };
    } catch (error) {
      if (error instanceof Refusal) return { refusal: error instanceof RateRefusal ? 'RATE_EXCEEDED' : error.reply, text: error.text };
      throw error;
    }
  }

  #ready(): Promise<void> {
    const site = this.#site;
    return new Promise((resolve, reject) => {
      const cancel = site.after(READY_MS_MAX, () => reject(new Refusal('INTERNAL_ERROR', 'the exchanges and queues are not loaded yet')));
      site.inTurn(() =>
        site.topology.whenReady(() => {
          cancel();
          resolve();
        }),
      );
    });
  }
}
