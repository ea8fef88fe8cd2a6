import { Option } from 'commander';
import { splitRoles } from '../../../base/client-roles.js';

export interface RolesFlag {
  readonly role?: readonly string[];
}

export function rolesOption(help: string): Option {
  const collect = (text: string, earlier: readonly string[] = []): readonly string[] => [...earlier, ...splitRoles(text)];
  return new Option('--role <names>', `${help}; repeat it, or separate names by commas`).argParser(collect);
}
