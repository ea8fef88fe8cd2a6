import assert from 'node:assert/strict';
import type { Environment } from '../../../src/launcher/ctl/remote/contexts.js';
import { RemoteBroker } from '../../../src/launcher/ctl/remote/remote-broker.js';
import { selectTarget } from '../../../src/launcher/ctl/remote/target.js';
import { read } from '../../clients/run-ctl.js';
import type { BrokerProcess } from '../../harness/broker-process.js';
import { CA_FILE } from '../../harness/remote-ctl.js';

/** Creates a token. @param args of `token create`. @returns the variables with which robust-ctl uses it. */
export async function withToken(broker: BrokerProcess, ...args: string[]): Promise<Environment> {
  const { token } = await read(broker, 'token', 'create', ...args);
  return { ROBUST_MQ_URL: broker.urlOf('http'), ROBUST_MQ_TOKEN: token, ROBUST_MQ_CA_FILE: CA_FILE };
}

export function clientOf(environment: Environment): RemoteBroker {
  return new RemoteBroker(selectTarget({ isLocal: false }, environment) ?? assert.fail('no remote broker'), { err: () => {} });
}
