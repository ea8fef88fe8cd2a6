# Generated from src/definitions.ts by `npm run crds`.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: robustclusters.robustmq.io
spec:
  group: robustmq.io
  scope: Namespaced
  names:
    kind: RobustCluster
    plural: robustclusters
    categories:
      - robustmq
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
        scale:
          specReplicasPath: .spec.replicas
          statusReplicasPath: .status.replicas
      additionalPrinterColumns:
        - name: Ready
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].status
        - name: State
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].reason
        - name: Nodes
          type: string
          jsonPath: .status.readyNodes
        - name: Version
          type: string
          jsonPath: .status.version
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
      schema:
        openAPIV3Schema:
          type: object
          required:
            - spec
          properties:
            metadata:
              type: object
              properties:
                name:
                  type: string
                  maxLength: 40
                  pattern: ^[a-z][-a-z0-9]*$
            spec:
              description: The values of the Helm chart, which its values.yaml explains.
              type: object
              required:
                - image
              properties:
                paused:
                  type: boolean
                  description: The operator changes nothing, and still reports the state.
                image:
                  type: object
                  required:
                    - tag
                  properties:
                    repository:
                      type: string
                      maxLength: 253
                      pattern: ^\S+$
                    tag:
                      type: string
                      maxLength: 253
                      pattern: ^\S*$
                      minLength: 1
                    pullPolicy:
                      type: string
                      enum:
                        - Always
                        - IfNotPresent
                        - Never
                    pullSecrets:
                      type: array
                      items:
                        type: string
                        maxLength: 253
                        pattern: ^[a-z0-9.-]*$
                replicas:
                  type: integer
                  minimum: 1
                  maximum: 50
                  default: 1
                roles:
                  type: array
                  minItems: 1
                  maxItems: 3
                  items:
                    type: string
                    enum:
                      - meta
                      - broker
                      - journal
                    maxLength: 7
                  default:
                    - meta
                    - broker
                    - journal
                  x-kubernetes-validations:
                    - rule: self == oldSelf
                      message: cannot be changed
                zone:
                  type: string
                  maxLength: 63
                  pattern: ^[A-Za-z0-9._-]*$
                storage:
                  type: object
                  properties:
                    size:
                      type: string
                      maxLength: 12
                      pattern: ^[1-9][0-9]*[MGT]i?$
                    className:
                      type: string
                      maxLength: 253
                      pattern: ^[a-z0-9.-]*$
                resources:
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                shards:
                  type: integer
                  minimum: 0
                  maximum: 256
                nodeSelector:
                  type: object
                  additionalProperties:
                    type: string
                tolerations:
                  type: array
                  items:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                affinity:
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                topologySpreadConstraints:
                  type: array
                  items:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                pools:
                  type: array
                  maxItems: 8
                  items:
                    type: object
                    required:
                      - name
                      - replicas
                      - roles
                    properties:
                      name:
                        type: string
                        maxLength: 11
                        pattern: ^[a-z][a-z0-9]*$
                      replicas:
                        type: integer
                        minimum: 0
                        maximum: 50
                      roles:
                        type: array
                        minItems: 1
                        maxItems: 3
                        items:
                          type: string
                          enum:
                            - meta
                            - broker
                            - journal
                          maxLength: 7
                      zone:
                        type: string
                        maxLength: 63
                        pattern: ^[A-Za-z0-9._-]*$
                      storage:
                        type: object
                        properties:
                          size:
                            type: string
                            maxLength: 12
                            pattern: ^[1-9][0-9]*[MGT]i?$
                          className:
                            type: string
                            maxLength: 253
                            pattern: ^[a-z0-9.-]*$
                      resources:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      shards:
                        type: integer
                        minimum: 0
                        maximum: 256
                      nodeSelector:
                        type: object
                        additionalProperties:
                          type: string
                      tolerations:
                        type: array
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                      affinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      topologySpreadConstraints:
                        type: array
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - name
                settings:
                  type: string
                  maxLength: 100000
                env:
                  type: array
                  items:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                secretMounts:
                  type: array
                  items:
                    type: string
                    maxLength: 253
                    pattern: ^[a-z0-9.-]*$
                auth:
                  type: object
                  properties:
                    existingSecret:
                      type: string
                      maxLength: 253
                      pattern: ^[a-z0-9.-]*$
                    allowAnonymous:
                      type: boolean
                tls:
                  type: object
                  properties:
                    clientSecret:
                      type: string
                      maxLength: 253
                      pattern: ^[a-z0-9.-]*$
                    required:
                      type: boolean
                    nodeSecret:
                      type: string
                      maxLength: 253
                      pattern: ^[a-z0-9.-]*$
                protocols:
                  type: object
                  properties:
                    mqtt:
                      type: boolean
                    kafka:
                      type: boolean
                    amqp:
                      type: boolean
                    rocketmq:
                      type: boolean
                amqpManagement:
                  type: boolean
                service:
                  type: object
                  properties:
                    type:
                      type: string
                      enum:
                        - ClusterIP
                        - NodePort
                        - LoadBalancer
                    externalTrafficPolicy:
                      type: string
                      enum:
                        - Cluster
                        - Local
                    annotations:
                      type: object
                      additionalProperties:
                        type: string
                advertisedHost:
                  type: string
                  maxLength: 253
                  pattern: ^([A-Za-z0-9.-]|\{pod\})*$
                podServices:
                  type: object
                  properties:
                    enabled:
                      type: boolean
                    type:
                      type: string
                      enum:
                        - ClusterIP
                        - LoadBalancer
                    externalTrafficPolicy:
                      type: string
                      enum:
                        - Cluster
                        - Local
                    annotations:
                      type: object
                      additionalProperties:
                        type: string
                disruptionBudget:
                  type: object
                  properties:
                    enabled:
                      type: boolean
                stopWaitSeconds:
                  type: integer
                  minimum: 0
                  maximum: 3600
                serviceMonitor:
                  type: object
                  properties:
                    enabled:
                      type: boolean
                    interval:
                      type: string
                      maxLength: 10
                      pattern: ^[0-9]+[smh]$
                    labels:
                      type: object
                      additionalProperties:
                        type: string
                    tokenSecret:
                      type: string
                      maxLength: 253
                      pattern: ^[a-z0-9.-]*$
                podLabels:
                  type: object
                  additionalProperties:
                    type: string
                podAnnotations:
                  type: object
                  additionalProperties:
                    type: string
                priorityClassName:
                  type: string
                  maxLength: 253
                  pattern: ^[a-z0-9.-]*$
                serviceAccountName:
                  type: string
                  maxLength: 253
                  pattern: ^[a-z0-9.-]*$
                podSecurityContext:
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                cluster:
                  type: object
                  properties:
                    domain:
                      type: string
                      maxLength: 253
                      pattern: ^[a-z0-9][a-z0-9.-]*$
                    founders:
                      type: integer
                      minimum: 1
                      maximum: 7
                    bootstrap:
                      type: string
                      enum:
                        - auto
                        - always
                        - never
              x-kubernetes-validations:
                - rule: "'meta' in self.roles"
                  message: roles must include meta
            status:
              type: object
              properties:
                observedGeneration:
                  type: integer
                conditions:
                  type: array
                  items:
                    type: object
                    required:
                      - type
                      - status
                    properties:
                      type:
                        type: string
                      status:
                        type: string
                      reason:
                        type: string
                      message:
                        type: string
                      lastTransitionTime:
                        type: string
                      observedGeneration:
                        type: integer
                clusterId:
                  type: string
                replicas:
                  type: integer
                readyNodes:
                  type: integer
                leader:
                  type: string
                version:
                  type: string
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: streams.robustmq.io
spec:
  group: robustmq.io
  scope: Namespaced
  names:
    kind: Stream
    plural: streams
    categories:
      - robustmq
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - name: Ready
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].status
        - name: State
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].reason
        - name: Cluster
          type: string
          jsonPath: .spec.cluster
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
      schema:
        openAPIV3Schema:
          type: object
          required:
            - spec
          properties:
            metadata:
              type: object
              properties:
                name:
                  type: string
                  maxLength: 200
            spec:
              type: object
              required:
                - cluster
              properties:
                cluster:
                  type: string
                  maxLength: 253
                  pattern: ^[a-z0-9][a-z0-9.-]*$
                  description: A RobustCluster in this namespace.
                  x-kubernetes-validations:
                    - rule: self == oldSelf
                      message: cannot be changed
                tenant:
                  type: string
                  description: An existing tenant.
                  minLength: 1
                  maxLength: 255
                  default: default
                  x-kubernetes-validations:
                    - rule: self == oldSelf
                      message: cannot be changed
                name:
                  type: string
                  description: The name in the broker, if it differs from that of the resource.
                  maxLength: 249
                  default: ""
                  x-kubernetes-validations:
                    - rule: self == oldSelf
                      message: cannot be changed
                deletionPolicy:
                  type: string
                  enum:
                    - Retain
                    - Delete
                  default: Retain
                partitions:
                  type: integer
                  minimum: 1
                  maximum: 100000
                  x-kubernetes-validations:
                    - rule: self >= oldSelf
                      message: cannot shrink
                storage:
                  type: string
                  enum:
                    - lmdb
                    - memory
                  default: lmdb
                  x-kubernetes-validations:
                    - rule: self == oldSelf
                      message: cannot be changed
                filters:
                  type: array
                  items:
                    type: string
                  description: MQTT topic filters whose messages go to this stream.
                key:
                  type: string
                  description: The record key, made of text, {topic} and {level:N}.
                flush:
                  type: string
                  enum:
                    - commit
                    - interval
                    - none
                retentionTime:
                  type: string
                  description: The age at which records are deleted, such as 7d.
                retentionBytes:
                  type: string
                  description: The size of a partition above which its oldest records are deleted, such as 1GiB.
                retentionRecords:
                  type: integer
                  minimum: 0
                compact:
                  type: boolean
                  description: Keep only the last record of each key.
                tombstoneTime:
                  type: string
                  description: How long a compacted stream keeps a record without a value.
                qos0:
                  type: boolean
                  description: Store QoS 0 publishes too.
                tier:
                  type: string
                  enum:
                    - "off"
                    - behind
                    - direct
                localRetentionTime:
                  type: string
                  description: The age at which uploaded records leave the local disk.
                localRetentionBytes:
                  type: string
                  description: The local size of a partition above which uploaded records leave the local disk.
            status:
              type: object
              properties:
                observedGeneration:
                  type: integer
                conditions:
                  type: array
                  items:
                    type: object
                    required:
                      - type
                      - status
                    properties:
                      type:
                        type: string
                      status:
                        type: string
                      reason:
                        type: string
                      message:
                        type: string
                      lastTransitionTime:
                        type: string
                      observedGeneration:
                        type: integer
                applied:
                  type: string
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: users.robustmq.io
spec:
  group: robustmq.io
  scope: Namespaced
  names:
    kind: User
    plural: users
    categories:
      - robustmq
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - name: Ready
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].status
        - name: State
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].reason
        - name: Cluster
          type: string
          jsonPath: .spec.cluster
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
      schema:
        openAPIV3Schema:
          type: object
          required:
            - spec
          properties:
            metadata:
              type: object
              properties:
                name:
                  type: string
                  maxLength: 200
            spec:
              type: object
              required:
                - cluster
              properties:
                cluster:
                  type: string
                  maxLength: 253
                  pattern: ^[a-z0-9][a-z0-9.-]*$
                  description: A RobustCluster in this namespace.
                  x-kubernetes-validations:
                    - rule: self == oldSelf
                      message: cannot be changed
                tenant:
                  type: string
                  description: An existing tenant.
                  minLength: 1
                  maxLength: 255
                  default: default
                  x-kubernetes-validations:
                    - rule: self == oldSelf
                      message: cannot be changed
                name:
                  type: string
                  description: The name in the broker, if it differs from that of the resource.
                  maxLength: 249
                  default: ""
                  x-kubernetes-validations:
                    - rule: self == oldSelf
                      message: cannot be changed
                deletionPolicy:
                  type: string
                  enum:
                    - Retain
                    - Delete
                  default: Delete
                passwordSecret:
                  description: Without it, a password is generated into the Secret NAME-credentials.
                  type: object
                  required:
                    - name
                  properties:
                    name:
                      type: string
                      maxLength: 253
                      pattern: ^[a-z0-9][a-z0-9.-]*$
                    key:
                      type: string
                      default: password
                superuser:
                  type: boolean
                  description: No access rule applies to this user.
                  default: false
                secretKey:
                  type: boolean
                  description: The broker stores the password itself, which RocketMQ clients need.
                  default: false
                rules:
                  type: array
                  maxItems: 200
                  default: []
                  items:
                    type: object
                    required:
                      - actions
                      - filter
                    properties:
                      permission:
                        type: string
                        enum:
                          - allow
                          - deny
                        default: allow
                      actions:
                        type: array
                        minItems: 1
                        items:
                          type: string
                        description: Actions on one kind of resource, such as publish or read-stream.
                      filter:
                        type: string
                        description: A topic filter, or for other resources a name or a prefix such as billing-*.
                      order:
                        type: integer
                        minimum: 0
                        description: The lowest matching order decides. The default is 50 to deny and 100 to allow.
            status:
              type: object
              properties:
                observedGeneration:
                  type: integer
                conditions:
                  type: array
                  items:
                    type: object
                    required:
                      - type
                      - status
                    properties:
                      type:
                        type: string
                      status:
                        type: string
                      reason:
                        type: string
                      message:
                        type: string
                      lastTransitionTime:
                        type: string
                      observedGeneration:
                        type: integer
                applied:
                  type: string
