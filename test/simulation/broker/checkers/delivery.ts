import { type History, NEVER } from '../history.js';
import { describeMessage, type Finding, receiversOf } from './finding.js';

/** Every acknowledged message reaches every session and every shared subscription that had subscribed before it was sent. */
export function checkDelivery(history: History): Finding[] {
  const owed = history.messages.filter(
    ({ source, acknowledgedMs, retains }) => source !== 'will' && acknowledgedMs !== NEVER && retains !== 'empty',
  );
  return receiversOf(history).flatMap((receiver) =>
    owed
      .filter((message) => receiver.isOwed(message) && receiver.timesOf(message).length === 0)
      .map((message) => ({
        kind: `lost: ${message.source} to ${receiver.kind}`,
        text: `${receiver.key} never got ${describeMessage(message)}`,
        fromMs: message.sentMs,
        toMs: NEVER,
      })),
  );
}
