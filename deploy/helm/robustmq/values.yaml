# The spec of a RobustCluster has the same fields and defaults, except for the three at the end.

image:
  repository: robustmq
  tag: "" # Empty: the version of the chart.
  pullPolicy: IfNotPresent
  pullSecrets: [] # Names of Secrets.

# One node, or three and more. Two nodes do not survive the loss of one.
replicas: 1
# These nodes must have the role meta. Roles cannot be changed later.
roles: [meta, broker, journal]
# Empty: the pod's label topology.kubernetes.io/zone, if it has one.
zone: ""
storage:
  size: 10Gi
  className: "" # Empty: the default class.
resources:
  requests: { cpu: "1", memory: 2Gi }
  limits: { memory: 2Gi }
# Threads that serve clients. 0 derives them from the CPU limit, or from the machine if there is no limit.
shards: 2
nodeSelector: {}
tolerations: []
affinity: {} # Empty: the pods prefer different machines.
topologySpreadConstraints: []

# Further groups of nodes, each a StatefulSet. A pool needs a name, replicas and roles, and can replace any field from zone to here.
pools: []

# The text of server.toml. Addresses, ports, certificates and tokens are set by the chart and take precedence.
settings: ""
env: []
# Names of Secrets, each mounted at /secrets/extra/NAME, for settings that name a file.
secretMounts: []

auth:
  # A Secret with the keys cluster-token, api-token, client-password and dashboard-password. Empty: NAME-auth is generated.
  # Without the optional key encryption-key, the broker generates its own; see docs/encryption.md.
  existingSecret: ""
  # Admits clients without credentials on all listeners. If `settings` has a key `anonymous`, those keys decide where.
  allowAnonymous: false

tls:
  # A Secret with tls.crt and tls.key. It opens the TLS ports of all protocols.
  clientSecret: ""
  # Closes the ports without TLS.
  required: false
  # A Secret with tls.crt, tls.key and ca.crt, for traffic between nodes and for the HTTP port. Empty: NAME-node-tls is generated.
  nodeSecret: ""

protocols: { mqtt: true, kafka: true, amqp: true, rocketmq: true }
# Opens RabbitMQ's management API inside Kubernetes, as the Service NAME-management. It uses HTTPS if tls.required is set.
amqpManagement: false

# The Service NAME leads to all ready brokers.
service:
  type: ClusterIP
  # Local keeps the addresses of clients, which bans and login delays need. It does not apply to the type ClusterIP.
  externalTrafficPolicy: Cluster
  annotations: {}

# The host that a pod tells Kafka and RocketMQ clients, such as "{pod}.mq.example.com". Empty: its name inside Kubernetes.
advertisedHost: ""
# A Service for each broker pod, named like the pod. {pod} in an annotation is replaced too.
podServices:
  enabled: false
  type: LoadBalancer
  externalTrafficPolicy: Cluster
  annotations: {}

disruptionBudget:
  enabled: true
# The longest time that a pod waits, before it stops, for the other copies of its lanes to be in sync.
stopWaitSeconds: 120

serviceMonitor:
  enabled: false
  interval: 30s
  labels: {}
  # A Secret with an API token under the key token. Empty: /metrics is open to everybody who reaches the pods.
  tokenSecret: ""

podLabels: {}
podAnnotations: {}
priorityClassName: ""
serviceAccountName: ""
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }

cluster:
  domain: cluster.local
  # The first pods form the cluster, and all others join it.
  founders: 3
  # Whether empty founders that find no cluster start one: always, never, or auto (until the cluster has been seen running).
  bootstrap: auto

# Only for Helm. With OnDelete you restart the pods yourself.
updateStrategy: RollingUpdate
# Only for Helm. Confirms that the nodes which an upgrade takes away have left the cluster.
nodesHaveLeft: false
# Only for Helm. Brokers without volumes, as the Deployment NAME-stateless. Enabling them restarts the other pods once.
# Like a pool, they can replace zone, resources, shards, nodeSelector, tolerations, affinity and topologySpreadConstraints.
statelessBrokers:
  enabled: false
  replicas: 2 # Without autoscaling.
  autoscaling:
    enabled: false
    minReplicas: 2
    maxReplicas: 10
    # The mean CPU use to aim for, in percent of resources.requests.cpu.
    cpuPercent: 70
    # The clients of a removed pod reconnect together, so only one pod goes each minute.
    behavior:
      scaleDown:
        policies: [{ type: Pods, value: 1, periodSeconds: 60 }]
