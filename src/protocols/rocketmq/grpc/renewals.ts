import type { Task } from '../../../base/task.js';
import type { LeaseReceipt } from '../../../broker/queues/leases/ports.js';
import type { PartitionAddress } from '../../../broker/streams/partitions/ports.js';
import { runRequest } from '../model/request-tasks.js';
import type { Session } from '../model/session.js';
import type { RocketMqSocket } from '../socket.js';

export const RENEWED_LEASE_MS = 60_000;
/** A lease is renewed when it has less than this left. */
const RENEW_AHEAD_MS = 25_000;
const CHECK_MS = 5000;
/** A consumer that holds a message for longer than this is stuck, and another one gets the message. RocketMQ has the same limit. */
const HOLD_MS_MAX = 3 * 3_600_000;
const LEASE_BYTES = 512;

interface Renewal {
  readonly session: Session;
  readonly clientId: string;
  readonly group: string;
  readonly address: PartitionAddress;
  readonly sinceMs: number;
  /** It has the lease's current end, so a renewal cannot override a change that the consumer has made through another connection. */
  receipt: LeaseReceipt;
}

/** The leases of one socket's push consumers, which the broker renews while their client lives. */
export class Renewals {
  readonly #socket: RocketMqSocket;
  readonly #leases = new Map<string, Renewal>();
  #isCheckArranged = false;

  constructor(socket: RocketMqSocket) {
    this.#socket = socket;
  }

  /** Without memory for it, the lease simply ends at its time. */
  add(session: Session, clientId: string, group: string, address: PartitionAddress, receipt: LeaseReceipt): void {
    const key = keyOf(group, address, receipt);
    if (!this.#leases.has(key) && !this.#socket.reserve(LEASE_BYTES)) return;
    this.#leases.set(key, { session, clientId, group, address, receipt, sinceMs: receipt.untilMs });
    this.#arrangeCheck();
  }

  remove(group: string, address: PartitionAddress, receipt: LeaseReceipt): void {
    if (this.#leases.delete(keyOf(group, address, receipt))) this.#socket.unreserve(LEASE_BYTES);
  }

  /** Lets the leases of a client that has gone end soon. @param clientId null for all clients. */
  endWithin(delayMs: number, clientId: string | null): void {
    const ending = [...this.#leases.values()].filter((lease) => lease.clientId === (clientId ?? lease.clientId));
    for (const { group, address, receipt } of ending) this.remove(group, address, receipt);
    runRequest(this.#socket.model.host, this.#renew(ending, delayMs));
  }

  #arrangeCheck(): void {
    if (this.#isCheckArranged || this.#leases.size === 0) return;
    this.#isCheckArranged = true;
    const { model } = this.#socket;
    model.setTimer(CHECK_MS, () => {
      const nowMs = model.host.clock.nowMs();
      const due: Renewal[] = [];
      for (const lease of this.#leases.values()) {
        const { session, clientId, group, address, receipt, sinceMs } = lease;
        if (receipt.untilMs > nowMs + RENEW_AHEAD_MS) continue;
        if (session.clients.has(clientId) && nowMs < sinceMs + HOLD_MS_MAX) due.push(lease);
        else this.remove(group, address, receipt);
      }
      runRequest(this.#socket.model.host, this.#renew(due, RENEWED_LEASE_MS));
      this.#isCheckArranged = false;
      this.#arrangeCheck();
    });
  }

  *#renew(leases: readonly Renewal[], leaseMs: number): Task<void> {
    const { parts, host } = this.#socket.model;
    for (const lease of leases) {
      yield;
      const { group, address, receipt } = lease;
      const untilMs = host.clock.nowMs() + leaseMs;
      lease.receipt = { ...receipt, untilMs };
      parts.leases.change(group, address, [receipt], { kind: 'renew', untilMs }, ([wasLeased]) => {
        if (!wasLeased && this.#leases.get(keyOf(group, address, receipt)) === lease) this.remove(group, address, receipt);
      });
    }
  }
}

function keyOf(group: string, { topicId, partition }: PartitionAddress, { offset, attempt }: LeaseReceipt): string {
  return `${topicId} ${partition} ${offset} ${attempt} ${group}`;
}
