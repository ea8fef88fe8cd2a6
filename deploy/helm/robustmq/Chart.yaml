apiVersion: v2
name: robustmq
description: A message broker for MQTT, Kafka, AMQP and RocketMQ clients, as one node or as a cluster
type: application
version: 0.12.0-dev
appVersion: 0.12.0-dev
kubeVersion: ">=1.30.0-0"
