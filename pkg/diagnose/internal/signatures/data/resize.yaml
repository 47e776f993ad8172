# Why a kubelet (1.34 to 1.38) never grants an in-place resize. Without a fix, recreating the pod is the fix.
- reason: StaticCPUManager
  pattern: 'alongside CPU Manager|when CPU allocation mode is'
  headline: the static CPU Manager policy cannot resize a running pod
  values:
    why: the CPU Manager's static policy does not resize the CPU of a running Guaranteed pod, even one without exclusive CPUs
  examples:
    - Resize is infeasible for Guaranteed Pods alongside CPU Manager static policy
- reason: StaticMemoryManager
  pattern: 'alongside Memory Manager|when memory allocation mode is'
  headline: the Static Memory Manager policy cannot resize a running pod
  values:
    why: the Memory Manager's Static policy does not resize the memory of a running Guaranteed pod
  examples:
    - Resize is infeasible for Guaranteed Pods alongside Memory Manager static policy
- reason: StaticPod
  pattern: 'static[- ]pods'
  headline: the kubelet does not resize static pods
  fix: Edit the static pod's manifest on the node. The kubelet then recreates the pod.
  shortFix: edit the static manifest
  values:
    why: the kubelet does not resize static pods
  examples:
    - In-place resize of static-pods is not supported
- reason: SwapEnabled
  pattern: containers with swap
  headline: a container that can use swap cannot be resized in place
  fix: Set resizePolicy RestartContainer for memory, or recreate the pod.
  values:
    why: the kubelet does not change the memory request of a container that can use swap, because its swap limit depends on the request
  examples:
    - In-place resize of containers with swap is not supported.
- reason: ExclusiveCPUsUnchangeable
  pattern: '(?s)^.*(?:Unable to resize container exclusively allocated pool|Resize is not feasible, nothing to be done).*'
  headline: the CPU Manager cannot resize the pod's exclusive CPUs
  values:
    why: 'InPlacePodVerticalScalingExclusiveCPUs is enabled, but the CPU Manager cannot resize these CPUs: $0'
  examples:
    - Resize is not feasible, nothing to be done
- reason: WouldDisableSwap
  pattern: would disable its LimitedSwap
  headline: the resize would remove the container's swap
  fix: Set resizePolicy RestartContainer for memory, set a swap limit, or keep the request below the limit.
  values:
    why: a memory request equal to the limit disables swap, and the kubelet does not remove swap from a running container
  examples:
    - resizing the container would disable its LimitedSwap
- reason: MemoryBackedEmptyDir
  pattern: Memory-backed emptyDir
  headline: a memory-backed emptyDir cannot be resized in place
  values:
    why: a memory-backed emptyDir cannot be resized in place
  examples:
    - Memory-backed emptyDir volume resize is not supported
- reason: FeatureGateDisabled
  pattern: '(\w{0,60}VerticalScaling) is disabled'
  key: $1
  headline: the kubelet's feature gate $1 is off
  fix: Enable the feature gate in the kubelet's configuration, or recreate the pod with the new resources.
  shortFix: enable the feature gate
  values:
    why: the kubelet's feature gate $1 is off
  step: RelaxKubelet featureGates
  examples:
    - InPlacePodVerticalScaling is disabled
