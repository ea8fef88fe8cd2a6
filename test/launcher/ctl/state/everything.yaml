version: 1
tenants:
  acme:
    comment: Werk Köln
    connections_max: 500
    amqp_tags: [plant]
    default_queue_type: quorum
    schema_mode: readonly
    users:
      "007":
        amqp_tags: [monitoring]
        amqp_channels_max: 8
    permissions:
      - anonymous: true
        granted: false
      - user: ann
        user_tenant: default
        read: ^jobs
        topics:
          amq.topic:
            read: .*
            write: ^$
    schemas:
      point:
        versions:
          1:
            type: protobuf
            schema: |
              syntax = "proto3";
              message Point { int32 x = 1; }
    streams:
      mqtt:
        retention_time: 2d
    queues:
      jobs: {}
      old:
        type: classic
  default:
    users:
      ann:
        password:
          env: RMQ_PASSWORD_ANN
        secret_key: true
        roles: [device, reader]
    access_rules:
      devices:
        permission: allow
        role: device
        filter: sensors/#
      no-commands:
        order: 10
        permission: deny
        actions: [publish]
        filter: cmd/#
    schemas:
      reading:
        compatibility: full
        versions:
          1:
            type: avro
            schema: '"int"'
          3:
            type: avro
            references:
              - name: Unit
                subject: unit
                version: 1
            schema: '{"type":"record","name":"R","fields":[{"name":"u","type":"Unit"}]}'
      unit:
        mode: readonly
        versions:
          1:
            type: avro
            schema: '{"type":"enum","name":"Unit","symbols":["C"]}'
    streams:
      cache:
        storage: memory
      history:
        partitions: 1
      readings:
        filters: [sensors/#]
        partitions: 4
        retention_time: 30d
        schema_subject: reading
        topic_configs:
          max.message.bytes: "2048"
    exchanges:
      events:
        type: topic
      fleeting:
        auto_delete: true
    queues:
      history:
        type: stream
      orders:
        arguments:
          x-max-length: 100
    bindings:
      - source: events
        queue: orders
        routing_key: order.*
      - source: fleeting
        exchange: events
        arguments:
          region: "no"
    policies:
      short:
        pattern: ^orders
        definition:
          message-ttl: 60000
    operator_policies:
      cap:
        pattern: .*
        apply_to: queues
        definition:
          max-length: 5000
    secrets:
      gateway:
        value:
          env: RMQ_SECRET_GATEWAY
    sql_rules:
      hot:
        sql: |-
          SELECT payload.temp AS temp
          FROM "sensors/#"
    sinks:
      alerts:
        url: topic:alerts/hot
        rule: hot
        from: earliest
      hook:
        options:
          format: single
        secrets:
          password:
            env: RMQ_SINK_HOOK__PASSWORD
          url:
            env: RMQ_SINK_HOOK__URL
        paused: true
        streams: [readings]
        from: "2020-01-01T00:00:00.000Z"
        until: "2021-01-01T00:00:00.000Z"
    sources:
      pushed:
        url: "http:"
        options:
          to_topic: sensors/pushed
        secrets:
          token:
            secret: gateway
