import { Refusal } from '../model/refusal.js';
import { runRequest } from '../model/request-tasks.js';
import { REQUEST_OVERHEAD_BYTES } from '../socket.js';
import type { GrpcMethod } from './call.js';
import { type GrpcCall, statusOf } from './call.js';
import { onAckMessage, onChangeInvisibleDuration, onForwardToDeadLetters, onReceiveMessage } from './consuming.js';
import { StatusResponse } from './generated/messaging.js';
import { onEndTransaction, onRecallMessage, onSendMessage } from './producing.js';
import { onQueryAssignment, onQueryRoute } from './routing.js';
import { onClientTermination, onHeartbeat, onTelemetry } from './telemetry.js';

const PATH_PREFIX = '/apache.rocketmq.v2.MessagingService/';
/** The only call whose client sends more than one message. */
export const TELEMETRY_PATH: string = `${PATH_PREFIX}Telemetry`;

/** By path. RocketMQ's own proxy does not serve the pull and offset calls of the API either. */
export const GRPC_METHODS: ReadonlyMap<string, GrpcMethod> = new Map(
  Object.entries({
    QueryRoute: onQueryRoute,
    QueryAssignment: onQueryAssignment,
    Telemetry: onTelemetry,
    Heartbeat: onHeartbeat,
    NotifyClientTermination: onClientTermination,
    SendMessage: onSendMessage,
    EndTransaction: onEndTransaction,
    RecallMessage: onRecallMessage,
    ReceiveMessage: onReceiveMessage,
    AckMessage: onAckMessage,
    ChangeInvisibleDuration: onChangeInvisibleDuration,
    ForwardMessageToDeadLetterQueue: onForwardToDeadLetters,
  }).map(([name, method]) => [PATH_PREFIX + name, method]),
);

/** Serves one message of a call, in its turn among the requests of the socket. */
export function serveMessage(call: GrpcCall, method: GrpcMethod, message: Buffer): void {
  const { socket } = call;
  const bytes = 2 * message.length + REQUEST_OVERHEAD_BYTES;
  const finish = (outcome: unknown): void => {
    if (outcome instanceof Refusal) call.write(StatusResponse, { status: statusOf(outcome) });
    if (method !== onTelemetry || outcome instanceof Refusal) call.end();
  };
  socket.enqueue(() => {
    if (call.cancellation.isCancelled) return;
    if (!socket.reserve(bytes)) finish(new Refusal('busy', 'too many requests are open; try again later'));
    else
      runRequest(call.model.host, method(call, message), (outcome) => {
        socket.unreserve(bytes);
        finish(outcome);
      });
  });
}
