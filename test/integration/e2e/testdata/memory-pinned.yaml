# The Memory Manager has room for it only on NUMA node 1, because it does not count what cache uses there.
apiVersion: v1
kind: Pod
metadata: {name: pinned}
spec:
  terminationGracePeriodSeconds: 0
  volumes: [{name: state, emptyDir: {}}]
  containers:
  - name: app
    image: busybox
    command: [sh, -c, "mkdir /state/started && dd if=/dev/zero bs=560M count=1 | (head -c1 > /state/full; sleep 100000); exec sleep 100000"]
    volumeMounts: [{name: state, mountPath: /state}]
    resources: {limits: {cpu: 900m, memory: 640Mi}}
