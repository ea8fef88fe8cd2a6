import { BrokerError } from '../../../base/errors.js';
import { isBrokerOnly } from '../../../metadata/catalogue/apply-nodes.js';
import { hasStopped, liveNodes, putStopped } from '../../../metadata/cluster-records.js';
import type { MetadataNode } from '../../../metadata/metadata-node.js';
import type { Settings } from '../../../settings/schema.js';
import { withJoinToken } from '../../core/data-directory/join-token.js';
import { askToJoin, type Joined } from './joining.js';
import type { MetadataParts } from './parts.js';

/** A broker that has not reached a leader for this long asks to join again, because the members may all be at other addresses now. */
const ISOLATED_MS = 10_000;
const REJOIN_PAUSE_MS = 1000;
const READ_MS_MAX = 2000;
const GIVE_UP_MS_MAX = 1500;

/** The side of a lease that the broker without state has: it gives the lease up when it stops, and joins again when the lease has ended. */
export class OwnLease {
  /** Called when the node has joined again, and its former id belongs to another broker. This object has no further use then. */
  onNewId: (joined: Joined) => void = () => {};
  readonly #node: MetadataNode;
  readonly #parts: MetadataParts;
  readonly #settings: Settings;
  #admittedAtMs: number;
  #rejoinAtMs = 0;
  #isConfirmed = false;
  #isReading = false;
  #isClosed = false;

  constructor(node: MetadataNode, parts: MetadataParts, settings: Settings) {
    this.#node = node;
    this.#parts = parts;
    this.#settings = settings;
    this.#admittedAtMs = parts.clock.monotonicMs();
    node.onRetired = () => void this.#maybeRejoin();
  }

  /** Whether the node may have been retired without knowing it. Its shards would have to start twice if it served now. */
  get isInDoubt(): boolean {
    return this.#node.hasLease && !this.#isConfirmed;
  }

  /** Call at least once a second. */
  tick(): void {
    const node = this.#node;
    const nowMs = this.#parts.clock.monotonicMs();
    if (node.isAdmitted) this.#admittedAtMs = nowMs;
    else if (node.hasLease && nowMs - this.#admittedAtMs > ISOLATED_MS) void this.#maybeRejoin();
    if (!this.#isReading && (this.isInDoubt || node.introduced.size > 0)) this.#catchUp();
  }

  /** Asks the leader to retire this node now. If that fails, the lease runs out. */
  async giveUp(): Promise<void> {
    const node = this.#node;
    this.close();
    if (!node.hasLease || !node.isAdmitted) return;
    await new Promise((resolve) => node.propose([{ command: putStopped(node.identity.nodeId), requestId: null }], GIVE_UP_MS_MAX, resolve));
  }

  close(): void {
    this.#isClosed = true;
  }

  #catchUp(): void {
    const node = this.#node;
    this.#isReading = true;
    node.requests.read(READ_MS_MAX, ({ kind }) => {
      this.#isReading = false;
      if (kind !== 'fresh') return;
      node.introduced = new Map();
      this.#isConfirmed = !hasStopped(node.reader, node.identity.nodeId);
    });
  }

  async #maybeRejoin(): Promise<void> {
    const { clock } = this.#parts;
    if (this.#isClosed || clock.monotonicMs() < this.#rejoinAtMs) return;
    this.#rejoinAtMs = Number.POSITIVE_INFINITY;
    const joined = await this.#askMembers();
    this.#admittedAtMs = clock.monotonicMs();
    this.#rejoinAtMs = clock.monotonicMs() + REJOIN_PAUSE_MS;
    if (joined === null || this.#isClosed) return;
    if (joined.identity.nodeId === this.#node.identity.nodeId) this.#node.introduced = joined.peers;
    else {
      this.close();
      this.onNewId(joined);
    }
  }

  /** The request changes nothing if the node is still a member, because it has the same UUID. */
  async #askMembers(): Promise<Joined | null> {
    const { reader, self, identity, introduced } = this.#node;
    const { clusterId: onlyClusterId, uuid } = identity;
    const { tls, clock, log } = this.#parts;
    const { token, join } = withJoinToken(this.#settings).metadata;
    const members = liveNodes(reader).filter((node) => !isBrokerOnly(node));
    const addresses = new Set([...join, ...introduced.values(), ...members.map(({ address }) => address)]);
    addresses.delete(self.address);
    for (const address of addresses) {
      if (this.#isClosed) break;
      try {
        return await askToJoin({ address, token, ownToken: token, self, ownClusterId: '', onlyClusterId, uuid, tls, clock });
      } catch (error) {
        if (!(error instanceof BrokerError)) throw error;
        log.warn('metadata.not-joined', 'this broker could not renew its membership, and will try again', { address, why: error.message });
      }
    }
    return null;
  }
}
