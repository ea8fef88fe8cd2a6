import type { Refusal } from '../message/refusal.js';
import type { Channel, Client, Done } from '../model/ports.js';
import type { Socket } from '../ports.js';
import type { Method } from '../wire/methods.js';
import type { Output } from './output.js';

/** An open connection, as its channels see it. */
export interface Host {
  readonly socket: Socket;
  readonly output: Output;
  readonly client: Client;
  /** False once either side has begun to close it. */
  readonly isRunning: boolean;
  /** The client has the capability `consumer_cancel_notify`. */
  readonly takesCancels: boolean;
  /** Closes the connection. @param cause the id of the method that failed. */
  fail(why: Refusal, cause: number): void;
  /** The channel takes frames again, or it is closed and its number is free. */
  onChannelReady(number: number, isClosed: boolean): void;
  /** Counts work against the turn's share of this connection. A unit is about what one frame costs. */
  spend(units: number): void;
}

/** A channel, as its parts see it. */
export interface Lane {
  readonly host: Host;
  readonly number: number;
  readonly model: Channel;
  /** False once either side has begun to close the channel or its connection. Nothing more is sent then. */
  readonly isOpen: boolean;
  /** The queue that the empty name stands for. */
  lastQueue: string;
  send(method: Method): void;
  /** Like `send`, but after the answer to a request that is open, as in RabbitMQ. A client may close as soon as it gets the notice. */
  notify(notice: Method): void;
  /** Closes the channel or the connection, depending on the reply code. */
  fail(why: Refusal, cause: number): void;
  /** Holds the later frames of the channel back until the result is called. A refusal closes the channel instead of calling `then`. */
  wait<Value>(request: Method, then: (value: Value) => void): Done<Value>;
}
