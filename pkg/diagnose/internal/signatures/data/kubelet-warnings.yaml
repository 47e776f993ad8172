# Errors that a running kubelet repeats, the most severe first.
- reason: TooManyDeadContainers
  pattern: 'message larger than max'
  headline: the runtime has too many dead containers to list them
  fix: Delete the node's terminated pods, and its exited containers and sandboxes (crictl rm, crictl rmp).
  shortFix: remove dead containers
  examples:
    - 'grpc: trying to send message larger than max (16793825 vs. 16777216)'
- reason: PLEGNotHealthy
  pattern: 'PLEG is not healthy: pleg was last seen'
  headline: the container runtime is at times too slow to list containers
  fix: Check the runtime's log for a hanging container, and the node's CPU and disk latency.
  shortFix: check the runtime's log
  examples:
    - 'PLEG is not healthy: pleg was last seen active 3m5s ago'
- reason: ImageGCFailed
  pattern: 'required amount of images|by deleting unused images'
  headline: image garbage collection frees too little disk space
  fix: Use df and du on the node to find what else fills the image file system, or enlarge it.
  shortFix: free the node's disk
  examples:
    - Failed to garbage collect required amount of images.
- reason: EvictionStatsFailed
  pattern: '(?i:eviction manager): (?:failed to (?:get (?:get )?summary stats|synchronize)|unexpected err)'
  headline: the kubelet cannot get node stats, so it cannot evict in time
  fix: Fix the error in the message. Otherwise restart the container runtime, then the kubelet.
  shortFix: restart runtime, kubelet
  step: RestartRuntimeAndKubelet
  examples:
    - '"Eviction manager: failed to synchronize"'
- reason: InvalidDiskCapacity
  pattern: 'invalid capacity 0 on image filesystem'
  headline: the kubelet cannot measure the image file system, and deletes no images
  fix: Restart the container runtime, then the kubelet. If this persists, check that they support that file system.
  shortFix: restart runtime, kubelet
  step: RestartKubelet
  examples:
    - invalid capacity 0 on image filesystem
- reason: AllocatableExceeded
  pattern: 'Node Allocatable Limits.*(?:unable to set memory limit|device or resource busy)'
  headline: pods use more memory than allocatable, so the kubepods limit is not set
  fix: Move pods to other nodes. The kubelet retries every minute.
  shortFix: move pods off the node
  instead: Lower systemReserved or kubeReserved.
  insteadStep: RelaxKubelet systemReserved.memory kubeReserved.memory
  examples:
    - 'Failed to update Node Allocatable Limits ["kubepods"]: unable to set memory limit to 6000000000'
- reason: FailedNodeAllocatableEnforcement
  pattern: 'Node Allocatable Limits'
  headline: the kubelet cannot set the limits of the kubepods cgroup
  fix: Fix the error in the message. Until then pods can use reserved resources.
  shortFix: check the kubelet's log
  instead: Upgrade the kubelet.
  insteadStep: UpgradeKubelet
  examples:
    - 'Failed to update Node Allocatable Limits ["kubepods"]: invalid argument'
- reason: CPUManagerReconcileFailed
  pattern: '(?i:reconcileState): failed to update container'
  headline: the CPU Manager cannot update a container's cpuset
  fix: Recreate that pod, and update the runtime and kubelet if this recurs. It only matters where pods have exclusive CPUs.
  shortFix: recreate the pod
  examples:
    - '"ReconcileState: failed to update container"'
- reason: DevicePluginDisconnects
  pattern: '(?i:listAndWatch) ended unexpectedly'
  headline: a device plugin disconnects repeatedly
  fix: Check the log of the plugin's pod.
  shortFix: check the device plugin
  step: ListPods
  examples:
    - '"ListAndWatch ended unexpectedly for device plugin"'
- reason: SlowHousekeeping
  pattern: 'Housekeeping took longer'
  headline: the kubelet's housekeeping is slow
  fix: Check the node's CPU, memory and disk latency.
  shortFix: reserve more for kubelet
  instead: If the kubelet lacks CPU or memory, raise kubeReserved.
  insteadStep: SetKubelet kubeReserved.cpu kubeReserved.memory
  examples:
    - '"Housekeeping took longer than expected"'
- reason: SystemStatsFailed
  pattern: 'Failed to get system container stats'
  headline: the kubelet cannot measure a system service, which does not affect pods
  fix: Set CPUAccounting and MemoryAccounting for that unit.
  shortFix: enable unit accounting
  instead: Correct kubeletCgroups and --runtime-cgroups.
  insteadStep: SetKubelet kubeletCgroups
  examples:
    - '"Failed to get system container stats"'
