# Enables the debug pod in a namespace that admits no other pod. Needs Kubernetes 1.31 or later. See docs/rbac.md.
#
# No policy limits what an exec runs in that pod. It runs as root with the host's /proc, which shows every command line on the node.
# Unless a security module prevents it, /proc also gives access to the environment and files of root processes without capabilities,
# including their mounted Secrets. SYSLOG can clear the kernel log. Bind the role only to people whom you trust with that.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: noderes-debug-pod
spec:
  failurePolicy: Fail
  matchConstraints:
    namespaceSelector:
      matchLabels:
        kubernetes.io/metadata.name: noderes
    resourceRules:
    - apiGroups: [""]
      apiVersions: [v1]
      operations: [CREATE, UPDATE]
      resources: [pods, pods/ephemeralcontainers, pods/resize]
  variables:
  # Replace this with your mirror, preferably by digest, and set NODERES_NODE_POD_IMAGE to the same value.
  - name: image
    expression: "'registry.k8s.io/e2e-test-images/busybox:1.37.0-2'"
  # A pattern of the kubelet's --root-dir. It must match no directory that a pod can write to, because a hostPath follows links.
  - name: kubeletDirectory
    expression: "'((/[A-Za-z0-9_-]+){0,2}|/var/lib/k0s|/var/snap/microk8s/common/var/lib)/kubelet'"
  - name: container
    expression: object.spec.containers[0]
  - name: podSecurity
    expression: object.spec.securityContext
  - name: security
    expression: variables.container.securityContext
  validations:
  - message: the debug pod has one container, and no init or ephemeral container
    expression: >-
      size(object.spec.containers) == 1 && !has(object.spec.initContainers) && !has(object.spec.ephemeralContainers)
  - messageExpression: "'the image must be ' + variables.image"
    expression: variables.container.image == variables.image
  - message: the debug pod only sleeps, for up to 300 seconds
    expression: >-
      object.spec.restartPolicy == 'Never' && object.spec.?activeDeadlineSeconds.orValue(301) <= 300 &&
      has(variables.container.command) && size(variables.container.command) == 2 && variables.container.command[0] == 'sleep' &&
      variables.container.command[1].matches('^([12]?[0-9]?[0-9]|300)$') && object.spec.?terminationGracePeriodSeconds.orValue(30) == 0 &&
      !has(variables.container.args) && !has(variables.container.lifecycle) && !has(variables.container.startupProbe) &&
      !has(variables.container.livenessProbe) && !has(variables.container.readinessProbe)
  - message: the debug pod has no host namespace, port, token, Secret or device
    expression: >-
      !object.spec.?hostNetwork.orValue(false) && !object.spec.?hostPID.orValue(false) && !object.spec.?hostIPC.orValue(false) &&
      !object.spec.?automountServiceAccountToken.orValue(true) && !has(object.spec.resourceClaims) &&
      !has(object.spec.runtimeClassName) && !has(variables.container.ports) && !has(variables.container.envFrom) &&
      variables.container.?env.orValue([]).all(variable, !has(variable.valueFrom))
  - message: the debug pod is not privileged, and its only capability is SYSLOG
    expression: >-
      has(variables.container.securityContext) && !variables.security.?privileged.orValue(false) &&
      !variables.security.?allowPrivilegeEscalation.orValue(true) && variables.security.?readOnlyRootFilesystem.orValue(false) &&
      variables.security.?capabilities.?drop.orValue([]) == ['ALL'] && variables.security.?capabilities.?add.orValue([]) == ['SYSLOG']
  - message: the debug pod runs as root, with the runtime's default confinement or the SELinux type spc_t
    expression: >-
      variables.podSecurity.?runAsUser.orValue(-1) == 0 && variables.podSecurity.?runAsGroup.orValue(-1) == 0 &&
      variables.podSecurity.?seccompProfile.?type.orValue('') == 'RuntimeDefault' &&
      variables.podSecurity.?seLinuxOptions.?type.orValue('spc_t') == 'spc_t' &&
      !has(variables.podSecurity.appArmorProfile) && !has(variables.podSecurity.sysctls) &&
      !has(variables.podSecurity.supplementalGroups) && !has(variables.podSecurity.fsGroup) &&
      !has(variables.security.runAsUser) && !has(variables.security.runAsGroup) && !has(variables.security.procMount) &&
      !has(variables.security.seccompProfile) && !has(variables.security.seLinuxOptions) && !has(variables.security.appArmorProfile) &&
      object.spec.?os.?name.orValue('') == 'linux'
  - message: the only volumes are the hostPath volumes of the debug pod
    expression: >-
      object.spec.?volumes.orValue([]).all(volume, has(volume.hostPath) && (
        volume.hostPath.type == 'Directory'
          ? volume.hostPath.path in ['/proc', '/sys/bus', '/sys/devices', '/sys/devices/system', '/sys/fs/cgroup', '/sys/kernel/mm']
          : volume.hostPath.type == 'File' && (
            volume.hostPath.path == '/var/lib/kubelet/device-plugins/kubelet_internal_checkpoint' ||
            !volume.hostPath.path.matches('^(/var)?/tmp/|^/dev/') &&
            volume.hostPath.path.matches('^' + variables.kubeletDirectory + '/(cpu|memory)_manager_state$'))))
  - message: hostPath volumes are mounted whole and read-only, below /host
    expression: >-
      variables.container.?volumeMounts.orValue([]).all(mount,
        mount.?readOnly.orValue(false) && mount.?recursiveReadOnly.orValue('') == 'IfPossible' &&
        mount.mountPath.startsWith('/host/') && !mount.mountPath.contains('..') &&
        !has(mount.subPath) && !has(mount.subPathExpr) && !has(mount.mountPropagation))
  - message: the limits of the debug pod are at most 900m and 64Mi
    expression: >-
      !has(dyn(object.spec).resources) &&
      dyn(variables.container.resources).limits.all(name, name in ['cpu', 'memory']) &&
      !quantity(dyn(variables.container.resources).limits.cpu).isGreaterThan(quantity('900m')) &&
      !quantity(dyn(variables.container.resources).limits.memory).isGreaterThan(quantity('64Mi'))
  # The scheduler preempts for any higher priority, and a kubelet evicts for a system-critical one.
  - message: the debug pod names its node, requests only CPU and memory, and requests nothing with a critical priority class
    expression: >-
      object.spec.?nodeName.orValue('') != '' &&
      dyn(variables.container.resources).requests.all(name,
        !quantity(dyn(variables.container.resources).requests[name]).isGreaterThan(quantity('0')) ||
        (name in ['cpu', 'memory'] && object.spec.?priority.orValue(0) < 2000000000))
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: noderes-debug-pod
spec:
  policyName: noderes-debug-pod
  validationActions: [Deny]
---
apiVersion: v1
kind: Namespace
metadata:
  name: noderes
  labels:
    # Only this level allows hostPath volumes. The policy above takes its place.
    pod-security.kubernetes.io/enforce: privileged
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: noderes-debug-pod
  namespace: noderes
rules:
# list is only for the cleanup command.
- apiGroups: [""]
  resources: [pods]
  verbs: [create, get, list, delete]
- apiGroups: [""]
  resources: [pods/exec]
  verbs: [create]
# Events show why the pod does not start.
- apiGroups: [""]
  resources: [events]
  verbs: [list]
