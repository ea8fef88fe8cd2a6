/** What the management API says about the node that serves it. The values are those in force. */
export interface ManagedNode {
  /** The name that clients of AMQP 1.0 are told. */
  readonly name: string;
  readonly clusterName: string;
  /** The version of RabbitMQ whose behaviour is implemented. */
  readonly version: string;
  readonly isServing: boolean;
  readonly memoryBytesMax: number;
  readonly descriptorsMax: number;
  readonly connectionsMax: number;
}
