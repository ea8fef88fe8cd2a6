import { deleteConsumerGroup, setGroupOffsets } from '../change-consumer-group.js';
import { countConsumerGroups, listConsumerGroups } from '../list-consumer-groups.js';
import { listGroupMembers, listGroupPartitions } from '../show-consumer-group.js';
import { listConsumers } from './list-consumers.js';
import { produceBatch } from './produce-record.js';
import { countTenantUsage } from './tenant-usage.js';

/** The part of operator/questions.ts that is about streams, their consumers and their tenants. */
export class ConsumerQuestions {
  readonly consumers: typeof listConsumers = listConsumers;
  readonly produce: typeof produceBatch = produceBatch;
  readonly 'tenant-usage': typeof countTenantUsage = countTenantUsage;
  readonly 'consumer-groups': typeof listConsumerGroups = listConsumerGroups;
  readonly 'count-groups': typeof countConsumerGroups = countConsumerGroups;
  readonly 'group-members': typeof listGroupMembers = listGroupMembers;
  readonly 'group-partitions': typeof listGroupPartitions = listGroupPartitions;
  readonly 'set-group-offsets': typeof setGroupOffsets = setGroupOffsets;
  readonly 'delete-consumer-group': typeof deleteConsumerGroup = deleteConsumerGroup;
}
