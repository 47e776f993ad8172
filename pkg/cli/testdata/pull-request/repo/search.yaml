apiVersion: apps/v1
kind: Deployment
metadata: {name: search, namespace: shop}
spec:
  replicas: 3
  selector: {matchLabels: {app: search}}
  template:
    metadata:
      labels: {app: search}
    spec:
      containers:
        - name: main
          image: registry.example/search:1.8.0
          resources:
            requests: {cpu: "5", memory: 8Gi}
            limits: {memory: 16Gi}
