import { findFullDisk } from '../../../broker/host/disk-watch.js';
import { ModelClient } from '../../../protocols/amqp/model/client.js';
import { crosses } from '../../../protocols/amqp/model/routes.js';
import type { OpenConnection, OperatorSite } from '../../../protocols/amqp/operator/site.js';
import { isTlsKind } from '../../../settings/listeners.js';
import type { ShardParts } from './parts.js';
import type { Turns } from './turns.js';

/** The parts of a shard that the queries about AMQP use. */
export function amqpSiteOf(parts: ShardParts, turns: Turns): OperatorSite {
  const { amqp, clock, platform } = parts;
  return {
    model: amqp.model,
    topology: amqp.topology,
    queues: parts.engine.queues,
    traffic: amqp.traffic,
    queueAdmin: parts.engine.queues.admin,
    vhosts: amqp.access.vhosts,
    gate: parts.engine.context.gate,
    accessOf: (vhost, user) => amqp.access.operatorAccess(vhost, user),
    connections: () => connectionsOf(parts),
    findFullDisk: (routing, done) => {
      const { context, queues } = parts.engine;
      const stored = routing.queues.filter(({ storage }) => storage !== '');
      findFullDisk(context.peers, crosses(routing) ? context.peers.leaders : stored.map(({ storage }) => queues.groupOf(storage)), done);
    },
    nowMs: () => clock.nowMs(),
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
