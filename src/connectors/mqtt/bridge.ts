import type { IConnackPacket, IConnectPacket, IPublishPacket } from 'mqtt-packet';
import type { Clock } from '../../base/clock.js';
import type { Logger } from '../../base/logger.js';
import type { Random } from '../../base/random.js';
import { messageOf, viaOf } from './carried-message.js';
import { type GivenUp, type Letter, Passage } from './passage.js';
import type { PeerOffer } from './peer-offer.js';
import { type Subscription, type TopicRule, TopicRules } from './topic-rules.js';
import { type Carrier, type EndFacts, WireClient, type WireClientEvents } from './wire-client.js';

export interface BridgeOptions {
  readonly name: string;
  /** Of this broker, unlike that of any other: marks what went through it. */
  readonly brokerId: string;
  readonly version: 4 | 5;
  readonly clientId: string;
  readonly user: string;
  readonly password: string;
  readonly keepAliveSeconds: number;
  readonly inFlightMax: number;
  readonly reconnectMsMin: number;
  readonly reconnectMsMax: number;
  readonly out: readonly TopicRule[];
  readonly in: readonly TopicRule[];
  /** Opens the way to the other broker, or to this one; what comes back goes to the client. Errors are told by `onGone`. */
  readonly openRemote: (client: WireClient) => Carrier;
  readonly openLocal: (client: WireClient) => Carrier;
  /** While this is true the bridge does not connect to the other broker, and its messages wait. */
  readonly isPaused?: () => boolean;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
}

/** For operators. */
export interface BridgeReport {
  readonly name: string;
  readonly state: BridgeState | 'paused';
  /** Milliseconds since the epoch. */
  readonly sinceMs: number;
  readonly sent: number;
  readonly received: number;
  readonly inFlight: number;
  /** Refused for now, or behind one of the same topic that was: tried again. */
  readonly held: number;
  readonly dropped: Readonly<Record<BridgeDrop, number>>;
  /** Topic and reason of the last one that was refused or too large. */
  readonly lastDropped: string;
  /** What the other broker says that it does for its clients; null while it is away. */
  readonly offer: PeerOffer | null;
  readonly lastFault: string;
  /** 0: there was none. */
  readonly lastFaultAtMs: number;
}

export type BridgeState = 'waiting' | 'connecting' | 'running' | 'closed';
/** loop: it has been here before. unmapped: no rule says where it belongs. The others: the other side takes it for no good. */
export type BridgeDrop = 'loop' | 'unmapped' | GivenUp;

const SESSION_SECONDS = 0xffff_fffe;
/** A connection that lasted so long was a good one: the next pause is short again. */
const STABLE_MS = 10_000;
const CONNECT_MS_MAX = 30_000;
const RECOUNT_MS = 3_600_000;
/** Beside those under way this broker sends so many: what is refused for now must not keep others back. */
const HELD_MAX = 1000;
/** Implementation specific error: of those that PUBACK knows the one that says least. */
const NOT_TAKEN = 0x83;
/** Drops of a flood are counted, and told once in a while. */
const TELL_MS = 10_000;
const FAILED_FROM = 0x80;
/** What CONNACK says to a level that is not served: by MQTT 3.1.1, and by MQTT 5. Some close without a word. */
const UNKNOWN_LEVEL: ReadonlySet<number> = new Set([1, 0x84]);

/*
  Carries messages between this broker and another one, as a client of both:

    this broker --(durable session)--> bridge --publish--> other broker        out: acknowledged here when it is acknowledged there
    this broker <--publish-- bridge <--(its session there)-- other broker      in: acknowledged there when it is acknowledged here

  So the buffer of what the other side has not taken is the log of this broker, and nothing is lost when either side or the bridge itself goes:
  after a break both sides send again what was not acknowledged. QoS 1 at most: at least once. What a side does not take, for now or for good, is the
  business of a Passage, one for each way.

  Its connection to this broker is there from the start and stays while the other side is away: a session without a client would end some day. Once in a while
  it begins anew, for that is when the broker looks at the limits of what waits.

  Loops: neither side gives back what the bridge itself published (No Local); what went through this broker before carries its mark, also if
  the other broker's own bridge brings it back. MQTT 3 has no room for marks.
*/
export class Bridge {
  readonly #options: BridgeOptions;
  /** Marks what came in by a bridge of this broker: another of its bridges may carry it on, and none brings it in once more. */
  readonly #cameIn: string;
  readonly #out: TopicRules;
  readonly #in: TopicRules;
  /** There. */
  #clientId: string;
  /** It tells the other broker that it is a bridge: to one of MQTT 3 that does not refuse it. */
  #saysBridge: boolean;
  #mayBeBridge: boolean;
  #state: BridgeState = 'waiting';
  #sinceMs: number;
  #nextMs = 0;
  #pauseMs: number;
  #remote: WireClient | null = null;
  #local: WireClient | null = null;
  #isLocalReady = false;
  #localSinceMs = 0;
  readonly #outward: Passage;
  readonly #inward: Passage;
  #sent = 0;
  #received = 0;
  readonly #dropped: Record<BridgeDrop, number> = { loop: 0, unmapped: 0, refused: 0, 'too-large': 0 };
  #lastDropped = '';
  #toldMs = -TELL_MS;
  #lastFault = '';
  #lastFaultAtMs = 0;

  constructor(options: BridgeOptions) {
    this.#options = options;
    this.#clientId = options.clientId;
    this.#cameIn = `${options.brokerId}/in`;
    this.#mayBeBridge = options.version === 4;
    this.#saysBridge = this.#mayBeBridge;
    this.#out = new TopicRules(options.out, 'out');
    this.#in = new TopicRules(options.in, 'in');
    this.#outward = this.#openPassage(true);
    this.#inward = this.#openPassage(false);
    this.#pauseMs = options.reconnectMsMin;
    this.#sinceMs = options.clock.nowMs();
  }

  /** Messages, both ways. */
  get crossed(): number {
    return this.#sent + this.#received;
  }

  report(): BridgeReport {
    return {
      name: this.#options.name,
      state: this.#state === 'waiting' && this.#isPaused ? 'paused' : this.#state,
      sinceMs: this.#sinceMs,
      sent: this.#sent,
      received: this.#received,
      inFlight: this.#outward.underWay + this.#inward.underWay,
      held: this.#outward.held + this.#inward.held,
      dropped: { ...this.#dropped },
      lastDropped: this.#lastDropped,
      offer: this.#state === 'running' ? (this.#remote?.offer ?? null) : null,
      lastFault: this.#lastFault,
      lastFaultAtMs: this.#lastFaultAtMs,
    };
  }

  onTick(): void {
    const nowMs = this.#nowMs;
    if (this.#state === 'waiting' && nowMs >= this.#nextMs) {
      if (this.#local === null) this.#connectHere();
      else if (nowMs - this.#localSinceMs > RECOUNT_MS) this.#leaveHere();
      else if (this.#isLocalReady && !this.#isPaused) this.#connectThere();
    } else if (this.#state === 'connecting' && nowMs - this.#nextMs > CONNECT_MS_MAX)
      this.#breakOff({ why: 'the remote broker: the request timed out', byPeer: false });
    this.#remote?.onTick(nowMs);
    this.#local?.onTick(nowMs);
    this.#outward.onTick();
    this.#inward.onTick();
  }

  /** For good; both sides keep their sessions. */
  close(): void {
    if (this.#state === 'closed') return;
    this.#become('closed');
    this.#remote?.leave();
    this.#local?.leave();
    this.#remote = null;
    this.#local = null;
  }

  get #isPaused(): boolean {
    return this.#options.isPaused?.() === true;
  }

  get #nowMs(): number {
    return this.#options.clock.monotonicMs();
  }

  #become(state: BridgeState): void {
    this.#state = state;
    this.#sinceMs = this.#options.clock.nowMs();
  }

  #leaveHere(): void {
    const local = this.#local;
    this.#local = null;
    this.#isLocalReady = false;
    this.#outward.clear();
    local?.leave();
  }

  #connectHere(): void {
    const { openLocal, name, inFlightMax } = this.#options;
    const local = new WireClient(
      5,
      this.#eventsOf('local', () => {
        this.#isLocalReady = true;
        this.#inward.begin(local);
        if (!this.#out.isEmpty) local.subscribe(this.#out.subscriptions, this.#nowMs);
      }),
    );
    this.#local = local;
    this.#localSinceMs = this.#nowMs;
    const packet = this.#connectPacket(5, `bridge-${name}`);
    const receiveMaximum = Math.min(65_535, inFlightMax + HELD_MAX);
    local.connect(openLocal(local), { ...packet, properties: { ...packet.properties, receiveMaximum } }, false, this.#nowMs);
  }

  #connectThere(): void {
    const { version, user, password, openRemote } = this.#options;
    this.#become('connecting');
    this.#nextMs = this.#nowMs;
    const remote = new WireClient(
      version,
      this.#eventsOf('remote', (connack) => this.#onRemote(connack)),
    );
    this.#remote = remote;
    const credentials = {
      ...(user === '' ? {} : { username: user }),
      ...(password === '' ? {} : { password: Buffer.from(password) }),
    };
    remote.connect(openRemote(remote), { ...this.#connectPacket(version, this.#clientId), ...credentials }, this.#saysBridge, this.#nowMs);
  }

  #onRemote({ properties }: IConnackPacket): void {
    const remote = this.#remote;
    if (remote === null) return;
    this.#clientId = properties?.assignedClientIdentifier ?? this.#clientId;
    this.#subscribeThere(remote);
    this.#become('running');
    this.#options.log.info('bridge.running', 'the bridge is connected and forwarding messages', { bridge: this.#options.name });
    this.#outward.begin(remote);
  }

  /** What the other broker does not have would end the connection. */
  #subscribeThere(remote: WireClient): void {
    const { hasWildcards, hasSharedSubscriptions, sessionExpirySeconds } = remote.offer;
    const wanted = this.#in.subscriptions;
    const isThere = ({ filter, isShared }: Subscription): boolean =>
      (hasWildcards || !/[+#]/.test(filter)) && (hasSharedSubscriptions || !isShared);
    const available = wanted.filter(isThere);
    if (available.length > 0) remote.subscribe(available, this.#nowMs);
    const missing = wanted.filter((subscription) => !isThere(subscription)).map(({ filter }) => filter);
    if (missing.length > 0) this.#warn('bridge.refused', `the remote broker lacks these subscriptions: ${missing.slice(0, 10).join(', ')}`);
    if (wanted.length > 0 && sessionExpirySeconds >= 0 && sessionExpirySeconds < SESSION_SECONDS)
      this.#options.log.info(
        'bridge.session',
        `the remote broker keeps the session of the bridge for ${sessionExpirySeconds} s after a disconnect`,
        {
          bridge: this.#options.name,
        },
      );
  }

  #connectPacket(version: 4 | 5, clientId: string): IConnectPacket {
    const { keepAliveSeconds, inFlightMax } = this.#options;
    const properties = { sessionExpiryInterval: SESSION_SECONDS, receiveMaximum: inFlightMax };
    return {
      cmd: 'connect',
      protocolId: 'MQTT',
      protocolVersion: version,
      clientId,
      clean: false,
      keepalive: keepAliveSeconds,
      ...(version === 5 ? { properties } : {}),
    };
  }

  #eventsOf(side: 'remote' | 'local', onConnected: (connack: IConnackPacket) => void): WireClientEvents {
    return {
      onConnected,
      onMessage: (packet) => (side === 'remote' ? this.#takeIn(packet) : this.#takeOut(packet)),
      onSubscribed: (codes) => {
        const refused = codes.filter((code) => code >= FAILED_FROM).length;
        if (refused === 0) return;
        this.#warn(
          'bridge.refused',
          `${side === 'remote' ? 'the remote broker' : 'this broker'} refused ${refused} of ${codes.length} subscriptions`,
        );
      },
      onDrained: () => (side === 'remote' ? this.#outward : this.#inward).onDrained(),
      onEnd: ({ why, byPeer }) => {
        if (side === 'remote') this.#breakOff({ why: `the remote broker: ${why}`, byPeer });
        else this.#onLocalEnd({ why: `this broker: ${why}`, byPeer });
      },
    };
  }

  #takeOut(packet: IPublishPacket): void {
    const via = viaOf(packet);
    const topic = this.#out.translate(packet.topic);
    // It went out by a bridge of ours and came back by another broker's: those who wanted it have it.
    if (via.includes(this.#options.brokerId)) this.#drop('loop', this.#local, packet);
    else if (topic === null) this.#drop('unmapped', this.#local, packet);
    else this.#outward.take(messageOf(packet, topic, [...via, this.#options.brokerId]), packet.messageId ?? 0);
  }

  #takeIn(packet: IPublishPacket): void {
    const via = viaOf(packet);
    const topic = this.#in.translate(packet.topic);
    if (via.includes(this.#options.brokerId) || via.includes(this.#cameIn)) this.#drop('loop', this.#remote, packet);
    else if (topic === null) this.#drop('unmapped', this.#remote, packet);
    else this.#inward.take(messageOf(packet, topic, [...via, this.#cameIn]), packet.messageId ?? 0);
  }

  #openPassage(isOut: boolean): Passage {
    const { inFlightMax, reconnectMsMin: pauseMsMin, reconnectMsMax: pauseMsMax, clock } = this.#options;
    const sender = (): WireClient | null => (isOut ? this.#local : this.#remote);
    const acknowledge = ({ packetId }: Letter, code: number): void => {
      if (packetId > 0) sender()?.acknowledge(packetId, code, this.#nowMs);
    };
    return new Passage({
      ...{ inFlightMax, pauseMsMin, pauseMsMax, clock, isToUs: !isOut },
      onTaken: (letter) => {
        if (isOut) this.#sent += 1;
        else this.#received += 1;
        acknowledge(letter, 0);
      },
      onGivenUp: (letter, why, words) => {
        this.#dropped[why] += 1;
        this.#lastDropped = `${letter.message.topic}: ${words}`;
        if (this.#nowMs - this.#toldMs >= TELL_MS) {
          this.#toldMs = this.#nowMs;
          const { topic } = letter.message;
          this.#options.log.warn('bridge.dropped', `a message was dropped: ${words}`, { bridge: this.#options.name, topic, isOut });
        }
        acknowledge(letter, NOT_TAKEN); // Whoever sent it counts it as refused.
      },
      onFlow: (isOpen) => (isOpen ? sender()?.resume() : sender()?.pause()),
    });
  }

  #drop(why: BridgeDrop, from: WireClient | null, { messageId, qos }: IPublishPacket): void {
    this.#dropped[why] += 1;
    if (qos > 0 && messageId !== undefined) from?.acknowledge(messageId, 0, this.#nowMs);
  }

  #noteFault(sentence: string): void {
    this.#lastFault = sentence;
    this.#lastFaultAtMs = this.#options.clock.nowMs();
  }

  #warn(event: string, sentence: string): void {
    this.#noteFault(sentence);
    this.#options.log.warn(event, sentence, { bridge: this.#options.name });
  }

  /** Begins anew with both. */
  #onLocalEnd({ why, byPeer }: EndFacts): void {
    if (this.#state === 'closed') return;
    const isOverMessage = this.#inward.interrupt(byPeer);
    this.#outward.clear();
    this.#local = null;
    this.#isLocalReady = false;
    this.#pause(why, isOverMessage);
  }

  /** The connection to the other broker ended. What it has not acknowledged waits for the next one. */
  #breakOff({ why, byPeer }: EndFacts): void {
    if (this.#state === 'closed' || this.#state === 'waiting') return;
    const wasRunning = this.#state === 'running';
    const isUnknown = UNKNOWN_LEVEL.has(this.#remote?.refusal ?? 0);
    this.#pause(why, this.#outward.interrupt(byPeer));
    if (this.#saysBridge && !wasRunning && (isUnknown || byPeer)) {
      this.#saysBridge = false;
      this.#mayBeBridge = !isUnknown; // Who closed without a word may have had another reason: it is asked again some day.
      this.#nextMs = this.#nowMs;
    } else if (wasRunning) this.#saysBridge = this.#mayBeBridge;
  }

  /** @param isOverMessage it ended over a message, and takes others: it is not to be spared. */
  #pause(why: string, isOverMessage: boolean): void {
    const { reconnectMsMin, reconnectMsMax, random, log, name, clock } = this.#options;
    const wasStable = this.#state === 'running' && clock.nowMs() - this.#sinceMs >= STABLE_MS;
    this.#pauseMs = wasStable || isOverMessage ? reconnectMsMin : Math.min(reconnectMsMax, this.#pauseMs * 2);
    // Up to a fifth more, so that many bridges do not come back at once.
    const pauseMs = this.#pauseMs + random.below(Math.floor(this.#pauseMs / 5) + 1);
    this.#noteFault(why);
    this.#become('waiting');
    this.#nextMs = this.#nowMs + pauseMs;
    this.#inward.clear(); // Its session there sends again.
    const remote = this.#remote;
    this.#remote = null;
    remote?.leave();
    log.warn('bridge.broken', `the bridge is disconnected: ${why}`, { bridge: name, retryMs: pauseMs });
  }
}
