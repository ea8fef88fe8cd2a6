apiVersion: robustmq.io/v1alpha1
kind: RobustCluster
metadata:
  name: mq
spec:
  image:
    repository: robustmq
    tag: 0.12.0-dev
  replicas: 3
  storage:
    size: 50Gi
