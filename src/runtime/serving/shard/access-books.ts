import { PersonalRules } from '../../../auth/acl/personal-rules.js';
import { RulesBook } from '../../../auth/acl/rules-book.js';
import { BanTable } from '../../../auth/bans/ban-table.js';
import { PermissionBook } from '../../../auth/permissions/permission-book.js';
import { isPersonalRule } from '../../../base/access-actions.js';
import type { ThreadCatalogue } from '../../core/threads/thread-catalogue.js';

/** There are no more bans than this: metadata/catalogue/limits.ts. */
const RECORDS_MAX = 1_000_000;

/** Access rules and bans on a shard: they follow the catalogue. `commit` makes a batch count, in a turn of the shard. */
export class AccessBooks {
  readonly rules: RulesBook;
  /** Called within a turn, after a change of rules, permissions, limits or streams has taken effect. */
  onChanged: () => void = () => {};
  /** Counts the changes of the limits of vhosts and AMQP users. */
  limitChanges = 0;
  readonly bans: BanTable = new BanTable();
  /** Stops following the catalogue. */
  readonly close: () => void;

  constructor(catalogue: ThreadCatalogue) {
    const { reader } = catalogue;
    this.rules = new RulesBook(
      new PermissionBook(reader),
      (tenant, name) => reader.get('user', { tenant, name }),
      new PersonalRules(reader),
    );
    const stopUsers = catalogue.follow('user', (change) => {
      if (change === 'reset') this.rules.touch();
      else this.rules.onUserChanged(change.key.tenant);
    });
    const stopPermissions = catalogue.follow('permission', () => this.rules.touch());
    const stopLimits = (['vhost', 'amqp-user'] as const).map((kind) =>
      catalogue.follow(kind, () => {
        this.limitChanges += 1;
      }),
    );
    const takeRules = (): void => {
      this.rules.clear();
      for (const rule of reader.access.commonRules()) this.rules.put(rule.tenant, rule.name, rule);
    };
    const takeBans = (): void => {
      this.bans.clear();
      for (const ban of reader.list('ban', { limit: RECORDS_MAX })) this.bans.put(ban);
    };
    const stopRules = catalogue.follow('acl-rule', (change) => {
      if (change === 'reset') takeRules();
      else if (change.record === null || isPersonalRule(change.record)) this.rules.delete(change.key.tenant, change.key.name);
      else this.rules.put(change.key.tenant, change.key.name, change.record);
    });
    const stopBans = catalogue.follow('ban', (change) => {
      if (change === 'reset') takeBans();
      else if (change.record === null) this.bans.delete(change.key);
      else this.bans.put(change.record);
    });
    this.close = () => {
      stopRules();
      stopBans();
      stopUsers();
      stopPermissions();
      for (const stop of stopLimits) stop();
    };
    takeRules();
    takeBans();
    this.commit();
  }

  commit(): void {
    this.rules.commit();
    this.bans.commit();
    this.onChanged();
  }
}
