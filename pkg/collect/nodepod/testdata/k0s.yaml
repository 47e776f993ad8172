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
  name: noderes-worker-1-abcd1234
  namespace: default
spec:
  activeDeadlineSeconds: 40
  automountServiceAccountToken: false
  containers:
  - command:
    - sleep
    - "40"
    image: registry.k8s.io/e2e-test-images/busybox:1.37.0-2
    name: reader
    resources:
      limits:
        cpu: 200m
        memory: 64Mi
      requests:
        cpu: 200m
        memory: 64Mi
    securityContext:
      allowPrivilegeEscalation: false
      capabilities:
        add:
        - SYSLOG
        drop:
        - ALL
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
    - mountPath: /host/var/lib/k0s/kubelet/cpu_manager_state
      name: cpu-manager-state
      readOnly: true
      recursiveReadOnly: IfPossible
    - mountPath: /host/var/lib/k0s/kubelet/memory_manager_state
      name: memory-manager-state
      readOnly: true
      recursiveReadOnly: IfPossible
  dnsPolicy: Default
  enableServiceLinks: false
  nodeName: worker-1
  os:
    name: linux
  restartPolicy: Never
  securityContext:
    runAsGroup: 0
    runAsUser: 0
    seccompProfile:
      type: RuntimeDefault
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
  - hostPath:
      path: /var/lib/k0s/kubelet/cpu_manager_state
      type: File
    name: cpu-manager-state
  - hostPath:
      path: /var/lib/k0s/kubelet/memory_manager_state
      type: File
    name: memory-manager-state
status: {}
