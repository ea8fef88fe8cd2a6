import { plural } from './plural.js';

/* Texts around the pages: navigation, account and sign-in. */

export const SHELL = {
  shell: {
    skip: 'Skip to content',
    menu: 'Menu',
    pages: 'Pages',
    groups: {
      monitor: 'Monitor',
      messaging: 'Messaging',
      streaming: 'Streaming',
      integration: 'Integration',
      access: 'Access',
      server: 'Server',
    },
    away: (time: string) => `The server has not answered since ${time}. This page will reconnect automatically.`,
    notFound: 'Page not found',
    notFoundAbout: 'This page does not exist, or your role does not allow it.',
    failed: 'This page failed to load',
    failedAbout: 'This is a bug in the dashboard. Reload the page, or open another one.',
    theme: 'Theme',
    themes: { system: 'System', light: 'Light', dark: 'Dark' },
    tenantSelector: 'Show tenant',
    allTenants: 'All tenants',
    signOut: 'Sign out',
    signedIn: 'Signed in as',
    roles: { viewer: 'viewer', operator: 'operator', admin: 'admin' },
  },
  health: {
    label: (state: string) => `Broker health: ${state}`,
    healthy: 'Healthy',
    degraded: 'Degraded',
    unknown: 'Unknown',
    alarms: (count: number) => `${count} ${plural(count, 'alarm', 'alarms')}`,
  },
  account: {
    title: (name: string) => `Account: ${name}`,
    password: 'Change password',
    passwordAbout: 'You will be signed out in all other browsers.',
    current: 'Current password',
    again: 'Repeat new password',
    notSame: 'The new passwords do not match.',
  },
  signIn: {
    title: 'Sign in',
    name: 'Name',
    password: 'Password',
    token: 'Access token',
    byPassword: 'Use a name and password',
    byToken: 'Use an access token',
    submit: 'Sign in',
    linkHelp: 'No account yet? Run this command on the server to get a one-time link:',
    byLink: 'Signing in …',
    wait: 'Connecting …',
  },
};
