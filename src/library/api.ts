/* The public interface of the package. The build ships this file as its type declarations, so it contains only types and imports nothing. */

export type SettingValue = string | number | boolean | readonly SettingValue[] | SettingsTable;

/** Settings as in a settings file. A key can be nested, as in `{ log: { level } }`, or dotted, as in `{ 'log.level': level }`. */
export interface SettingsTable {
  readonly [key: string]: SettingValue | undefined;
}

export interface StartOptions {
  /** These override the temporary data directory, the free ports and the single shard. A `data_path` that you name is never removed. */
  readonly settings?: SettingsTable;
  /** The environment of the broker and of `ctl`. It is empty by default, so that a test behaves alike on every machine. */
  readonly env?: Readonly<Record<string, string | undefined>>;
}

/** Each address has the form that the protocol's clients take. It is empty if the settings disable its listener. */
export interface BrokerAddresses {
  /** MQTT over TCP, for example `mqtt://127.0.0.1:40001`. */
  readonly mqtt: string;
  /** MQTT over WebSocket, for example `ws://127.0.0.1:40002/mqtt`. */
  readonly webSocket: string;
  /** The bootstrap server, for example `127.0.0.1:40003`. */
  readonly kafka: string;
  /** AMQP 0-9-1 and 1.0, for example `amqp://127.0.0.1:40004`. */
  readonly amqp: string;
  /** The name server for RocketMQ's remoting clients, for example `127.0.0.1:40005`. */
  readonly rocketmq: string;
  /** The endpoint for RocketMQ's gRPC clients, for example `127.0.0.1:40006`. */
  readonly rocketmqGrpc: string;
  /** The dashboard, the HTTP API and the metrics, for example `http://127.0.0.1:40007`. */
  readonly http: string;
}

export interface Broker {
  readonly addresses: BrokerAddresses;
  /** The URL of every open listener, by its name in the settings, such as `mqtt.tls` or `amqp.management`. */
  readonly listeners: Readonly<Record<string, string>>;
  readonly dataPath: string;
  readonly pid: number;
  /** Runs a `robust-ctl` command against this broker and returns its output. Rejects with the command's message if it fails. */
  ctl(...args: readonly string[]): Promise<string>;
  /** Returns the last megabyte of the broker's log, also after the broker has stopped. */
  log(): string;
  /** Stops the broker and removes its temporary folder. Rejects if the broker has crashed. It can be called more than once. */
  stop(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

/**
 * Starts a broker in a child process, on free ports of 127.0.0.1 and with a temporary data directory.
 * The broker does not keep this process alive. When this process ends, the broker stops and removes its files.
 */
export declare function start(options?: StartOptions): Promise<Broker>;
