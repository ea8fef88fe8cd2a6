/**
 * The outcome of an append. `returned`: the stream has been deleted, and the publisher's front is to send the run to the topic's new log.
 * `unheard` exists only on links: the run is durable, and its leader knows of no subscriber.
 */
export const APPENDED = { durable: 0, full: 1, failed: 2, returned: 3, unheard: 4 } as const;
export type Appended = (typeof APPENDED)[keyof typeof APPENDED];

export function isStored(outcome: Appended): boolean {
  return outcome === APPENDED.durable || outcome === APPENDED.unheard;
}
