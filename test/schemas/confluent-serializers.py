"""Writes and reads one record of each format with Confluent's serializers. Arguments: the Kafka address and the registry's URL."""

import sys
from datetime import datetime, timezone
from decimal import Decimal
from json import dumps

from confluent_kafka import Consumer, Producer
from confluent_kafka.schema_registry import Schema, SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.api.metric_pb2 import Metric
from google.rpc.error_details_pb2 import QuotaFailure

KAFKA, URL = sys.argv[1:]
BIG = 2**63 - 1
AVRO = dumps({"type": "record", "name": "Reading", "namespace": "plant", "fields": [
    {"name": "id", "type": "long"},
    {"name": "price", "type": {"type": "bytes", "logicalType": "decimal", "precision": 30, "scale": 2}},
    {"name": "at", "type": {"type": "long", "logicalType": "timestamp-micros"}},
]})
JSON = dumps({"title": "Reading", "type": "object", "properties": {"id": {"type": "integer"}}, "required": ["id"]})


def registry() -> SchemaRegistryClient:
    """Each serializer gets its own client, so that no cache hides a request."""
    return SchemaRegistryClient({"url": URL})


reading = {"id": BIG, "price": Decimal("-12345678901234567890.12"), "at": datetime(2024, 2, 29, 12, 0, 0, 1, timezone.utc)}
metric = Metric(type="heat", labels={"hall": "a"})
Violation = QuotaFailure.Violation
# Metric is the second message of a file with references, and Violation is nested.
cases = {
    "avro": (reading, AvroSerializer(registry(), AVRO), AvroDeserializer(registry())),
    "json": ({"id": BIG - 1}, JSONSerializer(JSON, registry()), JSONDeserializer(None, schema_registry_client=registry())),
    "metric": (metric, ProtobufSerializer(Metric, registry()), ProtobufDeserializer(Metric, {}, registry())),
    "nested": (Violation(subject="fan"), ProtobufSerializer(Violation, registry()), ProtobufDeserializer(Violation, {}, registry())),
}
producer = Producer({"bootstrap.servers": KAFKA})
for topic, (value, serialize, _) in cases.items():
    producer.produce(topic, serialize(value, SerializationContext(topic, MessageField.VALUE)))

# The same schema is registered as text. The serializer finds it by its descriptor, and the deserializer gets a converted descriptor.
served = registry().get_latest_version("metric-value").schema
assert "map<string, string> labels = 2;" in served.schema_str, served.schema_str
text = served.schema_str.replace("message Metric {", "message Metric { option (note) = 1;")
registry().register_schema("text-value", Schema(text, "PROTOBUF", served.references))
finder = ProtobufSerializer(Metric, registry(), {"auto.register.schemas": False})
cases["text"] = (metric, finder, ProtobufDeserializer(Metric, {}, registry()))
producer.produce("text", finder(metric, SerializationContext("text", MessageField.VALUE)))
assert producer.flush(60) == 0

consumer = Consumer({"bootstrap.servers": KAFKA, "group.id": "readers", "auto.offset.reset": "earliest"})
consumer.subscribe(list(cases))
for message in consumer.consume(len(cases), 60):
    value, _, deserialize = cases.pop(message.topic())
    assert deserialize(message.value(), SerializationContext(message.topic(), MessageField.VALUE)) == value, message.topic()
consumer.close()
assert not cases, f"not received: {list(cases)}"
