import { ORIGIN_HEADER } from './ports.js';

/*
  What a PUBLISH has beside topic and payload, as headers of its record; the names are the same for every protocol.

    mqtt:qos        '0' or '2'; 1 is not said             mq:expires-at         milliseconds since the epoch, decimal
    mqtt:retain     '1'; 0 is not said                    mqtt:payload-format   '0' or '1'
    mqtt:topic      where the key is not the topic        content-type, mqtt:reply-to, mqtt:corr
    mqtt:not-for    number of the session that published it and does not get it, by No Local, decimal
    mqtt:own        likewise, of one that gets it all the same, by its other subscriptions
    mqtt:wrote      the delivery headers that the broker wrote, and the message that they belong to (delivery-headers.ts)
    mq:order        when it came, in microseconds from the record's timestamp on, decimal. Always the first; there where a session may wait for it,
                    and on retained messages
    mq:source       in `mqtt.retained`: one more than the log group whose outbox brought the change, decimal (retained/write-order.ts)
    mq:deliver-at   of a delayed message: when it is due, milliseconds since the epoch; mq:publisher and
                    mq:tenant: the client that sent it, and its tenant (not said: default)
    mq:tenant-no    of a delayed or retained message: the number of its tenant, decimal (format 22)
    mq:origin       who published the message (origin.ts)
    mq:event        marks a client event, and mq:diverted a message that a schema has diverted. Both are empty, and the first header
    any other name  a user property, in order. One whose name is taken or reserved is written behind `mq:user:`
*/
export const HEADER = {
  qos: 'mqtt:qos',
  retain: 'mqtt:retain',
  topic: 'mqtt:topic',
  notFor: 'mqtt:not-for',
  own: 'mqtt:own',
  wrote: 'mqtt:wrote',
  order: 'mq:order',
  source: 'mq:source',
  payloadFormat: 'mqtt:payload-format',
  expiresAt: 'mq:expires-at',
  contentType: 'content-type',
  responseTopic: 'mqtt:reply-to',
  correlationData: 'mqtt:corr',
  deliverAt: 'mq:deliver-at',
  publisher: 'mq:publisher',
  tenant: 'mq:tenant',
  tenantNumber: 'mq:tenant-no',
  origin: ORIGIN_HEADER,
  event: 'mq:event',
  diverted: 'mq:diverted',
} as const;
