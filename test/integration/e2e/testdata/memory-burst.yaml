# Wants 1000Mi in its first run, which is below its limit, but more than cache leaves of the limit of kubepods.
apiVersion: v1
kind: Pod
metadata: {name: oom-burst}
spec:
  terminationGracePeriodSeconds: 0
  volumes: [{name: state, emptyDir: {}}]
  containers:
  - name: app
    image: busybox
    command: [sh, -c, "mkdir /state/started && dd if=/dev/zero bs=1000M count=1 | (head -c1 > /state/full; sleep 100000); exec sleep 100000"]
    volumeMounts: [{name: state, mountPath: /state}]
    resources: {requests: {memory: 64Mi}, limits: {memory: 1200Mi}}
