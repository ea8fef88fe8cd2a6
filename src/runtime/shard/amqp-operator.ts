import { ModelClient } from '../../protocols/amqp/model/client.js';
import type { OperatorReply, RequestName } from '../../protocols/amqp/operator/ports.js';
import { ShardOperator } from '../../protocols/amqp/operator/shard-operator.js';
import type { OpenConnection, OperatorSite } from '../../protocols/amqp/operator/site.js';
import { isTlsKind } from '../../settings/listeners.js';
import type { ShardParts } from './parts.js';
import type { Turns } from './turns.js';

/** Answers a request of an operator about AMQP. This file is loaded with the first one. */
export function answerAmqp(parts: ShardParts, turns: Turns, name: RequestName, ask: unknown): Promise<OperatorReply<unknown>> {
  const { amqp } = parts;
  const why = amqp.whyUnavailable();
  if (why !== null) return Promise.resolve({ refusal: 'NOT_IMPLEMENTED', text: why });
  amqp.operator ??= new ShardOperator(siteOf(parts, turns));
  return amqp.operator.answer(name, ask);
}

function siteOf(parts: ShardParts, turns: Turns): OperatorSite {
  const { amqp, clock, platform } = parts;
  return {
    model: amqp.model,
    topology: amqp.topology,
    queues: parts.engine.queues,
    vhosts: amqp.access.vhosts,
    gate: parts.engine.context.gate,
    accessOf: (vhost, user) => amqp.access.operatorAccess(vhost, user),
    connections: () => connectionsOf(parts),
    monotonicMs: () => clock.monotonicMs(),
    inTurn: (work) => turns.run(work),
    after: (delayMs, done) => {
      const timer = platform.loop.after(delayMs, done);
      return () => timer.cancel();
    },
  };
}

function* connectionsOf({ engines: { amqp }, origins }: ShardParts): Iterable<OpenConnection> {
  for (const socket of amqp.sockets()) {
    const { client, connection, connectedAtMs } = socket;
    if (!(client instanceof ModelClient) || client.report === null || connection.phase === 'closing') continue;
    const { address: peerHost, port: peerPort } = socket.peer;
    const { host, port, kind } = origins.placeOf(connection.id);
    yield {
      access: client.access,
      report: client.report,
      channels: client.channels,
      clientId: client.access.identity.clientId,
      state: connection.pauses === 0 ? (amqp.alarm === null ? 'running' : 'blocking') : amqp.alarm === null ? 'flow' : 'blocked',
      peerHost,
      peerPort,
      host,
      port,
      isTls: isTlsKind(kind),
      connectedAtMs,
      end: (why) => socket.end(why),
    };
  }
}
