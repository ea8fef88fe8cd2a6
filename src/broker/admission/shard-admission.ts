import { assert } from '../../base/assert.js';
import { PROTOCOLS, type ProtocolName } from '../../base/protocols.js';
import { RefusalLog } from '../../base/refusal-log.js';
import { PROTOCOL_SLOTS } from '../../telemetry/metrics/protocol-slots.js';
import { COUNT } from '../../telemetry/metrics/slots.js';
import type { ConnectionId } from '../../transport/ports.js';
import type { Connection } from '../topics/clients/connection.js';
import type { ShardContext } from '../topics/context.js';
import { leaveQuotas } from '../topics/gate/connections.js';
import { ConnectionLogin } from './login.js';
import type { Admission, Login } from './ports.js';

export class ShardAdmission implements Admission {
  readonly #context: ShardContext;
  readonly #protocol: ProtocolName;
  readonly #refusalLog: RefusalLog;

  constructor(context: ShardContext, protocol: ProtocolName) {
    this.#context = context;
    this.#protocol = protocol;
    this.#refusalLog = new RefusalLog(context.log, context.clock);
  }

  needsSasl(connection: ConnectionId): boolean {
    const origin = this.#context.access.originOf(connection);
    return !this.#context.access.authenticator.takesAnonymous(origin) && origin.certificate === null && origin.pskIdentity === '';
  }

  enter(connection: Connection): Login {
    const { connections, counts } = this.#context;
    while (connections.length <= connection.id) connections.push(null);
    assert(connections[connection.id] === null, 'a number is not given out before it is released');
    connections[connection.id] = connection;
    counts[COUNT.connections + connection.listener] += 1;
    counts[PROTOCOL_SLOTS[this.#protocol].connectionsAccepted] += 1;
    return new ConnectionLogin(this.#context, this.#protocol, connection, this.#refusalLog);
  }

  leave(connection: Connection): void {
    const context = this.#context;
    const { id, identity, listener } = connection;
    if (identity !== null || connection.deferred !== null) context.access.authenticator.letGo(id);
    if (identity !== null) {
      const from = `${PROTOCOLS[this.#protocol].title}, from ${identity.address}`;
      context.observers.recentEvents.noteClient(identity, 'disconnected', from, context.nowMs);
    }
    leaveQuotas(context, connection);
    context.connections[id] = null;
    context.counts[COUNT.connections + listener] -= 1;
    context.commands.release(id);
  }
}
