import type { History } from '../history.js';
import { describeMessage, describeTimes, type Finding, receiversOf } from './finding.js';

/** A message with QoS 2 reaches a subscription with QoS 2 once at most. For a shared subscription, that counts all members together. */
export function checkExactlyOnce(history: History): Finding[] {
  const messages = history.messages.filter(({ qos }) => qos === 2);
  return receiversOf(history)
    .filter(({ qos }) => qos === 2)
    .flatMap((receiver) =>
      messages.flatMap((message) => {
        const times = receiver.timesOf(message);
        if (times.length <= 1) return [];
        const text = `${receiver.key} got ${describeMessage(message)} at ${describeTimes(times)}`;
        return [{ kind: `twice: ${message.source} to ${receiver.kind}`, text, fromMs: message.sentMs, toMs: times[1] }];
      }),
    );
}
