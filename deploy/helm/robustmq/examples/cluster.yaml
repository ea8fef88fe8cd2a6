# Three nodes with all roles. Any one of them can fail.
replicas: 3
storage:
  size: 50Gi
settings: |
  [mqtt]
  session_expiry_max = "7d"
