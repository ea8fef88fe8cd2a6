export const WITH_ROCKETMQ: readonly string[] = ['name_server', 'broker', 'grpc'].flatMap((name) => [
  `rocketmq.${name}.enabled=true`,
  `rocketmq.${name}.port=0`,
]);
