import { createHash } from 'node:crypto';
import type { AclRule, Ban } from '../../../admin/questions/mqtt-access.js';
import { ANONYMOUS_PRINCIPAL, type TopicAction } from '../../../base/access-actions.js';
import { parseNetwork } from '../../../base/ip-network.js';
import { parseStoredPassword, whyUnsupported } from '../../../base/stored-password.js';
import { isTopicFilter } from '../../../settings/topic-filters.js';

/** `wider`: a client may be able to do more than on the old broker. `conflict`: the import would have to overwrite or delete something. */
export type Outcome = 'maps' | 'differs' | 'lost' | 'wider' | 'conflict';

/** One line of the report. It never contains a password, a hash or a key. */
export interface Finding {
  readonly outcome: Outcome;
  /** The file and line, or the table, that the finding is about. */
  readonly where: string;
  readonly text: string;
}

export interface PlannedUser {
  readonly name: string;
  /** Exactly one of `passwordHash` and `password` is set. */
  readonly passwordHash: string | null;
  readonly password: string | null;
  readonly isSuperuser: boolean;
}

export type Principal = AclRule['principal'];
export type RuleDraft = Pick<AclRule, 'order' | 'permission' | 'principal' | 'actions' | 'filter'> &
  Partial<Pick<AclRule, 'qos' | 'retain'>>;
/** A table of a settings file. Keys whose value is undefined are not written. */
export type Table = Record<string, unknown>;

export const EVERY_CLIENT: Principal = { kind: 'any', value: '' };
export const BOTH_ACTIONS: readonly TopicAction[] = ['publish', 'subscribe'];
/** Imported rules come after those that `acl add` creates by default, so that a rule added later takes effect. */
export const FIRST_ORDER = 1000;
export const LAST_ORDER = 999_999;
const FILTER_LENGTH_MAX = 65_535;
const UNFIT_NAME = 'the name is empty, reserved, longer than 255 characters or not plain UTF-8 text';

/** Everything that an import wants to exist. It is computed from the old broker's files alone. */
export class ImportPlan {
  readonly product: string;
  readonly tenant: string;
  readonly findings: Finding[] = [];
  readonly users: Map<string, PlannedUser> = new Map();
  readonly rules: Map<string, AclRule> = new Map();
  readonly bans: Map<string, Ban> = new Map();
  /** Null if the import has no settings. */
  settings: Table | null = null;

  constructor(product: string, tenant: string) {
    this.product = product;
    this.tenant = tenant;
  }

  /** The comment by which a later import recognizes the users of this one. */
  get userComment(): string {
    return `imported from ${this.product}`;
  }

  isImportedRule(name: string): boolean {
    return /^(\w+)-[0-9a-f]{16}$/.exec(name)?.[1] === this.product.toLowerCase();
  }

  note(outcome: Outcome, where: string, text: string): void {
    this.findings.push({ outcome, where, text });
  }

  has(outcome: Outcome): boolean {
    return this.findings.some((finding) => finding.outcome === outcome);
  }

  addUser(where: string, user: PlannedUser): void {
    const { name, passwordHash } = user;
    if (!isName(name) || name === ANONYMOUS_PRINCIPAL) this.note('lost', where, `user "${name}": ${UNFIT_NAME}`);
    else if (passwordHash !== null && parseStoredPassword(passwordHash) === null)
      this.note('lost', where, `user "${name}": ${whyUnsupported(passwordHash)}`);
    else {
      this.users.set(name, user);
      this.note('maps', where, `${user.isSuperuser ? 'superuser' : 'user'} "${name}" keeps its password`);
    }
  }

  /** The name of a rule is a digest of its content, so that a repeated import finds the rule again. */
  addRule(where: string, draft: RuleDraft): void {
    const { permission, principal, filter } = draft;
    if (filter === '' || filter.length > FILTER_LENGTH_MAX || !isTopicFilter(filter))
      this.dropRule(where, permission, `"${filter}" is not a valid topic filter`);
    else if (principal.kind !== 'any' && !isValid(principal)) this.dropRule(where, permission, `its ${principal.kind} is not valid here`);
    else if (draft.order > LAST_ORDER) this.dropRule(where, permission, 'there are too many rules');
    else {
      const name = `${this.product.toLowerCase()}-${digestOfRule(draft)}`;
      this.rules.set(name, { qos: [], retain: 'any', ...draft, tenant: this.tenant, name });
      this.note('maps', where, ruleText(draft));
    }
  }

  dropRule(where: string, permission: AclRule['permission'], reason: string): void {
    if (permission === 'allow') this.note('lost', where, `an allowing rule is left out: ${reason}`);
    else this.note('wider', where, `a denying rule is left out: ${reason}`);
  }

  /** A tenant without rules allows everything, so an old broker that denied everything needs at least this rule. */
  denyTheRest(where: string): void {
    this.addRule(where, { order: LAST_ORDER, permission: 'deny', principal: EVERY_CLIENT, actions: BOTH_ACTIONS, filter: '#' });
  }

  addBan(where: string, ban: Omit<Ban, 'tenant'>): void {
    const subject = `ban of ${ban.kind} "${ban.value}"`;
    if (!isValid(ban)) {
      this.note('wider', where, `${subject} is left out: the value is not valid here`);
      return;
    }
    if (!outlasts(this.bans.get(keyOfBan(ban)), ban)) this.bans.set(keyOfBan(ban), { ...ban, tenant: this.tenant });
    this.note('maps', where, ban.untilMs === 0 ? subject : `${subject} until ${new Date(ban.untilMs).toISOString()}`);
  }
}

export function keyOfBan({ kind, value }: Pick<Ban, 'kind' | 'value'>): string {
  return `${kind} ${value}`;
}

export function outlasts(ban: Ban | undefined, { untilMs }: Pick<Ban, 'untilMs'>): boolean {
  return ban !== undefined && (ban.untilMs === 0 || (untilMs !== 0 && ban.untilMs >= untilMs));
}

export function digestOfRule({ order, permission, principal, actions, filter, qos = [], retain = 'any' }: RuleDraft): string {
  const content = JSON.stringify([order, permission, principal.kind, principal.value, actions, filter, qos, retain]);
  return createHash('sha256').update(content).digest('hex').slice(0, 16);
}

export function ruleText({ permission, principal, actions, filter, qos = [], retain = 'any' }: RuleDraft): string {
  const who = principal.kind === 'any' ? 'all clients' : `${principal.kind} "${principal.value}"`;
  const limits = `${qos.length === 0 ? '' : `, QoS ${qos.join(' and ')}`}${retain === 'any' ? '' : `, ${retain} messages`}`;
  return `${permission} ${actions.join(' and ')} on "${filter}" for ${who}${limits}`;
}

function isName(text: string): boolean {
  return text !== '' && text.length <= 255 && !/[\p{Cc}\ufffd]/u.test(text);
}

function isValid({ kind, value }: { readonly kind: string; readonly value: string }): boolean {
  return kind === 'address' ? parseNetwork(value) !== null : isName(value);
}
