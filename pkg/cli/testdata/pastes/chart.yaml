---
# Source: shop/templates/service.yaml
apiVersion: v1
kind: Service
metadata:
  name: orders
spec:
  ports:
  - port: 80
---
# Source: shop/templates/orders.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: orders
spec:
  template:
    spec:
      containers:
      - name: app
        image: example.com/orders:1
        env:
        - name: JAVA_TOOL_OPTIONS
          value: -Xmx2g
        resources:
          limits:
            memory: 1Gi
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: report
spec:
  jobTemplate:
    spec:
      template:
        spec:
          containers:
          - name: report
            image: example.com/report:1
            resources:
              limits:
                memory: 512m
---
apiVersion: argoproj.io/v1alpha1
kind: Rollout
metadata:
  name: front
spec:
  template:
    spec:
      containers:
      - name: app
        image: example.com/front:1
        command: [node, --max-old-space-size=1024, server.js]
        resources:
          limits:
            memory: 512Mi
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: gateway
spec:
  template:
    spec:
      containers:
      - name: app
        image: example.com/gateway:1
        env:
        - name: GOMEMLIMIT
          value: 256MiB
        resources:
          limits:
            memory: 256Mi
