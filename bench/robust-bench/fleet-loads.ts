import type { LoadPlan } from './load-plan.js';

/** The defaults of one named load. The fields have the names of the flags that override them. */
export interface FleetLoad {
  readonly summary: string;
  readonly devices: number;
  readonly topicsPerDevice: number;
  readonly subscribers: number;
  readonly window: number;
  readonly rate: number;
  readonly churn: number;
  readonly qos: 0 | 1 | 2;
  readonly version: 4 | 5;
  readonly retain: boolean;
  readonly shared: boolean;
  readonly persistent: boolean;
  readonly websocket: boolean;
  readonly tls: boolean;
}

export type FleetFields = Pick<LoadPlan, 'publishers' | 'subscribers' | 'topics' | 'topicPrefix' | 'fleet'>;

/** The four kinds of listener, named by the schemes of their URLs. */
export type Scheme = 'mqtt' | 'mqtts' | 'ws' | 'wss';

/** The ports of a RobustMQ with default settings. */
export const DEFAULT_PORTS: Readonly<Record<Scheme, number>> = { mqtt: 1883, mqtts: 1884, ws: 8083, wss: 8084 };

const DEVICES: FleetLoad = {
  summary: '5,000 devices with one topic and one message in flight each, and one wildcard subscriber',
  devices: 5_000,
  topicsPerDevice: 1,
  subscribers: 1,
  window: 1,
  rate: 0,
  churn: 0,
  qos: 1,
  version: 4,
  retain: false,
  shared: false,
  persistent: false,
  websocket: false,
  tls: false,
};

const GATEWAYS: FleetLoad = {
  ...DEVICES,
  summary: '100 gateways with 50 topics and 20 messages in flight each, and one wildcard subscriber',
  devices: 100,
  topicsPerDevice: 50,
  window: 20,
};

export const FLEET_LOADS: Readonly<Record<string, FleetLoad>> = {
  devices: DEVICES,
  tls: {
    ...DEVICES,
    summary: '2,000 devices over TLS',
    devices: 2_000,
    tls: true,
  },
  websocket: {
    ...DEVICES,
    summary: '5,000 devices over WebSocket',
    websocket: true,
  },
  wss: {
    ...DEVICES,
    summary: '2,000 devices over WebSocket with TLS',
    devices: 2_000,
    websocket: true,
    tls: true,
  },
  production: {
    ...DEVICES,
    summary: '2,000 devices with 20 topics each over TLS, with MQTT 5, churn and 4 persistent shared subscribers',
    devices: 2_000,
    topicsPerDevice: 20,
    version: 5,
    subscribers: 4,
    shared: true,
    persistent: true,
    churn: 50,
    tls: true,
  },
  gateways: GATEWAYS,
  churn: {
    ...GATEWAYS,
    summary: 'gateways, with 50 changes of unrelated subscriptions per second',
    churn: 50,
  },
  'million-topics': {
    ...GATEWAYS,
    summary: 'gateways with 10,000 topics each',
    topicsPerDevice: 10_000,
  },
  retained: {
    ...GATEWAYS,
    summary: 'gateways whose messages are all retained',
    retain: true,
  },
  workers: {
    ...GATEWAYS,
    summary: 'gateways with MQTT 5 properties, and 4 persistent members of a shared subscription',
    version: 5,
    subscribers: 4,
    shared: true,
    persistent: true,
  },
  qos2: {
    ...GATEWAYS,
    summary: 'gateways with QoS 2, and a persistent subscriber',
    qos: 2,
    persistent: true,
  },
  commands: {
    ...DEVICES,
    summary: 'one sender with 200 messages in flight, and 5,000 devices with persistent sessions',
    window: 200,
    persistent: true,
  },
  browsers: {
    ...DEVICES,
    summary: '20 devices with 50 topics each, and 1,000 subscribers, over WebSocket and with churn',
    devices: 20,
    topicsPerDevice: 50,
    subscribers: 1_000,
    churn: 50,
    websocket: true,
  },
  light: {
    ...DEVICES,
    summary: 'devices at 2,000 messages per second in total, and a persistent subscriber',
    rate: 2_000,
    persistent: true,
  },
};

export function schemeOf({ tls, websocket }: FleetLoad): Scheme {
  if (websocket) return tls ? 'wss' : 'ws';
  return tls ? 'mqtts' : 'mqtt';
}

/** Returns the parts of a plan that describe the fleet. Without a prefix the topics get a random one, so that loads do not mix. */
export function fleetFieldsOf(name: string, load: FleetLoad, topicPrefix?: string): FleetFields {
  const isCommands = name === 'commands';
  return {
    publishers: isCommands ? 1 : load.devices,
    subscribers: isCommands ? load.devices : load.subscribers,
    topics: isCommands ? load.devices : 1,
    topicPrefix: topicPrefix ?? `fleet-${Math.floor(Math.random() * 2 ** 31).toString(36)}`,
    fleet: {
      load: name,
      direction: isCommands ? 'to-devices' : 'from-devices',
      devices: load.devices,
      topicsPerDevice: load.topicsPerDevice,
      churnPerSecond: load.churn,
      isRetained: load.retain,
      isShared: load.shared,
      isPersistent: load.persistent,
    },
  };
}
