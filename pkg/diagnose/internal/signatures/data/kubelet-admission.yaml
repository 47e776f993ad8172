# Rejections that the kubelet's "reason: message" fully explains. Without a fix, recreating the pod is the fix.
- reason: NodeShutdown
  pattern: '^NodeShutdown|node is shutting down'
  headline: the node was shutting down
  shortFix: recreate the pod
  examples:
    - 'NodeShutdown: Pod was rejected as the node is shutting down.'
- reason: InvalidNodeInfo
  pattern: '^InvalidNodeInfo'
  headline: the kubelet had just started and had not synced its Node object
  shortFix: recreate the pod
  examples:
    - 'InvalidNodeInfo: Kubelet cannot get node info.'
- reason: SysctlWithHostNamespace
  pattern: '"([^"]{1,100})" not allowed with host (net|ipc) enabled'
  key: $1
  headline: the pod sets a sysctl but shares the node's $2 namespace
  fix: Remove $1 from securityContext.sysctls and set it on the node, or disable hostNetwork and hostIPC.
  shortFix: remove the sysctl
  examples:
    - 'SysctlForbidden: forbidden sysctl: "kernel.msgmax" not allowed with host ipc enabled'
- reason: SysctlForbidden
  pattern: 'forbidden sysctl: "([^"]{1,100})"'
  key: $1
  headline: the node does not allow the sysctl $1
  fix: Add $1 to the kubelet's allowedUnsafeSysctls, or remove it from securityContext.sysctls. The kubelet reports only the first forbidden sysctl.
  shortFix: allow the sysctl
  step: RelaxKubelet allowedUnsafeSysctls
  examples:
    - 'SysctlForbidden: forbidden sysctl: "net.core.somaxconn" not allowlisted'
- reason: AppArmorProfileNotLoaded
  pattern: 'AppArmor: profile "([^"]{1,100})" is not loaded'
  key: $1
  headline: the AppArmor profile $1 is not loaded on the node
  fix: Load the profile on each node with apparmor_parser, or set appArmorProfile.type to RuntimeDefault. Then recreate the pod.
  shortFix: load the profile
  examples:
    - 'AppArmor: Cannot enforce AppArmor: profile "k8s-nginx" is not loaded'
- reason: AppArmorDisabled
  pattern: AppArmor is not enabled
  headline: AppArmor is not enabled on the node
  fix: Schedule the pod on nodes with AppArmor, or remove its AppArmor profile.
  shortFix: use a node with AppArmor
  examples:
    - 'AppArmor: Cannot enforce AppArmor: AppArmor is not enabled on the host'
- reason: PodOSSelectorNodeLabelDoesNotMatch
  pattern: '^PodOSSelectorNodeLabelDoesNotMatch'
  headline: the pod selects a different operating system than the node runs
  fix: Correct kubernetes.io/os in the pod's nodeSelector, or the node's label.
  shortFix: fix the nodeSelector
  examples:
    - 'PodOSSelectorNodeLabelDoesNotMatch: Failed to admit pod as the `kubernetes.io/os` label doesn''t match node label'
- reason: SupplementalGroupsPolicyNotSupported
  pattern: '^SupplementalGroupsPolicy'
  headline: 'the node''s container runtime is too old for supplementalGroupsPolicy: Strict'
  fix: Upgrade the container runtime (containerd 2.0, CRI-O 1.31), or set supplementalGroupsPolicy to Merge.
  shortFix: upgrade the runtime
  examples:
    - 'SupplementalGroupsPolicyNotSupported: SupplementalGroupsPolicy=Strict is not supported in this node'
- reason: PodLevelResourcesNotSupported
  pattern: '^PodLevelResources'
  headline: the kubelet does not support pod-level resources
  fix: Set resources on the containers instead of the pod.
  shortFix: upgrade the kubelet
  instead: Upgrade the kubelet, or enable its PodLevelResources feature gate.
  insteadStep: UpgradeKubelet
  examples:
    - 'PodLevelResourcesNotAdmitted: pod-level resources are not supported on the node'
- reason: PerPodPIDLimitNeedsCgroupV2
  pattern: '^PerPodPIDLimitNotSupported: .*cgroupsv1'
  headline: per-pod PID limits are not supported on cgroup v1
  fix: Schedule the pod on nodes with cgroup v2, or remove spec.resources.limits.pids.
  shortFix: use a cgroup v2 node
  examples:
    - 'PerPodPIDLimitNotSupported: per-pod PID limit requires cgroupsv2, but this node is running cgroupsv1; pod a specifies spec.resources.limits.pids'
- reason: PerPodPIDLimitNotSupported
  pattern: '^PerPodPIDLimitNotSupported'
  headline: the kubelet does not support per-pod PID limits
  fix: Enable the kubelet's PerPodPIDLimit feature gate, or remove spec.resources.limits.pids.
  shortFix: enable the feature gate
  step: RelaxKubelet featureGates.PerPodPIDLimit
  examples:
    - 'PerPodPIDLimitNotSupported: pod a specifies spec.resources.limits.pids, but the PerPodPIDLimit feature gate is disabled on this node'
- reason: SecurityProfileOCIUnsupported
  pattern: '^SecurityProfileOCIUnsupported'
  headline: the container runtime does not support OCI security profiles
  fix: Upgrade the container runtime, or use another profile type.
  shortFix: upgrade the runtime
  examples:
    - 'SecurityProfileOCIUnsupported: The container runtime does not support seccomp profiles of type OCI'
- reason: InitContainerRestartPolicyForbidden
  pattern: '^InitContainerRestartPolicyForbidden'
  headline: the kubelet is too old for sidecar containers
  fix: Upgrade the kubelet to 1.29 or later, or move the sidecar to spec.containers.
  shortFix: upgrade the kubelet
  step: UpgradeKubelet
  examples:
    - 'InitContainerRestartPolicyForbidden: Init container "proxy" may not have a non-default restartPolicy'
- reason: NoNewPrivs
  pattern: '^NoNewPrivs'
  headline: 'the node''s Docker is too old for allowPrivilegeEscalation: false'
  fix: Upgrade Docker on the node, or remove allowPrivilegeEscalation from the pod.
  shortFix: upgrade Docker
  examples:
    - 'NoNewPrivs: Cannot enforce NoNewPrivs: docker runtime API version 1.22 must be greater than or equal to 1.23'
- reason: SysctlUnsupported
  pattern: '^SysctlUnsupported'
  headline: the node's Docker is too old for sysctls
  fix: Upgrade Docker on the node, or remove the sysctls from the pod.
  shortFix: upgrade Docker
  examples:
    - 'SysctlUnsupported: Docker before 1.12 does not support sysctls'
- reason: PodFeatureUnsupported
  pattern: '^PodFeatureUnsupported: .*not available: (.{1,100})$'
  key: $1
  headline: the kubelet lacks a feature that the pod requires
  fix: Upgrade the kubelet, or schedule the pod on newer nodes. The pod requires $1.
  shortFix: upgrade the kubelet
  step: UpgradeKubelet
  examples:
    - 'PodFeatureUnsupported: Pod requires node features that are not available: GuaranteedQoSPodCPUResize'
- reason: VolumeAttachmentLimitExceeded
  pattern: '^VolumeAttachmentLimitExceeded'
  headline: the node has reached its volume attachment limit
  fix: Run fewer pods with volumes on the node, or add a node. The cloud provider limits the disks per instance.
  shortFix: use another node
  examples:
    - 'VolumeAttachmentLimitExceeded: Node has exceeded'
- reason: NodeDiskFull
  pattern: 'write checkpoint file.*no space left on device'
  headline: the node's disk was full
  fix: Free space under /var/lib/kubelet on the node, then recreate the pod.
  shortFix: free disk space
  step: ExplainNode
  examples:
    - 'UnexpectedAdmissionError: Update plugin resources failed due to failed to write checkpoint file "kubelet_internal_checkpoint": write /x: no space left on device'
- reason: NodeDiskReadOnly
  pattern: 'write checkpoint file.*read-only file system'
  headline: the node's disk is no longer writable
  fix: Find the disk error in the node's kernel log, then repair or replace the disk.
  shortFix: repair the disk
  step: ExplainNode
  examples:
    - 'UnexpectedAdmissionError: failed to write checkpoint file "kubelet_internal_checkpoint": open /x: read-only file system'
