/* The codes of remoting. Those of refusals are in ../model/refusal.ts. */

export const REQUEST = {
  send: 10,
  pull: 11,
  queryMessages: 12,
  queryOffset: 14,
  commitOffset: 15,
  putTopic: 17,
  allTopicConfigs: 21,
  brokerConfig: 26,
  brokerStatus: 28,
  offsetAtTime: 29,
  maxOffset: 30,
  minOffset: 31,
  earliestTime: 32,
  viewMessage: 33,
  heartbeat: 34,
  unregister: 35,
  sendBack: 36,
  endTransaction: 37,
  groupMembers: 38,
  checkTransaction: 39,
  groupChanged: 40,
  lockQueues: 41,
  unlockQueues: 42,
  checkSubscription: 46,
  getKeyValue: 101,
  route: 105,
  cluster: 106,
  putGroup: 200,
  allGroupConfigs: 201,
  topicStatus: 202,
  consumerConnections: 203,
  producerConnections: 204,
  allTopics: 206,
  deleteGroup: 207,
  consumerProgress: 208,
  deleteTopic: 215,
  deleteRoute: 216,
  resetOffsets: 222,
  topicsOfCluster: 224,
  groupsOfTopic: 300,
  systemTopicsOfNameServer: 304,
  systemTopicsOfBroker: 305,
  consumerStatus: 307,
  consumeDirectly: 309,
  sendV2: 310,
  sendBatch: 320,
  reply: 324,
  replyV2: 325,
  pushReply: 326,
  topicsOfGroup: 343,
  subscriptionOfGroup: 345,
  topicConfig: 351,
  groupConfig: 352,
  litePull: 361,
  recall: 370,
  queryAssignment: 400,
  setConsumeMode: 401,
  pop: 200_050,
  acknowledge: 200_051,
  changeInvisibleTime: 200_053,
  notification: 200_054,
  acknowledgeBatch: 200_151,
} as const;

export const RESPONSE = {
  success: 0,
  nothingNew: 19,
  allFiltered: 20,
  offsetMoved: 21,
  notFound: 22,
  pollTimedOut: 210,
} as const;

/** The bits of a command's flag. */
export const COMMAND_FLAG = { response: 1, oneWay: 2 } as const;

/** The release of RocketMQ whose behavior the broker follows. */
export const ROCKETMQ_VERSION = { number: 513, name: 'V5_5_0' } as const;

/** By their numbers in the binary serialization. */
export const LANGUAGES: readonly string[] = 'JAVA CPP DOTNET PYTHON DELPHI ERLANG RUBY OTHER HTTP GO PHP OMS RUST NODE_JS'.split(' ');
