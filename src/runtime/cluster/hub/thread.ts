import type { MessagePort } from 'node:worker_threads';
import { faultOf } from '../../core/threads/fault.js';
import { PortLogger } from '../../core/threads/port-logger.js';
import { ThreadCells } from '../../core/threads/thread-cells.js';
import { readPeerFiles } from '../../core/tls/read-material.js';
import { HubTimer } from './hub-timer.js';
import { Mesh } from './mesh.js';
import type { HubHandOver, HubOrder, HubReport } from './orders.js';
import { Switchboard } from './switchboard.js';

const ALIVE_MS = 2500;

/** Runs the hub on this thread until main ends it. */
export async function runHub(handOver: HubHandOver, port: MessagePort): Promise<void> {
  const report = (notice: HubReport): void => port.postMessage(notice);
  process.on('uncaughtException', (error) => {
    report({ kind: 'failed', error });
    process.exit(1);
  });
  const { plan, token, listen } = handOver;
  const log = new PortLogger(report, new ThreadCells(handOver.cells));
  const counter = new Int32Array(handOver.sessionCounter);
  const switchboard = new Switchboard(plan.self, () => Atomics.add(counter, 0, 1) + 1, log);
  let mesh: Mesh;
  try {
    mesh = new Mesh({ plan, token, files: handOver.peerFiles ?? readPeerFiles(handOver.tls), switchboard, log });
    report({ kind: 'listening', port: await mesh.listen(listen) });
  } catch (error) {
    report({ kind: 'fatal', fault: faultOf(error, 'RMQ-1003') });
    process.exit(1);
  }
  let aliveAtMs = 0;
  const timer = new HubTimer((tick) => {
    if (tick.nowMs >= aliveAtMs) {
      aliveAtMs = tick.nowMs + ALIVE_MS;
      report({ kind: 'alive' });
    }
    const isOpening = mesh.tick(tick.nowMs);
    return switchboard.tick(tick) || isOpening;
  });
  switchboard.onUnlinked = () => timer.tickSoon();
  timer.tickSoon();
  port.on('message', (order: HubOrder) => {
    timer.tickSoon();
    if (order.kind === 'plan') mesh.takePlan(order.plan);
    else if (order.kind === 'port') switchboard.attach(order.thread, order.port);
    else if (order.kind === 'tls') mesh.renew(order.files);
    else process.exit(0); // This ends the thread only, and closes its sockets and ports.
  });
}

export function isHubHandOver(value: unknown): value is HubHandOver {
  return typeof value === 'object' && value !== null && 'plan' in value && 'listen' in value && 'sessionCounter' in value;
}
