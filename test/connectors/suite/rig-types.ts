import type { RigType } from './rig.js';
import { CASSANDRA_RIG } from './rigs/cassandra.js';
import { MONGODB_RIG } from './rigs/mongodb.js';
import { MYSQL_RIG } from './rigs/mysql.js';
import { POSTGRESQL_RIG, TIMESCALEDB_RIG } from './rigs/postgresql.js';
import { REDIS_RIG } from './rigs/redis.js';

export const RIG_TYPES: readonly RigType[] = [POSTGRESQL_RIG, TIMESCALEDB_RIG, REDIS_RIG, MYSQL_RIG, MONGODB_RIG, CASSANDRA_RIG];
