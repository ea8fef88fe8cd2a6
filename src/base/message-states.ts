/** What has become of a stored message in one MQTT session, worst first. */
export const MESSAGE_STATES = ['dropped', 'withheld', 'waiting', 'sent', 'unknown', 'acknowledged'] as const;
export type MessageState = (typeof MESSAGE_STATES)[number];
