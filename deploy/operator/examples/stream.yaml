apiVersion: robustmq.io/v1alpha1
kind: Stream
metadata:
  name: orders
spec:
  cluster: mq
  partitions: 6
  filters: ["orders/#"]
  retentionTime: 30d
