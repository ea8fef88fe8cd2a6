import * as z from 'zod';
import { BrokerError } from '../../../base/errors.js';
import { parseLine } from '../../control-wire.js';
import type { RemoteBroker } from './remote-broker.js';

/** The server buffers at most 1 MiB for a listener, so no event is longer. */
const EVENT_LENGTH_MAX = 2 ** 20;

export interface LiveEvent {
  readonly event: string;
  readonly data: unknown;
}

/** Reads `GET /api/v1/events` until the signal is aborted. That route keeps to the token's tenant, and ends when the token is deleted. */
export async function* remoteEvents(remote: RemoteBroker, query: Record<string, string>, signal: AbortSignal): AsyncGenerator<LiveEvent> {
  const decoder = new TextDecoder();
  let rest = '';
  try {
    for await (const chunk of remote.stream(`/api/v1/events?${new URLSearchParams(query)}`, { signal })) {
      const blocks = (rest + decoder.decode(chunk, { stream: true })).split('\n\n');
      rest = blocks.pop() ?? '';
      if (rest.length > EVENT_LENGTH_MAX) throw new BrokerError('RMQ-1055', `at ${remote.label}: an event is too long`);
      for (const block of blocks) {
        const found = /\nevent: (\w+)\ndata: (.*)/s.exec(block);
        if (found !== null) yield { event: found[1], data: parseLine(found[2], z.unknown()) };
      }
    }
    throw new BrokerError('RMQ-1055', `at ${remote.label}: the broker ended the event stream`, {
      cure: 'Check that the broker is running and that the token is still valid',
    });
  } catch (error) {
    if (!signal.aborted) throw error;
  }
}
