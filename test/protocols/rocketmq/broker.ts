import type { TestContext } from 'node:test';
import type { RunningNode } from '../../../src/runtime/main/node.js';
import { sharedBroker } from '../../clients/shared-broker.js';
import { listenerOf } from '../../runtime/listener-rig.js';
import { GrpcClient } from './grpc-client.js';
import { WITH_ROCKETMQ } from './listeners.js';
import { dialPort, RemotingClient } from './remoting-client.js';

/** Retries and checks come within a fraction of a second. Level 4 is long, so that a test can tell it from level 3. */
const QUICK = ['rocketmq.delay_levels=100ms 150ms 200ms 1h', 'rocketmq.transaction_timeout=1s', 'rocketmq.transaction_check_interval=1s'];

/** The clients of one test. They are closed when it ends. */
export class RocketMqStage {
  readonly node: RunningNode;
  readonly #context: TestContext;

  /** The tests of a process share the broker, so each uses names of its own. */
  static async open(context: TestContext, ...assignments: readonly string[]): Promise<RocketMqStage> {
    return new RocketMqStage(context, await sharedBroker(...WITH_ROCKETMQ, ...QUICK, ...assignments));
  }

  constructor(context: TestContext, node: RunningNode) {
    this.#context = context;
    this.node = node;
  }

  portOf(listener: 'name_server' | 'broker' | 'grpc'): number {
    return listenerOf(this.node, `rocketmq.${listener}`).port;
  }

  remoting(credentials: RemotingClient['credentials'] = null): RemotingClient {
    const client = new RemotingClient(dialPort(this.portOf('broker')));
    client.credentials = credentials;
    this.#context.after(() => client.close());
    return client;
  }

  grpc(clientId?: string): GrpcClient {
    const client = new GrpcClient(this.portOf('grpc'), clientId);
    this.#context.after(() => client.close());
    return client;
  }
}
