import { ROLE_GRANT, ROLE_LIST, ROLE_REVOKE, ROLE_SHOW } from '../../../admin/questions/client-roles.js';
import { questionVerb } from '../question-verb.js';
import type { VerbGroup } from '../verb.js';

export const ROLE_VERBS: VerbGroup = {
  topic: 'role',
  summary: 'Roles of users, which access rules can name',
  verbs: [
    questionVerb('role list', ROLE_LIST, {
      examples: ['role list', 'role list --tenant acme', 'role list -o json'],
      columns: [
        ['ROLE', 'name'],
        'tenant',
        ['USERS', ({ users, userCount }) => namesText(users, userCount)],
        ['RULES', ({ rules, ruleCount }) => namesText(rules, ruleCount)],
      ],
    }),
    questionVerb('role grant', ROLE_GRANT, {
      description: 'A role need not be created first. Give it rights with robust-ctl acl add --role',
      examples: ['role grant sensors alice', 'role grant sensors alice --tenant acme', 'role grant billing alice -o json'],
    }),
    questionVerb('role show', ROLE_SHOW, {
      examples: ['role show sensors', 'role show sensors --tenant acme', 'role show sensors -o json'],
    }),
    questionVerb('role revoke', ROLE_REVOKE, {
      confirm: ({ name, user }) => `Revoke role "${name}" from user "${user}"?`,
      examples: ['role revoke sensors alice', 'role revoke billing alice --yes', 'role revoke sensors alice --tenant acme --yes'],
    }),
  ],
};

function namesText(names: readonly string[], count: number): string {
  return count > names.length ? `${names.join(', ')} and ${count - names.length} more` : names.join(', ');
}
