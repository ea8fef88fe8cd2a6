import { assert } from '../../../base/assert.js';
import { DeadlineHeap } from '../../../base/deadline-heap.js';
import type { GroupId } from '../../../journal/ports.js';
import { homeOf } from '../../core/leadership/ports.js';
import type { OutboxKind } from '../../core/outbox/ports.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { REFUSED, type Sleep } from '../homes/ports.js';
import { CLAIM, type Claim, type Grant, type Hold, RELEASE, REPORT, type RevocationCause } from '../homes/requests.js';
import { FallingAsleep } from './falling-asleep.js';
import { HoldReports } from './hold-reports.js';
import { Holding, type Unsaved } from './holding.js';
import { LateDepartures } from './late-departures.js';
import type { ClaimOutcome, Holder, SessionPlaces } from './ports.js';
import { Saves } from './saves.js';

export class SessionHolder implements Holder {
  onFenced: (session: Session, cause?: RevocationCause) => void = () => {};
  readonly saves: Saves;
  readonly offline: FallingAsleep;
  readonly reports: HoldReports;
  readonly deadlines: DeadlineHeap<Session> = new DeadlineHeap();
  readonly #context: ShardContext;
  readonly #holdings = new Map<string, Holding<Session>>();

  readonly #places: SessionPlaces | null;

  constructor(context: ShardContext, places: SessionPlaces | null) {
    this.#context = context;
    this.#places = places;
    this.saves = new Saves(context, (hold) => this.fence(hold));
    this.offline = new FallingAsleep(context, new LateDepartures(this.saves));
    this.reports = new HoldReports(context, this.#holdings);
  }

  claim(claim: Claim, isWanted: () => boolean, done: (outcome: ClaimOutcome) => void): void {
    const { peers, journal } = this.#context;
    const { key } = claim;
    const onGrant = (grant: Grant | typeof REFUSED | null): void => {
      if (grant === null) {
        if (isWanted()) done('unavailable');
      } else if (grant === REFUSED) done(REFUSED);
      else if (!grant.isKept) {
        this.take({ key, epoch: grant.epoch }, grant.state !== null);
        done(grant.state);
      } else if (this.find({ key, epoch: grant.epoch }) !== undefined) done(null);
      else this.claim(claim, isWanted, done); // The session ended here while the grant was on its way.
    };
    this.reports.beforeRequest(this.#holdings.get(key));
    // A client that has given up may have connected elsewhere since, and a repeated claim would take its session away.
    peers.ask(CLAIM, homeOf(journal, key), claim, onGrant, isWanted);
  }

  take(hold: Hold, hasRows: boolean): void {
    const earlier = this.#holdings.get(hold.key);
    if (earlier !== undefined) this.fence(earlier);
    this.#holdings.set(hold.key, new Holding<Session>(hold, homeOf(this.#context.journal, hold.key), hasRows, this.reports.latest));
  }

  bind(session: Session): void {
    const holding = this.#holdings.get(session.key);
    assert(holding !== undefined, 'a session is claimed before it is kept');
    holding.session = session;
    session.becomeHeld(holding);
  }

  notePlace(session: Session): void {
    if (session.holding !== null) this.#places?.note(session.key, this.#context.broker.subscriptionCountOf(session));
  }

  find({ key, epoch }: Hold): Holding<Session> | undefined {
    const holding = this.#holdings.get(key);
    return holding?.epoch === epoch ? holding : undefined;
  }

  release(key: string): void {
    const holding = this.#holdings.get(key);
    if (holding === undefined || holding.session !== null) return;
    this.#holdings.delete(key);
    this.#context.peers.tell(RELEASE, holding.home, { key, epoch: holding.epoch });
  }

  giveUp(session: Session, last: 'leaves' | 'ends', sleep?: Sleep): void {
    const { holding } = session;
    if (holding === null) return;
    this.#forget(holding);
    if (holding.hasRows || holding.unsaved !== null) this.saves.sendNow(holding, session, last, sleep);
    else this.#context.peers.tell(RELEASE, holding.home, { key: holding.key, epoch: holding.epoch });
  }

  abandon(hold: Hold): void {
    const holding = this.find(hold);
    if (holding !== undefined) this.#forget(holding);
  }

  fence(hold: Hold, cause?: RevocationCause): void {
    const session = this.find(hold)?.session ?? null;
    this.abandon(hold);
    if (session !== null) this.onFenced(session, cause);
  }

  send<Message>(session: Session, target: GroupId, kind: OutboxKind<Message>, message: Message): void {
    this.unsavedOf(session)?.messages.push([target, kind.name, message]);
  }

  unsavedOf(session: Session): Unsaved | null {
    if (session.holding === null) return null;
    this.saves.noteChanged(session);
    return session.holding.openUnsaved();
  }

  endReport(groups: readonly GroupId[]): void {
    const { peers, broker } = this.#context;
    for (const home of broker.filters.groupsOnDisk) if (groups.includes(home)) peers.tell(REPORT, home, []);
  }

  #forget(holding: Holding<Session>): void {
    this.#holdings.delete(holding.key);
    if (holding.hasRows) this.#places?.forget(holding.key);
    holding.session?.loseHolding();
  }
}
