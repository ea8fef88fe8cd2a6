/** A message in the form that both versions of AMQP share. */
export interface Message {
  readonly exchange: string;
  readonly routingKey: string;
  /** The property flags and the property list of a 0-9-1 content header. A message of AMQP 1.0 has them too, converted. */
  readonly properties: Uint8Array;
  readonly body: Uint8Array;
  /** What AMQP 1.0 needs beside the body to deliver its own message byte for byte. Only `standard/` looks into it. */
  readonly sections: Uint8Array | null;
  /** The routing keys of the removed BCC header, which still route a dead letter. */
  readonly blindKeys?: readonly string[];
  /** A dead-letter routing key has replaced its keys, so its CC header routes it no more. */
  readonly ignoresCopies?: boolean;
  /** The broker has written its `x-death`. Otherwise that is a header like any other. */
  readonly isDeadLetter?: boolean;
  /** A consumer has added headers to `properties`, which `sections` does not have. */
  readonly isAnnotated?: boolean;
}

/**
 * `released`: no queue was found. `refused`: a queue is at its limit. `failed`: the message was not stored, or may not have been.
 * `invalid`: the schema of a stream refuses it.
 */
export type Outcome = 'accepted' | 'released' | 'refused' | 'failed' | 'invalid';
