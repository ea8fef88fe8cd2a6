import { CLIENT_DISCONNECT, CLIENT_LIST, CLIENT_SHOW, type ClientRow } from '../../../admin/questions/mqtt-clients.js';
import { trafficText } from '../client-verbs.js';
import { bytesText, facts, numberText, secondText } from '../columns.js';
import { questionVerb } from '../question-verb.js';
import type { VerbGroup } from '../verb.js';

export const CLIENTS: VerbGroup = {
  topic: 'client',
  summary: 'Connected MQTT clients; robust-ctl client has all protocols',
  verbs: [
    questionVerb('mqtt client list', CLIENT_LIST, {
      examples: [
        'mqtt client list --sort messagesInRate --limit 10',
        "mqtt client list --match 'sensor-*' --address '10.0.*'",
        "mqtt client list --user alice --listener 'mqtt.*' -o json",
      ],
      columns: [
        'clientId',
        'user',
        ['ADDRESS', addressText],
        'listener',
        ['MQTT', ({ version }) => versionText(version)],
        ['SINCE', 'connectedAtMs'],
        'shard',
        'subscriptions',
        'queued',
        'inFlight',
        ['>IN/S', 'messagesInRate'],
        ['>OUT/S', 'messagesOutRate'],
        'drops',
      ],
    }),
    questionVerb('mqtt client show', CLIENT_SHOW, {
      examples: ['mqtt client show sensor-17', 'mqtt client show sensor-17 --tenant acme', 'mqtt client show sensor-17 -o json'],
      json: ({ client }) => client,
      text: ({ client }) => pageText(client),
    }),
    questionVerb('mqtt client disconnect', CLIENT_DISCONNECT, {
      confirm: ({ clientId }) => `Disconnect "${clientId}"?`,
      examples: [
        'mqtt client disconnect sensor-17',
        'mqtt client disconnect sensor-17 --tenant acme --yes',
        'mqtt client disconnect sensor-17 --yes -o json',
      ],
    }),
  ],
};

function pageText(client: ClientRow): string {
  const { keepAliveSeconds, expirySeconds } = client;
  return facts([
    ['Client', client.clientId],
    ['Tenant', client.tenant],
    ['User', client.user === '' ? 'none' : client.user],
    ['Address', addressText(client)],
    ['Listener', client.listener],
    ['Protocol', `MQTT ${versionText(client.version)}`],
    ['Connected', secondText(client.connectedAtMs)],
    ['Keep-alive', keepAliveSeconds === 0 ? 'none' : `${keepAliveSeconds} s`],
    [
      'Session',
      expirySeconds === null
        ? 'never expires'
        : expirySeconds === 0
          ? 'ends with the connection'
          : `expires ${expirySeconds} s after disconnect`,
    ],
    ['Subscriptions', numberText(client.subscriptions)],
    ['Queued', numberText(client.queued)],
    ['In flight', numberText(client.inFlight)],
    ['Output', `${bytesText(client.outputBytes)}${client.isCongested ? ', congested' : ''}`],
    ['Received', trafficText(client.messagesIn, client.bytesIn, client.messagesInRate, client.bytesInRate)],
    ['Sent', trafficText(client.messagesOut, client.bytesOut, client.messagesOutRate, client.bytesOutRate)],
    ['Dropped', numberText(client.drops)],
    ['Last activity', secondText(client.lastActivityAtMs)],
    ['Shard', client.node === undefined ? String(client.shard) : `${client.shard}, on node ${client.node}`],
  ]);
}

function addressText({ address, port }: ClientRow): string {
  if (address === '') return '-';
  return address.includes(':') ? `[${address}]:${port}` : `${address}:${port}`;
}

function versionText(version: number): string {
  return version === 5 ? '5.0' : version === 4 ? '3.1.1' : '3.1';
}
