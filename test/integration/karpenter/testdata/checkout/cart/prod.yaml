api:
  resources:
    requests:
      memory: 3Gi
    limits:
      memory: 3Gi
