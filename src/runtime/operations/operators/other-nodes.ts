import type { Question } from '../../../admin/questions/question.js';
import { BrokerError, ERROR_TABLE, type ErrorCode } from '../../../base/errors.js';
import type { ShardId } from '../../../broker/core/model.js';
import type { PlanNode } from '../../cluster/formation/ports.js';
import { callNode, otherNodes } from '../../cluster/member/node-calls.js';
import type { ClusterView } from '../../cluster/member/ports.js';
import type { BrokerShards } from './broker-shards.js';
import type { Silent } from './questions.js';

/** A request that is passed on may have to wait for the shards of that node, and for a third node. */
const PASSED_ON_MS_MAX = 10_000;

/** The answers of the other nodes that gave one. */
export interface NodesHeard<T> extends Silent {
  readonly bodies: readonly (readonly [node: PlanNode, body: T])[];
}

/** Asks the other nodes of the cluster about what only they know. Outside a cluster there are none. On the main thread. */
export class OtherNodes {
  readonly #cluster: ClusterView | null;
  readonly #shards: BrokerShards;

  constructor(cluster: ClusterView | null, shards: BrokerShards) {
    this.#cluster = cluster;
    this.#shards = shards;
  }

  /** Each node answers for itself alone. One that refuses, or answers in another form, counts as silent. */
  async askAll<A extends object, R extends object>(question: Question<A, R>, ask: A): Promise<NodesHeard<R>> {
    const replies = await this.#callAll({ kind: 'ask', question: question.name, ask });
    const bodies: (readonly [PlanNode, R])[] = [];
    const silent: ShardId[] = [];
    for (const [node, reply] of replies) {
      const checked = question.answers.safeParse(fieldOf(reply, 'body'));
      if (checked.success) bodies.push([node, checked.data]);
      else silent.push(...this.#shards.ofNode(node.id));
    }
    return { bodies, silent };
  }

  /** @throws BrokerError that the node refuses with, or RMQ-1024 if it does not answer. */
  async askOne<A extends object, R extends object>(node: PlanNode, question: Question<A, R>, ask: A): Promise<R> {
    const request = { kind: 'ask', question: question.name, ask };
    const reply = this.#cluster === null ? null : await callNode(this.#cluster, node.id, request, PASSED_ON_MS_MAX);
    const checked = question.answers.safeParse(fieldOf(reply, 'body'));
    if (checked.success) return checked.data;
    const [code, detail, cure] = ['code', 'detail', 'cure'].map((name) => fieldOf(fieldOf(reply, 'error'), name));
    if (isErrorCode(code) && typeof detail === 'string' && typeof cure === 'string') throw new BrokerError(code, detail, { cure });
    throw new BrokerError('RMQ-1024', `(node ${node.name} does not answer)`);
  }

  /** Waits until the threads of the other nodes have this revision of the catalogue. @returns the shards of nodes that did not confirm it. */
  async catchUp(revision: number): Promise<readonly ShardId[]> {
    const replies = await this.#callAll({ kind: 'catch-up', revision });
    return replies.flatMap(([node, reply]) => (fieldOf(reply, 'body') === true ? [] : this.#shards.ofNode(node.id)));
  }

  /** Passes audited requests to the audit logs of the other nodes. A node that is away, or runs 0.11, misses them. */
  shareRequests(requests: readonly object[]): void {
    void this.#callAll({ kind: 'audit', requests });
  }

  async #callAll(request: object): Promise<(readonly [node: PlanNode, reply: unknown])[]> {
    const cluster = this.#cluster;
    if (cluster === null || cluster.plan === null) return [];
    return await Promise.all(otherNodes(cluster.plan).map(async (node) => [node, await callNode(cluster, node.id, request)] as const));
  }
}

function fieldOf(value: unknown, name: string): unknown {
  return typeof value === 'object' && value !== null ? Reflect.get(value, name) : undefined;
}

function isErrorCode(code: unknown): code is ErrorCode {
  return typeof code === 'string' && Object.hasOwn(ERROR_TABLE, code);
}
