apiVersion: v1
kind: Pod
metadata:
  annotations:
    cluster-autoscaler.kubernetes.io/safe-to-evict: "true"
    consul.hashicorp.com/connect-inject: "false"
    linkerd.io/inject: disabled
    noderes.dev/purpose: reads files of its node for kubectl noderes, and may be deleted
      at any time
    sidecar.opentelemetry.io/inject: "false"
  labels:
    admission.datadoghq.com/enabled: "false"
    app.kubernetes.io/component: node-pod
    app.kubernetes.io/managed-by: kubectl-noderes
    istio.io/dataplane-mode: none
    kuma.io/sidecar-injection: disabled
    noderes.dev/run-id: abcd1234
    sidecar.istio.io/inject: "false"
  name: noderes-ip-10-0-0-1-eu-central-1-compute-internal-long-abcd1234
  namespace: node-debug
spec:
  activeDeadlineSeconds: 300
  automountServiceAccountToken: false
  containers:
  - command:
    - sleep
    - "300"
    image: mirror.example/busybox@sha256:00
    imagePullPolicy: IfNotPresent
    name: reader
    resources:
      limits:
        cpu: 200m
        memory: 64Mi
      requests:
        cpu: "0"
        ephemeral-storage: "0"
        memory: "0"
    securityContext:
      privileged: true
      readOnlyRootFilesystem: true
    volumeMounts:
    - mountPath: /host/proc
      name: proc
      readOnly: true
      recursiveReadOnly: IfPossible
    - mountPath: /host/sys/devices/system
      name: sys-devices-system
      readOnly: true
      recursiveReadOnly: IfPossible
    - mountPath: /host/sys/fs/cgroup
      name: sys-fs-cgroup
      readOnly: true
      recursiveReadOnly: IfPossible
    - mountPath: /host/sys/kernel/mm
      name: sys-kernel-mm
      readOnly: true
      recursiveReadOnly: IfPossible
  dnsPolicy: Default
  enableServiceLinks: false
  imagePullSecrets:
  - name: mirror
  nodeName: ip-10-0-0-1.eu-central-1.compute.internal.long.long.long.long.long.long.long.long.long.long.long.long.long.long.long.long.long.long.long.long.long.long.long.long.long.long.long.long.long.long.
  os:
    name: linux
  priorityClassName: system-node-critical
  restartPolicy: Never
  securityContext:
    runAsGroup: 0
    runAsUser: 0
    seccompProfile:
      type: Unconfined
  terminationGracePeriodSeconds: 0
  tolerations:
  - operator: Exists
  volumes:
  - hostPath:
      path: /proc
      type: Directory
    name: proc
  - hostPath:
      path: /sys/devices/system
      type: Directory
    name: sys-devices-system
  - hostPath:
      path: /sys/fs/cgroup
      type: Directory
    name: sys-fs-cgroup
  - hostPath:
      path: /sys/kernel/mm
      type: Directory
    name: sys-kernel-mm
status: {}
