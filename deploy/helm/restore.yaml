# Fills the first volume of a new cluster named mq with a backup from standard input. See "Back up and restore" in docs/kubernetes.md.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-mq-0
  labels: { app.kubernetes.io/name: robustmq, app.kubernetes.io/instance: mq, robustmq.io/pool: main }
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: { storage: 50Gi }
---
apiVersion: v1
kind: Pod
metadata:
  name: restore
spec:
  restartPolicy: Never
  enableServiceLinks: false
  automountServiceAccountToken: false
  securityContext:
    runAsNonRoot: true
    runAsUser: 10001
    runAsGroup: 10001
    fsGroup: 10001
    seccompProfile: { type: RuntimeDefault }
  containers:
    - name: restore
      image: robustmq # Use the image and the tag of the cluster.
      args: [restore, "-", --set, data_path=/data, --set, node.id=mq-0]
      stdin: true
      stdinOnce: true
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: { drop: [ALL] }
      volumeMounts:
        - { name: data, mountPath: /data }
  volumes:
    - name: data
      persistentVolumeClaim: { claimName: data-mq-0 }
