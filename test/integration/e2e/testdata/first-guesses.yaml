# A Guaranteed container writes 70Mi to a volume without a limit. This node reports no usage for a writable layer.
metadata: {name: scratch}
spec:
  volumes: [{name: scratch, emptyDir: {}}]
  containers:
    - name: app
      command: [sh, -c, "dd if=/dev/zero of=/scratch/data bs=1M count=70; sleep 86400"]
      volumeMounts: [{name: scratch, mountPath: /scratch}]
      resources:
        requests: {cpu: 400m, memory: 128Mi, ephemeral-storage: 15Mi}
        limits: {cpu: 400m, memory: 128Mi, ephemeral-storage: 15Mi}
---
# 60Mi exceed both the volume's limit and the pod's.
metadata: {name: spool}
spec:
  volumes: [{name: spool, emptyDir: {sizeLimit: 12Mi}}]
  containers:
    - name: app
      command: [sh, -c, "dd if=/dev/zero of=/spool/data bs=1M count=60; sleep 86400"]
      volumeMounts: [{name: spool, mountPath: /spool}]
      resources:
        requests: {cpu: 100m, ephemeral-storage: 10Mi}
        limits: {ephemeral-storage: 40Mi}
---
# Both containers are OOMKilled. They need 70Mi and 38Mi.
metadata: {name: pair}
spec:
  containers:
    - name: app
      command: [sh, -c, "sleep 5; dd if=/dev/zero bs=70M count=1 | sleep 86400"]
      resources:
        requests: {cpu: 100m, memory: 40Mi}
        limits: {memory: 40Mi}
    - name: cache
      command: [sh, -c, "sleep 5; dd if=/dev/zero bs=38M count=1 | sleep 86400"]
      resources:
        requests: {cpu: 100m, memory: 24Mi}
        limits: {memory: 24Mi}
---
# One container needs 55Mi and is OOMKilled, and the other is throttled.
metadata: {name: mixed}
spec:
  containers:
    - name: app
      command: [sh, -c, "sleep 15; dd if=/dev/zero bs=55M count=1 | sleep 86400"]
      resources:
        requests: {cpu: 100m, memory: 32Mi}
        limits: {memory: 32Mi}
    - name: shipper
      command: [sh, -c, "while sleep 1; do i=0; while [ $i -lt 3000 ]; do i=$((i+1)); done; done"]
      resources:
        requests: {cpu: 50m}
        limits: {cpu: 50m}
