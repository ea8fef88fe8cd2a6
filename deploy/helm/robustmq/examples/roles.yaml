# Three nodes store the data, and two others serve the clients.
replicas: 3
roles: [meta, journal]
storage:
  size: 200Gi
pools:
  - name: brokers
    replicas: 2
    roles: [broker]
    storage:
      size: 2Gi
