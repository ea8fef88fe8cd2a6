apiVersion: apps/v1
kind: Deployment
metadata:
  name: robustmq-operator
spec:
  replicas: 1
  selector:
    matchLabels: { app.kubernetes.io/name: robustmq-operator }
  template:
    metadata:
      labels: { app.kubernetes.io/name: robustmq-operator }
    spec:
      serviceAccountName: robustmq-operator
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: operator
          image: robustmq-operator
          args:
            - --namespace=$(POD_NAMESPACE)
            - --identity=$(POD_NAME)
          env:
            - name: POD_NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
          resources:
            requests: { cpu: 50m, memory: 256Mi }
            limits: { memory: 512Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
