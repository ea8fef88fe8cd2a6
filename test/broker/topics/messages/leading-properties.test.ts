import assert from 'node:assert/strict';
import { test } from 'node:test';
import { generate, type IPublishPacket } from 'mqtt-packet';
import { SeededRandom } from '../../../../src/base/random.js';
import { HEADER } from '../../../../src/broker/topics/messages/header-names.js';
import { LeadingProperties } from '../../../../src/broker/topics/messages/leading-properties.js';
import { forEachUserProperty, RecordHeaders } from '../../../../src/broker/topics/messages/record-headers.js';
import { decodePublishProperties, PublishView } from '../../../../src/wire/frame/frame-view.js';

const PROPERTIES: readonly NonNullable<IPublishPacket['properties']>[] = [
  {},
  { messageExpiryInterval: 60, contentType: 'text/plain', userProperties: { trace: 'a' } },
  { messageExpiryInterval: 60, contentType: 'text/plain', userProperties: { trace: 'b', 'mq:x': 'c'.repeat(300) } },
  { messageExpiryInterval: 61, contentType: 'text/plain' },
  { topicAlias: 3, payloadFormatIndicator: true, responseTopic: 'r', correlationData: Buffer.from([0x26, 0]) },
  { userProperties: { first: '1' }, contentType: 'late' },
  { contentType: 'x'.repeat(200) },
];

function finished(headers: RecordHeaders): string {
  const checksumAt = headers.addWrote();
  if (checksumAt >= 0) headers.bytes.fill(0, checksumAt, checksumAt + 8);
  headers.finish();
  return Buffer.from(headers.bytes.subarray(headers.start, headers.end)).toString('latin1');
}

test('leading properties: the headers equal those of a full decoding, whatever frame came before', () => {
  const random = new SeededRandom(1);
  const [leading, headers, view] = [new LeadingProperties(), new RecordHeaders(), new PublishView()];
  for (let step = 0; step < 2000; step += 1) {
    const choice = random.below(PROPERTIES.length);
    const [qos, retain, nowMs] = [random.below(3) as 0 | 1 | 2, random.below(4) === 0, 1000 + random.below(2)];
    const packet = { cmd: 'publish', topic: 't', payload: 'p', qos, retain, dup: false, messageId: 1 } as const;
    const frame = generate({ ...packet, properties: PROPERTIES[choice] }, { protocolVersion: 5 });
    assert.equal(leading.read(frame, 0, frame.length, nowMs), choice < 5);
    if (choice >= 5) continue;
    headers.begin();
    headers.addKept(leading.headers);
    forEachUserProperty(frame, leading.usersAt, leading.payloadAt, headers.addUser);
    const quick = finished(headers);
    decodePublishProperties(frame, 0, frame.length, 5, view);
    headers.begin();
    if (qos !== 1) headers.addNumber(HEADER.qos, qos);
    if (retain) headers.addText(HEADER.retain, '1');
    headers.addProperties(view, frame, nowMs);
    assert.equal(quick, finished(headers));
    assert.equal(leading.payloadAt, view.payloadOffset);
  }
});
