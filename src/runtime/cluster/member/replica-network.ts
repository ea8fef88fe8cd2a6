import type { ReplicaNetwork } from '../../../journal/replication/ports.js';
import { encodeMessagePieces } from '../../../raft/codec/message-codec.js';
import type { NodeId } from '../../../raft/messages.js';
import type { ClusterPlan } from '../formation/ports.js';
import type { Channel } from './channel.js';
import type { Directory } from './directory.js';
import { FRAME, packValue } from './frames.js';
import type { NodeHealth } from './node-health.js';
import { seemsPartlyCutOff } from './partial-cuts.js';

export interface NetworkParts {
  readonly channel: Channel;
  readonly directory: Directory;
  readonly health: NodeHealth;
  plan(): ClusterPlan;
  isStopping(): boolean;
}

/** Connects this thread's copy of a lane to the copies on other nodes. */
export function networkOf(lane: number, { channel, directory, health, plan, isStopping }: NetworkParts): ReplicaNetwork {
  const send = (node: NodeId, kind: number, body: () => readonly Uint8Array[], isFill = false): void => {
    const thread = directory.threadOfCopy(node, lane);
    if (thread < 0) return;
    const head = { thread, kind, from: 0, to: lane, incarnation: 0, extra: 0 };
    if (isFill) channel.sendFill(node, head, body());
    else channel.send(node, head, body());
  };
  return {
    send: (node, messages) => send(node, FRAME.raft, () => encodeMessagePieces(messages)),
    tell: (node, note) => send(node, FRAME.note, () => [packValue(note)], note.kind === 'filled' && note.answer.kind === 'part'),
    isReachable: (node) => directory.threadOfCopy(node, lane) >= 0,
    isStopping: (node) => (node === plan().self ? isStopping() : directory.threadsOf(node).some(([, state]) => state.isStopping)),
    isDamaged: (node) => directory.threadsOf(node).some(([, state]) => state.damaged?.includes(lane)),
    knowsAllClocks: () => health.knowsAllClocks,
    faultOf: (node) => health.faultOf(node),
    isPartlyCutOff: (node) => seemsPartlyCutOff(node, plan(), directory),
  };
}
