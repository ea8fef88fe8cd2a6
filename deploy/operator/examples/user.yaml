# The password is generated into the Secret shop-credentials.
apiVersion: robustmq.io/v1alpha1
kind: User
metadata:
  name: shop
spec:
  cluster: mq
  rules:
    - { actions: [publish, subscribe], filter: "orders/#" }
    - { actions: [read-stream, write-stream], filter: orders }
    - { actions: [use-group], filter: "shop-*" }
