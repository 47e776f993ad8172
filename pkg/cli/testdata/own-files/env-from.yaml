apiVersion: apps/v1
kind: Deployment
metadata: {name: ssr}
spec:
  selector: {matchLabels: {app: ssr}}
  template:
    metadata: {labels: {app: ssr}}
    spec:
      containers:
      - name: web
        image: ssr:2
        envFrom: [{configMapRef: {name: ssr}}]
        resources: {limits: {memory: 1Gi}}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: ssr}
data: {NODE_OPTIONS: "--max-old-space-size=4096"}
