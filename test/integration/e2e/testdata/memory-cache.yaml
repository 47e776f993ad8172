# Uses 500Mi on NUMA node 1 in its first run, which is within its request. It may use both NUMA nodes.
apiVersion: v1
kind: Pod
metadata: {name: cache}
spec:
  terminationGracePeriodSeconds: 0
  volumes: [{name: state, emptyDir: {}}]
  containers:
  - name: app
    image: busybox
    command: [sh, -c, "mkdir /state/started && taskset 2 dd if=/dev/zero bs=500M count=1 | (head -c1 > /state/full; sleep 100000); exec sleep 100000"]
    volumeMounts: [{name: state, mountPath: /state}]
    resources: {requests: {memory: 550Mi}, limits: {memory: 600Mi}}
