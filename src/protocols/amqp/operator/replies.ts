import { Refusal } from '../message/refusal.js';
import { RateRefusal } from './messages.js';
import type { OperatorReply } from './ports.js';
import type { OperatorSite } from './site.js';

/** A request is refused when the topology is not ready by then, so that it is not carried out after main has given up. */
const READY_MS_MAX = 3000;

/** Runs a query between turns, and turns its result or its refusal into a reply. */
export async function replyOf(site: OperatorSite, needsTopology: boolean, run: () => unknown): Promise<OperatorReply<unknown>> {
  try {
    if (needsTopology && !site.topology.isReady) await topologyReady(site);
    return { result: await run() };
  } catch (error) {
    if (error instanceof Refusal) return { refusal: error instanceof RateRefusal ? 'RATE_EXCEEDED' : error.reply, text: error.text };
    throw error;
  }
}

function topologyReady(site: OperatorSite): Promise<void> {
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
