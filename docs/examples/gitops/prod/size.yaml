apiVersion: apps/v1
kind: Deployment
metadata:
  name: checkout
spec:
  template:
    spec:
      containers:
        - name: app
          resources:
            requests:
              memory: 512Mi
            limits:
              memory: 512Mi # halved in the cost review
