# Clients outside Kubernetes, over TLS only. The certificate in mq-tls names mq.example.com and *.mq.example.com.
replicas: 3
tls:
  clientSecret: mq-tls
  required: true
service:
  type: LoadBalancer
  annotations:
    external-dns.alpha.kubernetes.io/hostname: mq.example.com
advertisedHost: "{pod}.mq.example.com"
podServices:
  enabled: true
  annotations:
    external-dns.alpha.kubernetes.io/hostname: "{pod}.mq.example.com"
serviceMonitor:
  enabled: true
