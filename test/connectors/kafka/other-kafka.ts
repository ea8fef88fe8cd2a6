import { execFile } from 'node:child_process';
import { createPrivateKey, pbkdf2Sync, randomBytes } from 'node:crypto';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { ALTER_USER_SCRAM_CREDENTIALS } from '../../../src/protocols/kafka/messages/access.js';
import { METADATA } from '../../../src/protocols/kafka/messages/topics.js';
import { freePort } from '../../harness/free-port.js';
import { metadataOf } from '../../protocols/kafka/requests.js';
import { localhostAuthority, type OtherBroker, startSecondRobustmq } from '../messaging/other-broker.js';
import { ServerProcess, serverFolder } from '../suite/server-process.js';
import { PASSWORD } from '../suite/stored-reading.js';
import { KafkaAdmin, untilNoError } from './kafka-admin.js';

/** Apache Kafka if KAFKA_LIBS names the folder of its jars, and otherwise a second RobustMQ. Neither creates topics by itself. */
export function startOtherKafka(): Promise<OtherBroker> {
  const { KAFKA_LIBS } = process.env;
  if (KAFKA_LIBS) return startApacheKafka(KAFKA_LIBS);
  // Default off: it stands for the remote Kafka, where the tests need topics to be missing.
  return startSecondRobustmq('kafka', 'kafka.auto_create_topics=false', 'kafka.tls.advertised_host=localhost');
}

/** Only the SCRAM-SHA-256 password of `sink` can be changed, because those of PLAIN are in the settings. */
async function startApacheKafka(libs: string): Promise<OtherBroker> {
  const folder = serverFolder();
  const [port, tlsPort, controllerPort] = [await freePort(), await freePort(), await freePort()];
  const authority = localhostAuthority();
  const key = createPrivateKey(authority.read('server.key')).export({ type: 'pkcs8', format: 'pem' });
  const files = { keys: `${key}${authority.read('server.pem')}`, jaas: JAAS, settings: settingsOf(port, tlsPort, controllerPort) };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  const java = [
    '-Xmx512m',
    '-XX:TieredStopAtLevel=1',
    '-XX:+UseSerialGC',
    '-Djava.security.auth.login.config=jaas',
    '-cp',
    join(libs, '*'),
  ];
  const users = ['256', '512'].flatMap((bits) => ['--add-scram', `SCRAM-SHA-${bits}=[name=sink,password=${PASSWORD}]`]);
  const format = ['kafka.tools.StorageTool', 'format', '--cluster-id', 'MkU3OEVBNTcwNTJENDM2Qk', '--config', 'settings', ...users];
  await promisify(execFile)('java', [...java, ...format], { cwd: folder });
  const admin = new KafkaAdmin(port);
  const server = new ServerProcess('java', [...java, 'kafka.Kafka', 'settings'], () => admin.ask(METADATA, 9, metadataOf([])), {
    cwd: folder,
  });
  await server.start();
  return {
    port,
    tlsPort,
    ca: authority.read('ca.pem').toString(),
    async setPasswordValid(isValid) {
      const salt = randomBytes(16);
      const saltedPassword = pbkdf2Sync(isValid ? PASSWORD : 'another', salt, 4096, 32, 'sha256');
      const upsertions = [{ name: 'sink', mechanism: 1, iterations: 4096, salt, saltedPassword }];
      await untilNoError(async () => (await admin.ask(ALTER_USER_SCRAM_CREDENTIALS, 0, { deletions: [], upsertions })).results[0]);
    },
    kill: () => server.kill(),
    restart: () => server.start(),
    async close() {
      await server.kill();
      rmSync(folder, { recursive: true, force: true });
    },
  };
}

const JAAS = `KafkaServer {
  org.apache.kafka.common.security.plain.PlainLoginModule required
    username="admin" password="${PASSWORD}" user_admin="${PASSWORD}" user_sink="${PASSWORD}";
  org.apache.kafka.common.security.scram.ScramLoginModule required;
};`;

function settingsOf(port: number, tlsPort: number, controllerPort: number): string {
  return `
    process.roles=broker,controller
    node.id=1
    log.dirs=data
    controller.quorum.voters=1@127.0.0.1:${controllerPort}
    controller.listener.names=CONTROLLER
    listeners=SASL_PLAINTEXT://127.0.0.1:${port},SASL_SSL://localhost:${tlsPort},CONTROLLER://127.0.0.1:${controllerPort}
    listener.security.protocol.map=CONTROLLER:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL
    inter.broker.listener.name=SASL_PLAINTEXT
    sasl.mechanism.inter.broker.protocol=PLAIN
    sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512
    ssl.keystore.type=PEM
    ssl.keystore.location=keys
    auto.create.topics.enable=false
    offsets.topic.num.partitions=1
    offsets.topic.replication.factor=1
    transaction.state.log.num.partitions=1
    transaction.state.log.replication.factor=1
    transaction.state.log.min.isr=1`;
}
