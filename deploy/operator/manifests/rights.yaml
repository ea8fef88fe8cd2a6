apiVersion: v1
kind: ServiceAccount
metadata:
  name: robustmq-operator
---
# These rights hold only in namespaces with a RoleBinding. The operator cannot list or change Secrets, or run commands in pods.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: robustmq-operator
rules:
  - { apiGroups: [robustmq.io], resources: [robustclusters], verbs: [list] }
  - { apiGroups: [robustmq.io], resources: [streams, users], verbs: [list, patch] }
  - { apiGroups: [robustmq.io], resources: [robustclusters/status, streams/status, users/status], verbs: [patch] }
  - { apiGroups: [""], resources: [events], verbs: [create] }
  - { apiGroups: [""], resources: [secrets], verbs: [get, create] }
  - { apiGroups: [""], resources: [configmaps], verbs: [get, create, patch] }
  - { apiGroups: [""], resources: [pods], verbs: [list, delete] }
  - { apiGroups: [""], resources: [persistentvolumeclaims], verbs: [list, patch, delete] }
  - { apiGroups: [""], resources: [services], verbs: [get, list, create, patch, delete] }
  - { apiGroups: [apps], resources: [statefulsets], verbs: [get, list, create, patch, delete] }
  - { apiGroups: [policy], resources: [poddisruptionbudgets], verbs: [get, list, create, patch, delete] }
  - { apiGroups: [monitoring.coreos.com], resources: [servicemonitors], verbs: [get, list, create, patch, delete] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: robustmq-operator
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: robustmq-operator }
subjects:
  - { kind: ServiceAccount, name: robustmq-operator }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: robustmq-operator-lease
rules:
  - { apiGroups: [coordination.k8s.io], resources: [leases], verbs: [create] }
  - { apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [robustmq-operator], verbs: [get, patch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: robustmq-operator-lease
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: robustmq-operator-lease }
subjects:
  - { kind: ServiceAccount, name: robustmq-operator }
