import { authorityOf } from '../../../base/authority.js';
import type { Clock } from '../../../base/clock.js';
import type { Logger } from '../../../base/logger.js';
import type { MetadataAccess, MqttAccess } from '../../../metadata/grpc/ports.js';
import { GrpcServer } from '../../../metadata/grpc/server.js';
import type { NodeAccess } from '../../../metadata/node-access.js';
import { FRAME_BYTES_MAX } from '../../../metadata/peers/peer-link.js';
import type { PeerTls } from '../../../metadata/peers/peer-transport.js';
import type { Settings } from '../../../settings/schema.js';
import { grpcTokenOf } from '../../core/data-directory/grpc-token.js';
import { BufferGarbage } from '../../core/threads/buffer-garbage.js';
import { bufferAndHeapBytes, GarbageWatch } from '../../core/threads/garbage-watch.js';
import { memoryMaxBytes } from '../shard/memory-budgets.js';
import type { MetadataHandOver } from './orders.js';

const DRAIN_MS_MAX = 1000;
/** A shorter request leaves too little garbage to be worth measuring the heap. */
const LONG_REQUEST_BYTES = 16 * 1024;

/** The node's gRPC port: peers come in from the start, and the public API says that it serves when the catalogue is there. */
export interface GrpcPort {
  /** 0: disabled. */
  readonly port: number;
  beginServing(): void;
  /** New connections are shown these. Only where there were some before. */
  renew(tls: PeerTls): void;
  /** Calls need this token from now on. */
  replaceToken(token: string): void;
  close(): Promise<void>;
}

/** What is offered there. */
export interface GrpcParts {
  readonly access: MetadataAccess;
  /** The method that peers call. */
  readonly peerExchange: NodeAccess['peerExchange'];
  readonly mqtt: MqttAccess;
}

const CLOSED: GrpcPort = { port: 0, beginServing: () => {}, renew: () => {}, replaceToken: () => {}, close: () => Promise.resolve() };

/** @throws BrokerError RMQ-1003, RMQ-1005, RMQ-1018. */
export async function openGrpcPort(
  { settings, streamDefaults }: MetadataHandOver,
  tls: PeerTls | null,
  { access, peerExchange, mqtt }: GrpcParts,
  { clock, log }: { readonly clock: Clock; readonly log: Logger },
): Promise<GrpcPort> {
  const { grpc } = settings;
  if (!grpc.enabled) return CLOSED;
  const garbage = new BufferGarbage(2); // A request arrives in chunks, which are then joined.
  const watch = new GarbageWatch(1, bufferAndHeapBytes);
  const server = await GrpcServer.start({
    host: grpc.host,
    port: grpc.port,
    tls,
    token: grpcTokenOf(settings),
    access,
    mqtt,
    streamDefaults,
    offers: [{ ...peerExchange, messageBytesMax: FRAME_BYTES_MAX }],
    onRequest: (bytes) => {
      garbage.onReceived(bytes);
      if (bytes >= LONG_REQUEST_BYTES) watch.look(memoryMaxBytes(settings));
    },
    clock,
    log,
  });
  return {
    port: server.port,
    beginServing: () => server.setServing(true),
    renew: (renewed) => server.renew(renewed),
    replaceToken: (token) => server.replaceToken(token),
    close: () => server.stop(DRAIN_MS_MAX),
  };
}

/** host:port by which other nodes reach this one; empty: not at all. */
export function addressOf({ grpc }: Settings, { port }: GrpcPort): string {
  if (grpc.advertised !== '') return grpc.advertised;
  if (port === 0) return '';
  return authorityOf(grpc.host, port);
}
