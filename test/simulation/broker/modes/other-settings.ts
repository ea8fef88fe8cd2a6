/*
  Every setting that modes.ts does not draw. A name also stands for the settings below it, so `auth` covers its whole section. The sections
  that shards read list each setting by itself, so that a new one fails modes.test.ts until it is drawn or has a reason here.
*/

/** Other parts of a plan draw these. */
export const DRAWN_ELSEWHERE: Readonly<Record<string, string>> = {
  'draw-plan.ts': `runtime.shards roles journal.segment_bytes journal.tail_bytes journal.cache_bytes streams[].name streams[].filters
    streams[].priority streams[].storage streams[].key streams[].store_origin`,
  'ledger/draw-ledger.ts and the scenes': `mqtt.queue_messages_max mqtt.queue_overflow mqtt.limit_active_readers mqtt.kept_bytes_max
    mqtt.shared_groups streams[].retention_time streams[].retention_bytes streams[].qos0`,
  'store/draw-tiers.ts': `journal.segment_age storage.remote.object_bytes storage.remote.upload_interval storage.remote.direct_interval
    storage.remote.checkpoint_interval streams[].tier streams[].local_retention_time streams[].local_retention_bytes`,
  'replays/draw-history.ts': 'journal.compression_rate',
  'room/draw-room.ts': 'journal.free_space_min cluster.copy_rate',
  'the plans with --connectors': 'streams[].retention_records streams[].schema_subject streams[].schema_action',
  'the plans with --splits': 'cluster.split_lanes',
};

/** The reasons not to draw the others. */
export const EXCUSED: Readonly<Record<string, string>> = {
  'Only threads that the simulator leaves out read it.': `log security tls encryption metadata grpc auth bootstrap audit http connectors alarms
    data_path runtime.descriptors_reserved cluster.broker_lease cluster.rebuild_after amqp.management amqp.definitions amqp.rabbitmq_metrics
    mqtt.sys_interval storage.remote.url storage.remote.endpoint storage.remote.region storage.remote.addressing storage.remote.proxy
    storage.remote.proxy_file storage.remote.server_side_encryption storage.remote.kms_key_id storage.remote.access_key_id
    storage.remote.access_key_id_file storage.remote.secret_access_key storage.remote.secret_access_key_file storage.remote.user
    storage.remote.instance_credentials storage.remote.token storage.remote.token_file storage.remote.ca_file storage.remote.cache_bytes
    storage.remote.request_timeout`,
  'It concerns sockets, which the simulator replaces.': `runtime.transport runtime.tls_engine cluster.port cluster.advertised mqtt.tcp mqtt.tls
    mqtt.ws mqtt.wss mqtt.listeners mqtt.bridges mqtt.output_high_mark mqtt.output_low_mark mqtt.output_bytes_max kafka.tcp kafka.tls amqp.tcp
    amqp.tls rocketmq.name_server rocketmq.broker rocketmq.grpc`,
  'It only chooses a codec, or leaves batches as they are. test/journal/merging covers each value.': 'streams[].compression',
  'It depends on the real time and memory of a machine.': 'mqtt.overload journal.flush_deadline',
  'It is a name or a text that clients are told.': `node mqtt.response_information mqtt.redirect mqtt.redirect_when mqtt.reveal_denials
    amqp.product amqp.version rocketmq.cluster_name rocketmq.broker_name`,
  'It only refuses a client or a request, before the paths of messages.': `journal.streams_max journal.partitions_max mqtt.connections_max
    mqtt.connect_timeout mqtt.packet_bytes_max mqtt.topic_alias_max mqtt.receive_max mqtt.keep_alive_max mqtt.client_id_bytes_max
    mqtt.subscriptions_max mqtt.topic_levels_max mqtt.exclusive_subscriptions mqtt.replays_max mqtt.delayed_messages_max mqtt.delayed_max
    mqtt.qos_max mqtt.retain_available mqtt.denied_subscriptions mqtt.limits mqtt.flapping kafka.auto_create_topics
    kafka.transaction_timeout_max kafka.request_bytes_max amqp.channel_max amqp.frame_max amqp.handshake_timeout amqp.message_bytes_max
    amqp.guest rocketmq.auto_create_topics rocketmq.message_bytes_max`,
  'It is another measure or default for a limit or number that is drawn.': `mqtt.queue_bytes_max mqtt.kept_tenant_bytes_max mqtt.inflight_max
    mqtt.session_expiry_max kafka.default_partitions rocketmq.default_queues streams[].schema_message`,
  'It is a time, and the path is the same for any value.': `journal.scrub_rate journal.scrub_interval storage.remote.delete_grace
    storage.remote.orphan_grace kafka.offsets_retention kafka.producer_id_expiration kafka.transactional_id_expiration amqp.heartbeat
    rocketmq.delay_levels rocketmq.transaction_timeout rocketmq.transaction_check_interval rocketmq.transaction_checks_max
    mqtt.slow_subscriptions.threshold mqtt.slow_subscriptions.span mqtt.slow_subscriptions.entries_max mqtt.slow_subscriptions.stays`,
  'It asks for a loss, which would excuse what the checkers look for. Tests with real brokers cover it.': `journal.unsafe_ack_before_flush
    journal.interval_flush journal.replicas cluster.accept_data_loss streams[].flush streams[].compact streams[].tombstone_time
    mqtt.retained_messages_max mqtt.retained_bytes_max mqtt.retained_payload_bytes_max mqtt.retained_expiry mqtt.retained_report_excess`,
  'A run has too few topics and bytes to reach its least value. Tests with real brokers cover it.': `mqtt.topics_max
    mqtt.last_values_bytes mqtt.latest_bytes storage.remote.evict_below`,
};
