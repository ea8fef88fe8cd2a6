import { DELAY_SECONDS } from '../clients/mqtt-publisher.js';
import type { History } from '../history.js';
import { describeMessage, type Finding, receiversOf } from './finding.js';

/** The broker counts in whole milliseconds. */
const ROUNDING_MS = 1;

/** A delayed message is not delivered before its time. */
export function checkDelays(history: History): Finding[] {
  const delayed = history.messages.filter(({ source }) => source === 'delayed');
  return receiversOf(history).flatMap((receiver) =>
    delayed.flatMap((message) => {
      const [firstMs] = receiver.timesOf(message);
      if (firstMs === undefined || firstMs >= message.sentMs + DELAY_SECONDS * 1000 - ROUNDING_MS) return [];
      const text = `${receiver.key} got ${describeMessage(message)} at ${firstMs.toFixed(1)}`;
      return [{ kind: 'early: delayed', text, fromMs: message.sentMs, toMs: firstMs }];
    }),
  );
}
