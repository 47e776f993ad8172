# For --via. Unlike the debug pod, it has no CPU limit and no deadline, which a slow machine would exceed.
apiVersion: v1
kind: Pod
metadata: {name: reader}
spec:
  hostNetwork: true
  automountServiceAccountToken: false
  containers:
  - name: app
    image: busybox
    command: [sleep, "86400"]
    volumeMounts: [{name: root, mountPath: /host, readOnly: true}]
  volumes: [{name: root, hostPath: {path: /}}]
