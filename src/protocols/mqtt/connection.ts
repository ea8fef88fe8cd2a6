import type { AuthExchange, ExchangeStep } from '../../auth/ports.js';
import { CAUSE, type Cause } from '../../broker/topics/cause.js';
import type { Receipt } from '../../broker/topics/clients/receipts.js';
import { TopicConnection } from '../../broker/topics/clients/topic-connection.js';
import type { Stranger } from '../../broker/topics/observe/turned-away.js';
import type { ConnectionId } from '../../transport/ports.js';
import { acknowledgeRun, answerRun, refusePending } from './acknowledge.js';
import { endConnection, refuseConnect } from './close.js';
import { REASON } from './constants.js';
import type { MqttContext } from './context.js';
import { reasonForCause } from './errors.js';
import type { MqttTerms } from './offer.js';
import { refusePublish } from './on-publish.js';
import type { OutboundAliases } from './outbound-aliases.js';
import type { MqttSession } from './session.js';
import type { ConnectAttempt } from './stored-events.js';

const VERSION_NAMES = { 3: '3.1', 4: '3.1.1', 5: '5.0' } as const;

/** The connection of one MQTT client. */
export class MqttConnection extends TopicConnection {
  declare session: MqttSession | null;
  /** From CONNECT: 3 is MQTT 3.1, 4 is 3.1.1. */
  version: 3 | 4 | 5 = 4;
  /** Another broker, whose subscriptions are a bridge's (bridge-client.ts). */
  isBridge = false;
  /** The client's Maximum Packet Size; 0: no limit. */
  packetBytesMax = 0;
  /** False: the client asked us to keep reasons and user properties to ourselves (MQTT 5 §3.1.2.11.7). */
  wantsProblemInformation = true;
  /** What it was told that it may do. */
  terms: MqttTerms;
  /** Topics by alias, as UTF-8, from the client; null until it uses one. */
  inboundAliases: (Uint8Array | null)[] | null = null;
  outboundAliases: OutboundAliases | null = null;
  /** QoS 2 publishes of earlier connections that the session has and the client has not released: they do not count against our Receive Maximum. */
  receivedBefore = 0;
  /** Who it says it is, until it is let in or refused. */
  stranger: Stranger | null = null;
  /** The log has been told why the connection ends. */
  isEndLogged = false;
  /** Set until CONNACK if its tenant stores client events. */
  attempt: ConnectAttempt | null = null;
  /** Ticket of the question who it is; -1: none is open. */
  authenticationTicket = -1;
  /** Enhanced authentication (MQTT 5 §4.12): its method, if CONNECT named one, and the exchange under way. */
  authenticationMethod: string | null = null;
  exchange: AuthExchange | null = null;
  /** Takes the answer to a step of it. */
  onExchanged: (step: ExchangeStep) => void = () => {};
  /** A step of the exchange waits for its answer: the client has nothing to say. */
  isExchangeBusy = false;
  readonly #context: MqttContext;

  constructor(context: MqttContext, id: ConnectionId, listener = 0) {
    super(id, listener);
    this.#context = context;
    this.terms = context.terms;
  }

  get protocol(): string {
    return 'mqtt';
  }

  override get protocolVersion(): string {
    return VERSION_NAMES[this.version];
  }

  get receiveMax(): number {
    return this.terms.receiveMax;
  }

  end(cause: Cause, sentence: string): void {
    if (cause !== CAUSE.unavailable || this.phase === 'connected') endConnection(this.#context, this, reasonForCause(cause), sentence);
    // A client that has not sent its CONNECT yet is refused when it does.
    else if (this.phase !== 'waiting') refuseConnect(this.#context, this, REASON.serverUnavailable, sentence);
  }

  acceptRun(isUnheard: boolean): void {
    answerRun(this.#context, this, isUnheard && this.version === 5 ? REASON.noMatchingSubscribers : REASON.success);
  }

  refuseRun(cause: Cause): void {
    refusePublish(this.#context, this, cause);
  }

  acknowledge(receipt: Receipt): void {
    acknowledgeRun(this.#context, this, receipt);
  }

  refuse(receipt: Receipt, cause: Cause): void {
    refusePending(this.#context, this, receipt, cause);
  }
}
