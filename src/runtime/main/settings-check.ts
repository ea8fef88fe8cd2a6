import { accessSync, constants, existsSync, statSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { createSecureContext } from 'node:tls';
import { PasswordFile } from '../../auth/sources/password-file.js';
import { BrokerError, describeError, systemCodeOf } from '../../base/errors.js';
import { RecordingLogger, SILENT_LOGGER } from '../../base/logger.js';
import { faultOfTemplate } from '../../broker/topics/streams/key-template.js';
import { httpTlsOf, isTlsKind, listenersOf, managementTlsOf, tableOfListener } from '../../settings/listeners.js';
import { namedFilesIn } from '../../settings/named-files.js';
import { CLUSTER_TOKEN_STEP } from '../../settings/peers.js';
import type { Settings } from '../../settings/schema.js';
import { faultOfStoreUrl } from '../../storage/objects/store-url.js';
import { chooseTlsEngine } from '../../transport/tls/choose-engine.js';
import { hasJoinToken } from '../core/data-directory/join-token.js';
import { doubtsOfCertificates, doubtsOfHandshakes, doubtsOfTrustedAuthorities } from '../core/tls/certificate-doubts.js';
import { readClientFiles, readPeerFiles } from '../core/tls/read-material.js';
import { TlsFiles } from '../core/tls/tls-files.js';
import { webSocketEngineOf } from '../serving/listeners/engines.js';
import { storeOptionsOf } from '../serving/storage/config.js';
import { refusalOfAuthSource } from './check-auth-sources.js';
import { findingsOfEncryption } from './check-encryption.js';
import { faultsOfPorts } from './check-ports.js';
import { faultsOfStreams, warningsOfStreams } from './check-streams.js';
import { chooseTransport } from './transport-choice.js';

/*
  What would keep a broker with these settings from starting, or from letting anybody in, beyond what the settings say themselves: files that they name,
  the directory of its data, ports. Everything is looked at; nothing is created, bound or kept open.
*/

/** This setting may also name a folder. */
const DEFINITIONS = 'amqp.definitions';

/** The setting, and a sentence that names it. Only a fault without a severity fails the check. A note says what was tried. */
export type WorldFault = readonly [path: string, what: string, severity?: 'warning' | 'note'];

/**
 * @param running pid of the broker that has the data directory: its ports are its own. Null: none runs.
 * @param needsJoinToken that broker is in a cluster with other nodes, and the settings have no `metadata.token`.
 */
export async function faultsOfWorld(settings: Settings, running: number | null, needsJoinToken = false): Promise<WorldFault[]> {
  const faults = [...faultsOfFiles(settings), ...faultsOfData(settings.data_path), ...(await faultsOfPorts(settings, running))];
  faults.push(
    ...faultsOfKeyTemplates(settings),
    ...faultsOfStore(settings),
    ...faultsOfSockets(settings, running),
    ...faultsOfTransport(settings),
    ...(await faultsOfWebSocketEngines(settings)),
  );
  if (needsJoinToken && !hasJoinToken(settings.data_path)) faults.push(['metadata.token', `metadata.token: ${CLUSTER_TOKEN_STEP}`]);
  const missing = new Set(faults.map(([path]) => path));
  for (const fault of [...faultsOfTls(settings, missing), ...(await faultsOfPasswordFiles(settings, missing))]) faults.push(fault);
  if (!missing.has(DEFINITIONS)) faults.push(...(await faultsOfDefinitions(settings)));
  faults.push(...(await faultsOfAuthSources(settings, missing)), ...(await faultsOfConnectors(settings)));
  faults.push(
    ...doubtsOfCertificates(settings, Date.now()),
    ...(await doubtsOfHandshakes(settings)),
    ...doubtsOfTrustedAuthorities(settings),
  );
  faults.push(...faultsOfStreams(settings));
  for (const [path, what] of warningsOfStreams(settings)) faults.push([path, what, 'warning']);
  if (!missing.has('data_path')) faults.push(...(await findingsOfEncryption(settings, running !== null)));
  return faults;
}

async function faultsOfConnectors(settings: Settings): Promise<WorldFault[]> {
  const { sinks, sources, rules, secrets } = settings.connectors;
  if (sinks.length + sources.length + rules.length + secrets.length === 0) return [];
  const { refusedConnectors } = await import('./check-connectors.js');
  return (await refusedConnectors(settings)).map(([path, error]) => [path, detailOf(error)]);
}

async function faultsOfAuthSources(settings: Settings, missing: ReadonlySet<string>): Promise<WorldFault[]> {
  const faults: WorldFault[] = [];
  for (const [index, source] of settings.auth.sources.entries()) {
    const at = `auth.sources.${index}`;
    if (source.type === 'password-file' || [...missing].some((path) => path.startsWith(`${at}.`))) continue;
    const error = await refusalOfAuthSource(settings, source);
    if (error !== null) faults.push([at, detailOf(error)]);
  }
  return faults;
}

function faultsOfTransport(settings: Settings): WorldFault[] {
  try {
    if (settings.runtime.transport === 'native') chooseTransport(settings, SILENT_LOGGER);
    return [];
  } catch (error) {
    return [['runtime.transport', `runtime.transport = "native" is not available: ${detailOf(error)}`]];
  }
}

/** Chooses the engine of each listener as a start does. */
async function faultsOfWebSocketEngines(settings: Settings): Promise<WorldFault[]> {
  const demanding = listenersOf(settings).filter(({ engine, compression }) => engine === 'uws' || engine === 'native' || compression);
  if (demanding.length === 0) return [];
  const { runtime } = settings;
  // A missing native transport is a fault of its own.
  const transport = runtime.transport === 'auto' ? chooseTransport(settings, SILENT_LOGGER) : runtime.transport;
  const faults: WorldFault[] = [];
  for (const listener of demanding) {
    try {
      await webSocketEngineOf(listener, transport, chooseTlsEngine(runtime.tls_engine, transport));
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error;
      const [key, value] = listener.engine === 'auto' ? ['compression', 'true'] : ['engine', `"${listener.engine}"`];
      const path = `${tableOfListener(settings.mqtt, listener)}.${key}`;
      const why = error.message.slice(error.message.indexOf('): ') + '): '.length);
      faults.push([path, `${path} = ${value} is not available: ${why}. ${error.cure}`]);
    }
  }
  return faults;
}

/** While no server runs it is only a warning, because a service manager may create the folder at the start. */
function faultsOfSockets({ mqtt, data_path }: Settings, running: number | null): WorldFault[] {
  return mqtt.listeners.flatMap(({ enabled, kind, socket }, index): WorldFault[] => {
    const at = `mqtt.listeners.${index}.socket`;
    const isFine = !enabled || kind !== 'unix' || existsSync(dirname(socket)) || resolve(dirname(socket)) === data_path;
    if (isFine) return [];
    const what = `${at} = "${socket}": its folder does not exist`;
    return [running === null ? [at, what, 'warning'] : [at, what]];
  });
}

async function faultsOfDefinitions({ amqp }: Settings): Promise<WorldFault[]> {
  if (amqp.definitions === '') return [];
  const { StartupDefinitions } = await import('./startup-definitions.js');
  try {
    await StartupDefinitions.read(amqp.definitions, SILENT_LOGGER);
    return [];
  } catch (error) {
    return [[DEFINITIONS, detailOf(error)]];
  }
}

function detailOf(error: unknown): string {
  return /\((.*)\)$/s.exec(error instanceof Error ? error.message : '')?.[1] ?? describeError(error);
}

function faultsOfFiles(settings: Settings): WorldFault[] {
  const files = namedFilesIn(settings);
  const shared = new Set(files.filter(({ at }) => at.startsWith('tls.')).map(({ path }) => path));
  return files.flatMap(({ at, path }): WorldFault[] => {
    if (shared.has(path) && !at.startsWith('tls.')) return []; // A file of [tls] is reported once.
    try {
      accessSync(path, constants.R_OK);
      return statSync(path).isFile() || at === DEFINITIONS ? [] : [[at, `${at} = "${path}": not a regular file`]];
    } catch (error) {
      const code = systemCodeOf(error);
      const what = code === 'ENOENT' ? 'the file does not exist' : code === 'EACCES' ? 'no permission to read the file' : code;
      return [[at, `${at} = "${path}": ${what}`]];
    }
  });
}

function faultsOfKeyTemplates({ streams }: Settings): WorldFault[] {
  return streams.flatMap(({ key }, index): WorldFault[] => {
    const fault = faultOfTemplate(key);
    return fault === null ? [] : [[`streams.${index}.key`, `streams.${index}.key: ${fault}`]];
  });
}

function faultsOfStore({ storage: { remote } }: Settings): WorldFault[] {
  const fault = remote.url === '' ? null : faultOfStoreUrl(remote.url);
  if (fault !== null) return [['storage.remote.url', `storage.remote.url: ${fault}`]];
  try {
    if (remote.url !== '' && existsSync(remote.ca_file)) storeOptionsOf(remote);
    return [];
  } catch (error) {
    return [['storage.remote.ca_file', detailOf(error)]];
  }
}

function faultsOfData(dataPath: string): WorldFault[] {
  let there = dataPath;
  while (!existsSync(there) && dirname(there) !== there) there = dirname(there);
  try {
    accessSync(there, constants.W_OK | constants.X_OK);
    return statSync(there).isDirectory() ? [] : [['data_path', `data_path = "${dataPath}": ${there} is not a directory`]];
  } catch (error) {
    return [['data_path', `data_path = "${dataPath}": no permission to write to ${there} (${systemCodeOf(error)})`]];
  }
}

/** Certificates, keys, lists of revoked ones and pre-shared keys, as a start reads them. */
function faultsOfTls(settings: Settings, missing: ReadonlySet<string>): WorldFault[] {
  const { tls, mqtt, grpc, http, runtime, data_path } = settings;
  const engine = chooseTlsEngine(runtime.tls_engine, runtime.transport === 'node' ? 'node' : 'native').kind;
  const faults: WorldFault[] = [];
  const tryAt = (table: string, read: () => unknown): void => {
    if ([...missing].some((path) => path.startsWith(`${table}.`) && !path.endsWith('.port'))) return; // Said already.
    try {
      read();
    } catch (error) {
      const detail = detailOf(error);
      faults.push([`${table}.cert`, detail.startsWith(table) ? detail : `${table}: ${detail}`]);
    }
  };
  if (tls.cert !== '' && tls.key !== '') {
    const [port] = httpTlsOf({ ...http, enabled: true, tls: { ...tls, enabled: true } });
    tryAt('tls', () => new TlsFiles([{ ...port, ...tls, name: 'tls' }], data_path, SILENT_LOGGER));
    // Every listener would repeat a fault of [tls].
    if (faults.length > 0 || [...missing].some((path) => path.startsWith('tls.'))) return faults;
  }
  for (const listener of listenersOf(settings))
    if (isTlsKind(listener.kind))
      tryAt(tableOfListener(mqtt, listener), () => new TlsFiles([listener], data_path, SILENT_LOGGER, undefined, engine));
  if (http.tls.enabled) tryAt('http.tls', () => new TlsFiles(httpTlsOf(http), data_path, SILENT_LOGGER));
  tryAt('amqp.management.tls', () => new TlsFiles(managementTlsOf(settings), data_path, SILENT_LOGGER));
  tryAt('grpc.tls', () => readPeerFiles(grpc.tls));
  for (const [index, bridge] of mqtt.bridges.entries()) {
    const table = `mqtt.bridges.${index}`;
    tryAt(table, () => createSecureContext(readClientFiles(table, bridge)));
  }
  return faults;
}

async function faultsOfPasswordFiles({ auth }: Settings, missing: ReadonlySet<string>): Promise<WorldFault[]> {
  const faults: WorldFault[] = [];
  for (const [index, source] of auth.sources.entries()) {
    const at = `auth.sources.${index}.path`;
    if (source.type !== 'password-file' || missing.has(at)) continue;
    const log = new RecordingLogger();
    const file = new PasswordFile(source.path, log);
    await file.look();
    await file.close();
    for (const { level, sentence, fields } of log.records)
      if (level === 'warn' || level === 'error')
        faults.push([at, `${at} = "${source.path}"${fields.line === undefined ? '' : `, line ${String(fields.line)}`}: ${sentence}`]);
  }
  return faults;
}
