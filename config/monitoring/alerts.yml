# Example Prometheus alert rules for RobustMQ. Adjust the thresholds to your traffic.
# The broker's own alarms (disk, memory, overload, certificates, refused publishes, lanes and nodes of a cluster) are passed on by the
# two RobustMQAlarm rules. Their thresholds are in [alarms] of the broker's settings, and docs/alarms.md says what to do.

groups:
  - name: robustmq
    rules:
      - alert: RobustMQDown
        expr: up{job="robustmq"} == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped"
          description: "Run robust-server status on the node. If the broker runs, check whether the token of Prometheus has expired."

      - alert: RobustMQAlarmCritical
        expr: robustmq_alarms_active{alarm=~"disk-full|publishes-refused|descriptors-short|overload-shedding|lane-no-leader"} > 0
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} refuses clients or messages: {{ $labels.alarm }}"
          description: "robust-ctl alarm list and the dashboard show the cause."

      - alert: RobustMQAlarm
        expr: robustmq_alarms_active{alarm!~"disk-full|publishes-refused|descriptors-short|overload-shedding|lane-no-leader"} > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has the alarm {{ $labels.alarm }}"
          description: "robust-ctl alarm list and the dashboard show the cause."

      - alert: RobustMQShardDown
        expr: robustmq_shard_up == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Shard {{ $labels.shard }} of {{ $labels.instance }} is not running"
          description: "Its partitions cannot be read or written. The log of the broker has the cause."

      - alert: RobustMQNoLeader
        expr: robustmq_raft_has_leader == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has no metadata leader"
          description: "Users, rules and streams cannot be changed. Run robust-ctl cluster members, and start the nodes that are down."

      - alert: RobustMQDiskAlmostFull
        expr: robustmq_disk_used_bytes / robustmq_disk_total_bytes > 0.9
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The disk of {{ $labels.instance }} is {{ $value | humanizePercentage }} full"
          description: "Lower the size limits of the largest streams, or enlarge the disk."

      - alert: RobustMQSlowDisk
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(robustmq_wal_fsync_seconds_bucket[5m]))) > 0.25
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Flushes on {{ $labels.instance }} take {{ $value | humanizeDuration }} (p99)"
          description: "Every acknowledgement waits for a flush. Look for other load on the disk, or use a faster one."

      - alert: RobustMQShardBusy
        expr: avg_over_time(robustmq_shard_busy_ratio[5m]) > 0.9
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Shard {{ $labels.shard }} of {{ $labels.instance }} is {{ $value | humanizePercentage }} busy"
          description: "Find the busiest clients in the dashboard, or add cores."

      # A message without subscribers, an expired one, and one for a session that has ended are normal, and so is a rejected one.
      - alert: RobustMQMessagesDropped
        expr: sum by (instance, reason) (rate(robustmq_messages_dropped_total{reason!~"no-subscriber|expired|session-ended|rejected"}[5m])) > 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} drops {{ $value | humanize }} messages per second: {{ $labels.reason }}"
          description: "docs/dropped-messages.md explains the reason, and robust-ctl explain checks one client."

      - alert: RobustMQConsumerGroupLagging
        expr: sum by (instance, tenant, group, topic) (robustmq_kafka_group_lag) > 10000
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Consumer group {{ $labels.group }} is {{ $value | humanize }} records behind on {{ $labels.topic }}"
          description: "Run robust-ctl group show. The group may have no members, too few, or wait for an open transaction."

      # This covers the consumers of all protocols. It leaves out the instance, because every node of a cluster reports all of them.
      - alert: RobustMQConsumerStuck
        expr: max by (job, tenant, protocol, kind, consumer) (robustmq_consumer_lag_seconds and robustmq_consumer_members > 0) > 900
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "The {{ $labels.protocol }} {{ $labels.kind }} {{ $labels.consumer }} is {{ $value | humanizeDuration }} behind"
          description: "Its clients are connected, but are too slow or do not acknowledge. Run robust-ctl consumer list --sort lagMs."

      - alert: RobustMQQueueBacklog
        expr: max by (job, tenant, queue) (robustmq_amqp_queue_messages_ready and robustmq_amqp_queue_published_total) > 10000
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value | humanize }} messages wait in the queue {{ $labels.queue }} of tenant {{ $labels.tenant }}"
          description: "Run robust-ctl amqp queue show. The queue may need more consumers, or a higher prefetch count."

      # Only queues that are no streams have the series published_total. A stream keeps its messages after they are read.
      - alert: RobustMQQueueWithoutConsumers
        expr: max by (job, tenant, queue) (robustmq_amqp_queue_messages_ready and robustmq_amqp_queue_published_total and robustmq_amqp_queue_consumers == 0) > 0
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: "The queue {{ $labels.queue }} of tenant {{ $labels.tenant }} has messages, but no consumer"
          description: "Start its workers. Exclude queues that are meant to wait, such as those for dead letters, from this rule."

      - alert: RobustMQTransactionOpenTooLong
        expr: robustmq_kafka_oldest_transaction_seconds > 300
        labels:
          severity: warning
        annotations:
          summary: "A transaction of tenant {{ $labels.tenant }} has been open for {{ $value | humanizeDuration }}"
          description: "It blocks consumers that read committed records. robust-ctl transaction list names its producer."

      - alert: RobustMQTenantNearQuota
        expr: robustmq_tenant_usage / robustmq_tenant_quota > 0.9
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Tenant {{ $labels.tenant }} uses {{ $value | humanizePercentage }} of its quota of {{ $labels.resource }}"
          description: "At the quota, its clients are refused. Raise it with robust-ctl tenant set."

  # RobustMQAlarm already warns of connectors that are unavailable or misconfigured, and of dead letters. These rules name the connector.
  # They leave out the instance, because a connector can move to another node.
  - name: robustmq-connectors
    rules:
      - alert: RobustMQConnectorDownTooLong
        expr: max by (job, tenant, kind, connector) (robustmq_connector_state{state=~"starting|unavailable|misconfigured"}) == 1
        for: 30m
        labels:
          severity: critical
        annotations:
          summary: "The {{ $labels.kind }} {{ $labels.connector }} of tenant {{ $labels.tenant }} has not worked for 30 minutes"
          description: "Its backlog grows. robust-ctl {{ $labels.kind }} show has the last error."

      - alert: RobustMQSinkLagging
        expr: max by (job, tenant, connector) (robustmq_connector_lag_seconds and ignoring (state) robustmq_connector_state{state="running"} == 1) > 300
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "The sink {{ $labels.connector }} of tenant {{ $labels.tenant }} is {{ $value | humanizeDuration }} behind"
          description: "Unless it is filling in history, its target is too slow. Check the load of the target, or try larger batches."

      - alert: RobustMQConnectorMissedRecords
        expr: max by (job, tenant, kind, connector) (increase(robustmq_connector_missed_total[15m])) > 0
        labels:
          severity: critical
        annotations:
          summary: "The {{ $labels.kind }} {{ $labels.connector }} of tenant {{ $labels.tenant }} has missed records"
          description: "They were deleted before it read them. robust-ctl {{ $labels.kind }} show names the gap."

  # A broker that is a single node does not export these metrics. With several clusters in one Prometheus, give each its own job.
  - name: robustmq-cluster
    rules:
      - alert: RobustMQUnderReplicatedTooLong
        expr: max by (job) (robustmq_cluster_lanes_under_replicated) > 0
        for: 30m
        labels:
          severity: critical
        annotations:
          summary: "{{ $value }} lanes have had too few copies in sync for 30 minutes"
          description: "The loss of another node may stop the cluster. Run robust-ctl cluster groups, and start or replace the missing node."

      - alert: RobustMQCopyLagging
        expr: max by (job, node) (robustmq_lane_copy_lag_entries) > 10000
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "A copy on node {{ $labels.node }} is {{ $value | humanize }} entries behind its leader"
          description: "Check the disk and the network of that node."

      - alert: RobustMQCopyNotFilling
        expr: robustmq_lane_copy_fill_ratio < 1 and changes(robustmq_lane_copy_fill_ratio[15m]) == 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "The new copy of lane {{ $labels.lane }} on node {{ $labels.node }} makes no progress"
          description: "Check the free disk space and the log of that node, and the setting cluster.copy_rate."

      # A restart of one node changes the leader of each of its lanes twice.
      - alert: RobustMQFrequentElections
        expr: max by (job) (increase(robustmq_cluster_leader_changes_total[30m]) / robustmq_cluster_lanes) > 4
        labels:
          severity: warning
        annotations:
          summary: "Each lane changed its leader {{ $value | humanize }} times in 30 minutes"
          description: "Clients pause at each change. Look for a node that restarts, a slow disk, or packet loss between the nodes."
