import { assert } from '../../base/assert.js';
import { groupBy } from '../../base/group-by.js';
import type { GroupId } from '../../journal/ports.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { pagesOf } from '../filters/watch-round.js';
import { CLAIM, type Claim, type Hold, REFUSED, RELEASE, REPORT } from '../homes/requests.js';
import { homeOf } from '../leadership/home-group.js';
import type { OutboxKind } from '../outbox/ports.js';
import { Holding, type Unsaved } from './holding.js';
import { Saves } from './saves.js';

/** The state of an earlier session that another front held; null if there is none, or if it is here already. */
export type ClaimOutcome = Uint8Array | null | typeof REFUSED;

/** The sessions that this front holds for their homes. homes/requests.ts shows the conversation. */
export class SessionHolder {
  /** Set once by the engine: the home has ended the epoch of this session, and nothing of it is saved any more. */
  onFenced: (session: Session) => void = () => {};
  readonly saves: Saves;
  readonly #context: ShardContext;
  readonly #holdings = new Map<string, Holding>();

  constructor(context: ShardContext) {
    this.#context = context;
    this.saves = new Saves(context, (hold) => this.fence(hold));
    context.peers.onNewLeader({ before: (groups) => this.#report(groups), after: (groups) => this.endReport(groups) });
  }

  /**
   * Calls `done` when no other connection has the session any more. Unless the claim is refused, this front holds the session then, and the
   * caller keeps a session under the key or calls `release` before it returns.
   */
  claim(claim: Claim, done: (outcome: ClaimOutcome) => void): void {
    const { peers, journal } = this.#context;
    const { key } = claim;
    peers.ask(CLAIM, homeOf(journal, key), claim, (grant) => {
      assert(grant !== null, 'a claim is repeated until it is answered');
      if (grant === REFUSED) done(REFUSED);
      else if (!grant.isKept) {
        this.take({ key, epoch: grant.epoch }, grant.state !== null);
        done(grant.state);
      } else if (this.find({ key, epoch: grant.epoch }) !== undefined) done(null);
      else this.claim(claim, done); // The session ended here while the grant was on its way.
    });
  }

  /** The home has given this front a session. An earlier epoch of it is over. */
  take(hold: Hold, hasRows: boolean): void {
    const earlier = this.#holdings.get(hold.key);
    if (earlier !== undefined) this.fence(earlier);
    this.#holdings.set(hold.key, new Holding(hold, homeOf(this.#context.journal, hold.key), hasRows));
  }

  /** The protocol has made the session that was claimed or restored. */
  bind(session: Session): void {
    const holding = this.#holdings.get(session.key);
    assert(holding !== undefined, 'a session is claimed before it is kept');
    holding.session = session;
    session.holding = holding;
  }

  find({ key, epoch }: Hold): Holding | undefined {
    const holding = this.#holdings.get(key);
    return holding?.epoch === epoch ? holding : undefined;
  }

  /** Gives a claim back if no session was made for it. */
  release(key: string): void {
    const holding = this.#holdings.get(key);
    if (holding === undefined || holding.session !== null) return;
    this.#holdings.delete(key);
    this.#context.peers.tell(RELEASE, holding.home, { key, epoch: holding.epoch });
  }

  /** Sends the last change of a session that ends, or leaves for another front. */
  giveUp(session: Session, last: 'leaves' | 'ends'): void {
    const { holding } = session;
    if (holding === null) return;
    this.#forget(holding);
    if (holding.hasRows || holding.unsaved !== null) this.saves.sendNow(holding, session, last);
    else this.#context.peers.tell(RELEASE, holding.home, { key: holding.key, epoch: holding.epoch });
  }

  /** Drops a holding without a word to its home. */
  abandon(hold: Hold): void {
    const holding = this.find(hold);
    if (holding !== undefined) this.#forget(holding);
  }

  fence(hold: Hold): void {
    const session = this.find(hold)?.session ?? null;
    this.abandon(hold);
    if (session !== null) this.onFenced(session);
  }

  /** Puts a message into the outbox of the session's home exactly once, in the entry that has the session's next change. */
  send<Message>(session: Session, target: GroupId, kind: OutboxKind<Message>, message: Message): void {
    this.unsavedOf(session)?.messages.push([target, kind.name, message]);
  }

  /** What is added to the result goes to the home with the session's next change. Null if this front no longer holds the session. */
  unsavedOf(session: Session): Unsaved | null {
    if (session.holding === null) return null;
    this.saves.noteChanged(session);
    return session.holding.openUnsaved();
  }

  /** Tells the homes among these groups that this front holds nothing besides what it has reported. */
  endReport(groups: readonly GroupId[]): void {
    const { peers, broker } = this.#context;
    for (const home of broker.filters.groupsOnDisk) if (groups.includes(home)) peers.tell(REPORT, home, []);
  }

  #report(groups: readonly GroupId[]): void {
    for (const [home, holdings] of groupBy(this.#holdings.values(), ({ home }) => home)) {
      if (!groups.includes(home)) continue;
      const holds = holdings.map(({ key, epoch }): Hold => ({ key, epoch }));
      for (const page of pagesOf(holds, ({ key }) => key)) this.#context.peers.tell(REPORT, home, page);
    }
  }

  #forget(holding: Holding): void {
    this.#holdings.delete(holding.key);
    if (holding.session !== null) holding.session.holding = null;
  }
}
