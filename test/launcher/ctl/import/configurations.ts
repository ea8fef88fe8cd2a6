import { makeCertificates } from '../../../metadata/grpc/certificates.js';
import { type Files, lines, passwordFile } from './folders.js';

/* Mosquitto configurations for the comparison with the real broker. `users.json` has the passwords by user name. */

const USERS = { ann: 'first secret', bob: 'zweites:Paßwort' };
const CLOSED = ['listener 1883', 'password_file passwd', 'acl_file acl'];
const OPEN = [...CLOSED, 'allow_anonymous true'];
const PLANT = ['topic read news/#', 'user ann', 'topic plant/#', 'topic deny plant/safe/+', 'user bob', 'topic write plant/+/level'];

function configuration(settings: readonly string[], acl: readonly string[], users: Readonly<Record<string, string>> = USERS): Files {
  return { 'mosquitto.conf': lines(...settings), acl: lines(...acl), passwd: passwordFile(users), 'users.json': JSON.stringify(users) };
}

function withCertificates(options: readonly string[], acl: readonly string[]): Files {
  const made = makeCertificates();
  if (made === null) throw new Error('openssl is not installed');
  const tls = ['cafile ca.crt', 'certfile server.crt', 'keyfile server.key', 'require_certificate true'];
  return {
    ...configuration([...CLOSED, ...options.flatMap((option) => ['listener 8883', ...tls, option])], acl),
    'ca.crt': made.ca,
    'server.crt': made.server.cert,
    'server.key': made.server.key,
    'client.crt': made.client.cert,
    'client.key': made.client.key,
  };
}

export const CONFIGURATIONS: Readonly<Record<string, () => Files>> = {
  'no listener': () => configuration(['max_queued_messages 500'], []),
  'passwords without an ACL file': () =>
    configuration(['listener 1883', 'password_file passwd'], [], { ...USERS, blank: '', 'old blank': '' }),
  'an ACL file without rules': () => configuration(OPEN, ['# Nothing is allowed.']),
  'rules for anonymous clients': () => configuration(OPEN, ['topic read $SYS/#', 'topic write inbox/+', 'topic deny news/draft', ...PLANT]),
  'denials after allowances': () =>
    configuration(CLOSED, ['user ann', 'topic #', 'user bob', 'topic read +/+', 'topic deny +/key', 'user ann', 'topic deny vault/#']),
  'patterns beside own topics': () =>
    configuration(OPEN, [
      'user ann',
      'topic read home/ann/lock',
      'topic deny home/ann/oven',
      'pattern home/%u/#',
      'pattern deny home/%u/lock',
      'pattern write status/%c',
      'pattern read to-%u-%c/+',
    ]),
  'a denying pattern and anonymous clients': () =>
    configuration(OPEN, ['pattern vote/#', 'pattern deny vote/%u', 'pattern deny vote/%c/x']),
  'unusual user names': () =>
    configuration(
      CLOSED,
      ['pattern open/#', 'pattern deny open/%u/x', 'pattern own/%u', 'user Jörg M', 'topic read a b/ü', 'user a+b', 'topic sum'],
      {
        'site/7': 'one',
        'a+b': 'two',
        'Jörg M': 'three',
        'ann@example.com': 'four',
      },
    ),
  'unusual topics': () =>
    configuration(CLOSED, [
      'user ann',
      'topic read',
      'topic write /lead',
      'topic trail/',
      'topic a//+',
      'topic p/%u',
      'user Bob',
      'topic #',
    ]),
  'user names without passwords': () =>
    configuration(['port 1883', 'allow_anonymous true', 'acl_file acl'], [...PLANT, 'pattern read mail/%u']),
  'included files': () => ({
    ...configuration(['allow_anonymous true', 'include_dir conf.d'], PLANT),
    'conf.d/a.conf': lines(...OPEN, 'include_dir nested'),
    'conf.d/B.conf': lines('allow_anonymous false', 'listener 9001', 'protocol websockets'),
    'conf.d/c.conf.off': lines('allow_anonymous true'),
  }),
  'a password file for each listener': () => ({
    ...configuration(
      ['per_listener_settings true', ...OPEN, 'listener 1884', 'password_file other', 'acl_file acl', 'listener 1885'],
      PLANT,
    ),
    other: passwordFile({ bob: USERS.bob, cat: 'third' }),
    'users.json': JSON.stringify({ ...USERS, cat: 'third' }),
  }),
  'the user name as client identifier': () => configuration([...OPEN, 'use_username_as_clientid true'], ['pattern device/%c/#']),
  'Windows line ends and wide spacing': () => ({
    ...configuration(
      CLOSED.map((line) => `${line.replace(' ', '   ')}\r`),
      PLANT.map((line) => `  ${line.replaceAll(' ', '  ')} \t\r`),
    ),
    passwd: `${passwordFile({ ann: 'outdated' })}no colon\nplain:text\n${passwordFile(USERS).replaceAll(':', ' : ')}`.replaceAll(
      '\n',
      '\r\n',
    ),
  }),
  'client certificates': () =>
    withCertificates(
      ['use_identity_as_username true', 'use_subject_as_username true', 'tls_version tlsv1.3'],
      ['user client', 'topic by-name/#', 'user CN=client', 'topic read by-subject', 'pattern write own/%u'],
    ),
};
