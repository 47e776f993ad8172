apiVersion: apps/v1
kind: DaemonSet
metadata: {name: logs, namespace: ops}
spec:
  selector: {matchLabels: {app: logs}}
  template:
    metadata:
      labels: {app: logs}
    spec:
      containers:
        - name: main
          image: registry.example/logs:2
          resources:
            requests: {cpu: 50m, memory: 64Mi}
