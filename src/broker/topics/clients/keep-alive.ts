/** Of `Transport.now()` and `Transport.activity`. */
export const MS_PER_TICK = 100;
/** A client counts as dead after so many times its keep-alive (MQTT-3.1.2-22). */
export const KEEP_ALIVE_GRACE = 1.5;

/** How long a client may be silent that promised a sign of life so often: ticks. */
export function silenceTicksOf(keepAliveSeconds: number): number {
  return Math.ceil((keepAliveSeconds * 1000 * KEEP_ALIVE_GRACE) / MS_PER_TICK);
}

/** What the client promised, from what it may be silent for. */
export function keepAliveMsOf(silenceTicksMax: number): number {
  return (silenceTicksMax * MS_PER_TICK) / KEEP_ALIVE_GRACE;
}
