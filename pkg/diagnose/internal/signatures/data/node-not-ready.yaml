# Why a kubelet reports its node as not ready. It names all reasons at once, and the runtime's come first.
- reason: RuntimeDown
  pattern: 'Cannot connect to the Docker daemon|\.sock:? connect:'
  headline: the container runtime is not running
  fix: Check the runtime's log, then {restartRuntime}.
  shortFix: restart the runtime
  step: RepairRuntime
  examples:
    - 'container runtime not ready: RuntimeReady=false reason:DockerDaemonNotReady message:docker: failed to get docker version: Cannot connect to the Docker daemon'
- reason: RuntimeUnresponsive
  pattern: 'container runtime is down'
  headline: the container runtime does not respond
  fix: Check the runtime's log, then {restartRuntime}.
  shortFix: restart the runtime
  step: RepairRuntime
  examples:
    - container runtime is down
- reason: RuntimeStatusUnknown
  pattern: 'container runtime status check'
  headline: the container runtime has not answered the kubelet yet
  fix: Check in its log whether it started, then {restartRuntime}.
  shortFix: check the runtime's log
  step: RepairRuntime
  examples:
    - container runtime status check may not have completed yet
- reason: RuntimeNotReady
  pattern: 'container runtime not ready|RuntimeReady=false'
  headline: the container runtime is not ready
  fix: Check the runtime's log, then {restartRuntime}.
  shortFix: restart the runtime
  step: RepairRuntime
  examples:
    - 'container runtime not ready: RuntimeReady=false'
- reason: PLEGNotHealthy
  pattern: 'PLEG is not healthy'
  headline: 'PLEG is not healthy: the runtime lists containers too slowly'
  fix: Check the runtime's log, then {restartRuntime}. If this recurs, check the node's disk latency, CPU and container count.
  shortFix: restart the runtime
  step: RepairRuntime
  examples:
    - 'PLEG is not healthy: pleg was last seen active 3m7s ago; threshold is 3m0s'
- reason: PodCIDRMissing
  pattern: 'lack of PodCIDR|CIDR (?:is )?not set'
  headline: the node has no pod CIDR
  fix: 'Check the log of kube-controller-manager: --cluster-cidr is exhausted, or --allocate-node-cidrs is off.'
  shortFix: assign a pod CIDR
  examples:
    - ConfigureCBR0 requested, but PodCIDR not set. Will not configure CBR0 right now
    - Kubenet does not have netConfig. This is most likely due to lack of PodCIDR
- reason: NetworkPluginNotReady
  pattern: 'NetworkPluginNotReady|NetworkReady=false|cni config uninitialized|cni plugin not initialized|no networks found'
  headline: the node has no pod network
  fix: Check why the network plugin's pod is not running there. If the cluster has none, install one, such as Flannel or Calico.
  shortFix: check the network plugin
  step: ListPods
  examples:
    - 'container runtime network not ready: NetworkReady=false reason:NetworkPluginNotReady message:cni plugin not initialized'
- reason: NetworkStateUnknown
  pattern: 'network state unknown'
  headline: the kubelet has not checked the network state yet
  fix: Restart the kubelet. If this persists, check its log.
  shortFix: restart the kubelet
  step: RestartKubelet
  examples:
    - network state unknown
- reason: NodeCapacityMissing
  pattern: 'missing node capacity for resources: ([a-z-]+(?:, [a-z-]+)*)'
  key: $1
  headline: the kubelet could not measure the node's $1
  fix: Free space if the node's disk is full, then restart the kubelet.
  shortFix: restart the kubelet
  step: RestartKubelet
  examples:
    - 'missing node capacity for resources: ephemeral-storage'
- reason: CSINodeFailed
  pattern: 'CSINode'
  headline: the kubelet has not written its CSINode object yet
  fix: Restart the kubelet. If this persists, check its log for why the API server rejects the object.
  shortFix: restart the kubelet
  step: RestartKubelet
  examples:
    - CSINode is not yet initialized
- reason: NodeShutdown
  pattern: 'node is shutting down'
  headline: the node is shutting down
  fix: Wait until it is back. If the shutdown was canceled, restart the kubelet.
  shortFix: wait for the node
  step: RestartKubelet
  examples:
    - node is shutting down
- reason: NodeIPInvalid
  pattern: 'node IP: "([^"]{1,60})" not found'
  headline: the node does not have the address $1 in --node-ip
  fix: Correct --node-ip among the kubelet's arguments, then restart the kubelet.
  shortFix: correct --node-ip
  step: RestartKubelet
  examples:
    - 'failed to validate nodeIP: node IP: "192.0.2.1" not found in the host''s network interfaces'
