api:
  replicas: 2
  resources:
    requests: {cpu: 500m, memory: 1Gi}
    limits: {memory: 1Gi}
queue:
  replicas: 2
  resources:
    requests: {cpu: 500m, memory: 3Gi}
    limits: {memory: 3Gi}
