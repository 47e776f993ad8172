# Why a scheduler's filters rejected nodes, or the pod itself, in any version. Values:
#   plural        marks a reason about nodes: the headline completes "1 node ...", and this completes "2 nodes ..."
#   all           the headline if it applies to all nodes
#   also          advice to add if another reason comes first
#   excludes      the pod is not meant for such nodes, so the reason leads only if no other does
#   controlPlane  ranks after the other reasons that exclude nodes
#   checkable     the nodes' allocatable, labels and taints show whether it still holds
#   detail        which objects say more
- reason: SchedulerQuotaExceeded
  pattern: '(?:[Qq]uota|queue) (\S{1,253}) is (?:more than Max|at quota)|[Ii]nsufficient quotas, quotaName: ([^, ]{1,253})'
  key: $1$2
  headline: the scheduler's quota $1$2 is used up
  fix: Raise the quota, remove other pods that count against it, or request less.
  shortFix: raise the quota
  step: ListElasticQuotas
  examples:
    - Pod ns/a is rejected in PreFilter because ElasticQuota team is more than Max
    - 'Insufficient quotas, quotaName: team, runtime: {"cpu":"1"}, used: {"cpu":"1"}, pod''s request: {"cpu":"1"}, exceedDimensions: [cpu]'
- reason: SchedulerQuotaExceeded
  pattern: 'total ElasticQuota used is more than [Mm]in|queue resource quota insufficient'
  headline: the scheduler's quotas are used up
  fix: Raise the quotas, remove other pods that count against them, or request less.
  shortFix: raise the quota
  examples:
    - Pod ns/a is rejected in PreFilter because total ElasticQuota used is more than min
- reason: TooManyPods
  pattern: 'Insufficient pods|Too many pods|pod number exceeded'
  key: pods
  headline: has reached maxPods
  fix: Check each node's pod capacity, then add a node or raise maxPods.
  shortFix: add nodes, raise maxPods
  step: TopNodes
  values:
    checkable: 'true'
    all: every node has reached maxPods
    plural: have reached maxPods
  examples:
    - Too many pods
- reason: VolumeLimitExceeded
  pattern: 'Insufficient attachable-volumes-\S+|exceed max volume count|(?:^|\s)MaxVolumeCount'
  headline: has reached the volume attachment limit
  fix: Add a node, or run fewer pods with volumes on each.
  shortFix: add a node
  values:
    plural: have reached the volume attachment limit
  examples:
    - node(s) exceed max volume count
- reason: InsufficientResources
  pattern: 'Insufficient ([a-z0-9.-]+/[A-Za-z0-9._-]*[A-Za-z0-9])'
  key: $1
  headline: has insufficient $1
  fix: Check what each node has left, then request less or add a node.
  shortFix: request less or add nodes
  step: TopNodes
  values:
    checkable: 'true'
    plural: have insufficient $1
  examples:
    - Insufficient nvidia.com/gpu
- reason: InsufficientResources
  pattern: 'Node didn''t have enough resource: ([A-Za-z0-9./_-]+)'
  key: $1
  headline: has insufficient $1
  fix: Check what each node has left, then request less or add a node.
  shortFix: request less or add nodes
  step: TopNodes
  values:
    checkable: 'true'
    plural: have insufficient $1
  examples:
    - 'Node didn''t have enough resource: CPU, requested: 500, used: 900, capacity: 1000'
- reason: InsufficientResources
  pattern: 'Insufficient ([A-Za-z0-9._-]*[A-Za-z0-9])'
  key: $1
  headline: has insufficient $1
  fix: Check what each node has left, then request less or add a node.
  shortFix: request less or add nodes
  step: TopNodes
  values:
    checkable: 'true'
    plural: have insufficient $1
  examples:
    - Insufficient cpu
    - Insufficient memory
    - 'No nodes are available that match all of the predicates: Insufficient cpu (1), PodToleratesNodeTaints (2)'
- reason: InsufficientResources
  pattern: 'resource fit failed|(?:^|\s)PodFitsResources'
  headline: has insufficient resources
  fix: Check what each node has left, then request less or add a node.
  shortFix: request less or add nodes
  step: TopNodes
  values:
    checkable: 'true'
    plural: have insufficient resources
  examples:
    - node(s) resource fit failed.
    - Failed for reason PodFitsResources and possibly others
- reason: NodeNotReady
  pattern: 'taint \{node\.kubernetes\.io/not-ready:|(?:^|\s)NodeNotReady|were not ready|unknown condition|(?:^|\s)NodeUnknownCondition'
  headline: is not ready
  fix: Check why the node is not ready, or wait if it is new.
  shortFix: check the nodes
  step: ListNodes
  values:
    checkable: 'true'
    plural: are not ready
  examples:
    - 'node(s) had untolerated taint {node.kubernetes.io/not-ready: }'
    - NodeNotReady
- reason: NodeUnreachable
  pattern: 'taint \{node\.kubernetes\.io/unreachable:'
  headline: is unreachable
  fix: Check why the kubelet does not respond, or replace the node.
  shortFix: check the nodes
  step: ListNodes
  values:
    checkable: 'true'
    plural: are unreachable
  examples:
    - 'node(s) had untolerated taint {node.kubernetes.io/unreachable: }'
- reason: DiskPressure
  pattern: 'taint \{node\.kubernetes\.io/disk-pressure:|(?:^|\s)NodeUnderDiskPressure|had disk pressure|(?:^|\s)NodeOutOfDisk|out of disk'
  headline: has DiskPressure
  fix: Free disk space on the node. It then accepts pods again.
  shortFix: free the node's disk
  step: ListNodes
  values:
    checkable: 'true'
    plural: have DiskPressure
  examples:
    - 'node(s) had untolerated taint {node.kubernetes.io/disk-pressure: }'
    - node(s) had disk pressure
- reason: MemoryPressure
  pattern: 'taint \{node\.kubernetes\.io/memory-pressure:|(?:^|\s)NodeUnderMemoryPressure|had memory pressure'
  headline: has MemoryPressure
  fix: Find what uses the node's memory. It accepts pods again when the pressure ends.
  shortFix: free the node's memory
  step: ListNodes
  values:
    checkable: 'true'
    plural: have MemoryPressure
  examples:
    - 'node(s) had untolerated taint {node.kubernetes.io/memory-pressure: }'
- reason: PIDPressure
  pattern: 'taint \{node\.kubernetes\.io/pid-pressure:|(?:^|\s)NodeUnderPIDPressure|had pid pressure'
  headline: has PIDPressure
  fix: Find what runs so many processes on the node.
  shortFix: free the node's PIDs
  step: ListNodes
  values:
    checkable: 'true'
    plural: have PIDPressure
  examples:
    - 'node(s) had untolerated taint {node.kubernetes.io/pid-pressure: }'
- reason: NetworkUnavailable
  pattern: 'taint \{node\.kubernetes\.io/network-unavailable:|(?:^|\s)NodeNetworkUnavailable|had unavailable network'
  headline: has no pod network yet
  fix: Check why the network plugin's pod is not running there.
  shortFix: check the network plugin
  step: ListNodes
  values:
    checkable: 'true'
    plural: have no pod network yet
  examples:
    - 'node(s) had untolerated taint {node.kubernetes.io/network-unavailable: }'
- reason: NodeUninitialized
  pattern: 'taint \{node\.cloudprovider\.kubernetes\.io/uninitialized:'
  headline: is not initialized by the cloud-controller-manager
  fix: Check that the cloud-controller-manager runs and knows the machine.
  shortFix: check cloud controller
  step: ListSystemPods
  values:
    plural: are not initialized by the cloud-controller-manager
  examples:
    - 'node(s) had untolerated taint {node.cloudprovider.kubernetes.io/uninitialized: true}'
- reason: NodeUnschedulable
  pattern: 'taint \{node\.kubernetes\.io/unschedulable:|were unschedulable|(?:^|\s)NodeUnschedulable'
  headline: is cordoned
  fix: Uncordon the nodes that may accept pods again.
  shortFix: uncordon a node
  step: ListNodes
  values:
    checkable: 'true'
    plural: are cordoned
  examples:
    - node(s) were unschedulable
- reason: UntoleratedTaint
  pattern: 'taint \{(node-role\.kubernetes\.io/(?:control-plane|master)):'
  key: $1
  headline: is in the control plane
  fix: Add a worker node. If the control plane may run workloads, as on a test cluster, remove its taint.
  shortFix: add a worker node
  step: UntaintControlPlane
  values:
    excludes: 'true'
    checkable: 'true'
    all: there are only control plane nodes, which are tainted
    controlPlane: 'true'
    plural: are in the control plane
  examples:
    - 'node(s) had untolerated taint {node-role.kubernetes.io/control-plane: }'
    - 'node(s) had taint {node-role.kubernetes.io/master: }, that the pod didn''t tolerate'
- reason: NodeBeingRemoved
  pattern: 'taint \{(?:ToBeDeletedByClusterAutoscaler|karpenter\.sh/(?:disrupted|disruption)):'
  headline: is being removed by an autoscaler
  fix: 'Wait: the autoscaler adds a node if no other fits the pod.'
  shortFix: wait for the autoscaler
  step: ListNodes
  values:
    checkable: 'true'
    plural: are being removed by an autoscaler
  examples:
    - 'node(s) had untolerated taint {ToBeDeletedByClusterAutoscaler: 1766397600}'
- reason: NodeAgentNotReady
  pattern: 'taint \{(?:node\.)?([a-z0-9.-]{1,100})/agent-not-ready:'
  key: $1
  headline: is waiting for the $1 agent
  fix: Wait if the node is new. Otherwise check why the $1 pod, which removes the taint, is not running there.
  shortFix: check the node agent
  step: ListAllPods
  values:
    checkable: 'true'
    plural: are waiting for the $1 agent
  examples:
    - 'node(s) had untolerated taint {node.cilium.io/agent-not-ready: }'
- reason: NodeUnregistered
  pattern: 'taint \{karpenter\.sh/unregistered:'
  headline: is not yet registered by Karpenter
  fix: Wait if the node is new. Otherwise check Karpenter's log.
  shortFix: wait for Karpenter
  step: ListNodes
  values:
    checkable: 'true'
    plural: are not yet registered by Karpenter
  examples:
    - 'node(s) had untolerated taint {karpenter.sh/unregistered: }'
- reason: UntoleratedTaint
  pattern: 'taint \{eks\.amazonaws\.com/compute-type:'
  key: eks.amazonaws.com/compute-type
  headline: is reserved for one Fargate pod
  fix: Select the pod's namespace and labels in a Fargate profile and recreate the pod, or add an EC2 node.
  shortFix: add a Fargate profile
  values:
    excludes: 'true'
    checkable: 'true'
    plural: are reserved for one Fargate pod
  examples:
    - 'node(s) had untolerated taint {eks.amazonaws.com/compute-type: fargate}'
- reason: UntoleratedTaint
  pattern: 'taint \{CriticalAddonsOnly:'
  key: CriticalAddonsOnly
  headline: is reserved for system pods (CriticalAddonsOnly)
  fix: 'Add a node pool for workloads: AKS and EKS reserve this one for system pods.'
  shortFix: add a node pool
  step: ListNodes
  values:
    excludes: 'true'
    checkable: 'true'
    plural: are reserved for system pods (CriticalAddonsOnly)
  examples:
    - 'node(s) had untolerated taint {CriticalAddonsOnly: true}'
- reason: UntoleratedTaint
  pattern: 'taint \{(nvidia\.com/gpu|amd\.com/gpu):'
  key: $1
  headline: is reserved for GPU pods
  fix: 'Add a node for other pods. If this pod needs a GPU, request $1: GKE and others then add the toleration.'
  shortFix: add a toleration
  step: ListTaints
  values:
    excludes: 'true'
    checkable: 'true'
    plural: are reserved for GPU pods
  examples:
    - 'node(s) had untolerated taint {nvidia.com/gpu: present}'
- reason: UntoleratedTaint
  pattern: 'taint \{([^:}]{1,320}):'
  key: $1
  headline: has the untolerated taint $1
  fix: Add a toleration for the taint $1 if the pod belongs there, or add a node without it.
  shortFix: add a toleration
  step: ListTaints
  values:
    excludes: 'true'
    checkable: 'true'
    tolerable: 'true'
    plural: have the untolerated taint $1
  examples:
    - 'node(s) had taint {a: b}, that the pod didn''t tolerate'
    - 'node(s) had taint {c: d}, that the pod didn''t tolerate'
    - 'node(s) had untolerated taint {team: a}'
- reason: UntoleratedTaint
  pattern: '(?:had|has|untolerated) taint|(?:^|\s)PodToleratesNodeTaints'
  headline: has untolerated taints
  fix: Add a toleration for one of the taints, or add a node without them.
  shortFix: add a toleration
  step: ListTaints
  values:
    excludes: 'true'
    checkable: 'true'
    tolerable: 'true'
    plural: have untolerated taints
  examples:
    - node(s) had taints that the pod didn't tolerate
- reason: NodeAffinityMismatch
  pattern: 'Pod''s node affinity|node affinity/selector|match node selector|(?:^|\s)MatchNodeSelector|enforced node affinity|satisfy plugin(?:\(s\))? \[?NodeAffinity(?:[\],.]|$)'
  headline: does not match the node selector or affinity
  fix: Compare the nodes' labels with the pod's nodeSelector and node affinity, and correct one of them.
  shortFix: match a node's labels
  step: ListLabels
  values:
    excludes: 'true'
    checkable: 'true'
    detail: NodeLabels
    all: no node matches the pod's node selector or affinity
    plural: do not match the node selector or affinity
  examples:
    - node(s) didn't match Pod's node affinity/selector
    - MatchNodeSelector
    - node(s) didn't match node selector
- reason: NodeNameMismatch
  pattern: 'requested (?:node name|hostname)|(?:^|\s)HostName'
  headline: is not the requested node
  fix: Correct the node name in the pod template.
  shortFix: correct the node name
  step: ListNodes
  values:
    excludes: 'true'
    all: no node has the requested name
    plural: are not the requested node
  examples:
    - node(s) didn't match the requested hostname
- reason: PodAntiAffinityConflict
  pattern: 'satisfy existing pods anti-affinity|(?:^|\s)ExistingPodsAntiAffinityRulesNotMatch'
  headline: is excluded by another pod's anti-affinity
  fix: Add a node, or make the other pods' anti-affinity a preference.
  shortFix: relax the anti-affinity
  values:
    detail: AntiAffinity
    plural: are excluded by another pod's anti-affinity
  examples:
    - node(s) didn't satisfy existing pods anti-affinity rules
    - ExistingPodsAntiAffinityRulesNotMatch
- reason: PodAntiAffinityConflict
  pattern: 'match pod anti-affinity|match pod affinity/anti-affinity|(?:^|\s)MatchInterPodAffinity|(?:^|\s)PodAntiAffinityRulesNotMatch'
  headline: is excluded by the pod's anti-affinity
  fix: 'Add a node, or make the anti-affinity a preference. During a rollout, let old pods terminate first (maxSurge: 0, maxUnavailable: 1).'
  shortFix: relax the anti-affinity
  values:
    detail: AntiAffinity
    plural: are excluded by the pod's anti-affinity
  examples:
    - node(s) didn't match pod anti-affinity rules
    - node(s) didn't match pod affinity/anti-affinity
    - MatchInterPodAffinity
- reason: PodAffinityMismatch
  pattern: 'match pod affinity rules|(?:^|\s)PodAffinityRulesNotMatch|pod affinity terms conflict'
  headline: does not match the pod affinity
  fix: Check where the pods that the affinity selects run, or make the affinity a preference.
  shortFix: relax the pod affinity
  values:
    detail: Affinity
    all: no node matches the pod affinity
    also: 'Pod affinity excludes other nodes: move the pod that it selects to a node with capacity, or make it a preference.'
    plural: do not match the pod affinity
  examples:
    - node(s) didn't match pod affinity rules
- reason: TopologyLabelMissing
  pattern: 'topology spread constraints \(missing required label\)'
  headline: lacks the topologyKey label of the topology spread
  fix: Add the topologyKey label to the nodes, or correct it in the pod template.
  shortFix: correct the topologyKey
  step: ListLabels
  values:
    plural: lack the topologyKey label of the topology spread
  examples:
    - node(s) didn't match pod topology spread constraints (missing required label)
- reason: TopologySpreadViolated
  pattern: 'topology spread'
  headline: does not satisfy the topology spread
  fix: Add a node in the domain with the fewest pods, raise maxSkew, or set whenUnsatisfiable to ScheduleAnyway.
  shortFix: relax the topology spread
  values:
    detail: Spread
    plural: do not satisfy the topology spread
  examples:
    - node(s) didn't match pod topology spread constraints
- reason: ServiceAffinityMismatch
  pattern: '(?:^|\s)CheckServiceAffinity|match service affinity'
  headline: does not match the scheduler's serviceAffinity
  fix: 'Give these nodes the label of the Service''s other nodes (on OpenShift 3: region), as the scheduler policy serviceAffinity requires.'
  shortFix: label the nodes
  step: ListLabels
  values:
    plural: do not match the scheduler's serviceAffinity
  examples:
    - CheckServiceAffinity
- reason: NodeLabelMissing
  pattern: '(?:^|\s)CheckNodeLabelPresence|have the requested labels'
  headline: lacks a label that the scheduler policy requires
  fix: Give the nodes the label that labelsPresence in the scheduler policy names.
  shortFix: label the nodes
  step: ListLabels
  values:
    plural: lack a label that the scheduler policy requires
  examples:
    - node(s) didn't have the requested labels
- reason: HostPortConflict
  pattern: 'free ports|(?:^|\s)PodFitsHostPorts'
  headline: has the hostPort in use
  fix: 'Remove the hostPort, or add a node. During a rollout, let old pods terminate first (maxSurge: 0, maxUnavailable: 1).'
  shortFix: free the hostPort
  values:
    checkable: 'true'
    plural: have the hostPort in use
  examples:
    - node(s) didn't have free ports for the requested pod ports
- reason: VolumeNodeAffinityConflict
  pattern: 'volume node affinity conflict|PersistentVolume''s node affinity|satisfy plugin\(s\) \[[^\]]{0,100}VolumeBinding|satisfy plugin VolumeBinding|(?:^|\s)VolumeNodeAffinityConflict|no available volume zone|(?:^|\s)NoVolumeZoneConflict'
  headline: does not match the volume's node affinity
  fix: 'The volume is in one zone or on one node: free capacity or add a node there.'
  shortFix: add a node at the volume
  step: ListClaims
  values:
    detail: VolumeTopology
    also: A new node must be where the volume is.
    plural: do not match the volume's node affinity
  examples:
    - node(s) had volume node affinity conflict
    - node(s) didn't match PersistentVolume's node affinity
    - node(s) didn't satisfy plugin(s) [NodeAffinity VolumeBinding] simultaneously
- reason: UnboundPVC
  pattern: 'find available persistent volumes|(?:^|\s)VolumeBindingNoMatch|(?:^|\s)CheckVolumeBinding'
  headline: has no available PersistentVolume for the PVC
  fix: Create a matching PersistentVolume, or give the PVC a StorageClass that provisions one.
  shortFix: bind the PVC
  step: ListClaims
  values:
    detail: UnboundClaim
    all: no PersistentVolume is available for the PVC
    plural: have no available PersistentVolume for the PVC
  examples:
    - node(s) didn't find available persistent volumes to bind
- reason: InsufficientStorage
  pattern: 'enough free storage'
  headline: has insufficient storage for the volume
  fix: Free storage capacity, or request a smaller volume.
  shortFix: request less storage
  step: ListClaims
  values:
    plural: have insufficient storage for the volume
  examples:
    - node(s) did not have enough free storage
- reason: ReadWriteOncePodConflict
  pattern: '(?:^|\s)ReadWriteOncePod'
  headline: is blocked by a ReadWriteOncePod volume in use
  fix: Stop the other pod that uses the volume, or recreate the PVC as ReadWriteOnce.
  shortFix: stop the other pod
  step: ListClaims
  values:
    detail: ClaimInUse
    all: another pod uses the ReadWriteOncePod volume
    plural: are blocked by a ReadWriteOncePod volume in use
  examples:
    - node has pod using PersistentVolumeClaim with the same name and ReadWriteOncePod access mode
- reason: DiskConflict
  pattern: 'no available disk|(?:^|\s)NoDiskConflict'
  headline: has the disk in use by another pod
  fix: Stop the other pod that uses the disk, or give this pod its own disk.
  shortFix: stop the other pod
  values:
    plural: have the disk in use by another pod
  examples:
    - node(s) had no available disk
- reason: InsufficientDevices
  pattern: 'cannot allocate all claims|resourceclaim not available on the node'
  headline: has no free device for the ResourceClaims
  fix: Check which devices the nodes offer, and which claims have them.
  shortFix: free or add devices
  step: ListDevices
  values:
    all: no node has a free device for the ResourceClaims
    plural: have no free device for the ResourceClaims
  examples:
    - cannot allocate all claims
- reason: PersistentVolumeNotFound
  pattern: 'pvc\(s\) bound to non-existent pv'
  headline: 'is unavailable: the PVC''s PersistentVolume is gone'
  fix: Restore the PersistentVolume, or recreate the PVC. A new PVC has none of the old data.
  shortFix: recreate the PVC
  step: ListClaims
  values:
    plural: 'are unavailable: the PVC''s PersistentVolume is gone'
  examples:
    - node(s) unavailable due to one or more pvc(s) bound to non-existent pv(s)
- reason: NodeFeatureMissing
  pattern: 'required features'
  headline: lacks a kubelet feature that the pod requires
  fix: Update the kubelets, or remove the feature from the pod.
  shortFix: update the kubelets
  step: ListNodes
  values:
    plural: lack a kubelet feature that the pod requires
  examples:
    - node(s) didn't match Pod's required features
- reason: CSIDriverNotRegistered
  pattern: '(\S+) CSI driver is not installed'
  key: $1
  headline: lacks the CSI driver $1
  fix: 'Check why the driver''s pod is not running there: it may not tolerate the node''s taints.'
  shortFix: check the CSI driver
  values:
    plural: lack the CSI driver $1
  examples:
    - ebs.csi.aws.com CSI driver is not installed on the node
- reason: PVCNotFound
  pattern: 'persistentvolumeclaim "([^"]{1,253})" not found'
  key: $1
  headline: PersistentVolumeClaim $1 not found
  fix: 'Create it, or correct its name in the pod template. These exist:'
  shortFix: create the PVC
  step: ListClaims
  values:
    detail: StatefulSetClaim
  examples:
    - persistentvolumeclaim "data" not found
- reason: PersistentVolumeNotFound
  pattern: 'persistentvolumeclaim "([^"]{1,253})" bound to non-existent'
  key: $1
  headline: PVC $1 is bound to a PersistentVolume that is gone
  fix: Restore the PersistentVolume, or recreate the PVC. A new PVC has none of the old data.
  shortFix: recreate the PVC
  step: ListClaims
  examples:
    - persistentvolumeclaim "data" bound to non-existent persistentvolume "pv-a"
- reason: UnboundPVC
  pattern: 'unbound immediate PersistentVolumeClaims|unbound PersistentVolumeClaims|PersistentVolumeClaim is not bound'
  headline: the pod's PVC is not bound
  fix: Check the PVC's events, its StorageClass and the provisioner.
  shortFix: bind the PVC
  step: DescribeClaims
  values:
    detail: UnboundClaim
  examples:
    - 'PersistentVolumeClaim is not bound: "data" (repeated 5 times)'
    - pod has unbound immediate PersistentVolumeClaims.
    - pod has unbound immediate PersistentVolumeClaims
- reason: UnboundPVC
  pattern: 'binding volumes|provisioning failed'
  headline: the pod's volume was not provisioned
  fix: Check the PVC's events for the provisioner's error.
  shortFix: bind the PVC
  step: DescribeClaims
  values:
    detail: UnboundClaim
  examples:
    - 'running PreBind plugin "VolumeBinding": binding volumes: timed out waiting for the condition'
- reason: DeviceClassNotFound
  pattern: 'device class (\S{1,253}) does not exist'
  key: $1
  headline: DeviceClass $1 not found
  fix: Install the driver that provides the class, or correct its name in the ResourceClaim.
  shortFix: create the DeviceClass
  step: ListDeviceClasses
  examples:
    - 'request "req-0": device class gpu.nvidia.com does not exist'
- reason: PVCBeingDeleted
  pattern: 'persistentvolumeclaim "([^"]{1,253})" is being deleted'
  key: $1
  headline: PVC $1 is being deleted
  fix: 'It is removed when its last pod has terminated. Then delete this pod: a StatefulSet recreates both. Otherwise recreate the PVC.'
  shortFix: recreate the PVC
  step: ListClaims
  examples:
    - persistentvolumeclaim "data" is being deleted
- reason: EphemeralPVCNotCreated
  pattern: 'ephemeral volume controller to create the persistentvolumeclaim "([^"]{1,253})"'
  headline: the ephemeral volume's PVC $1 is not created yet
  fix: Check the pod's events, and that kube-controller-manager runs.
  shortFix: check controller manager
  step: ListControllerManager
  examples:
    - waiting for ephemeral volume controller to create the persistentvolumeclaim "a-tmp"
- reason: StorageClassNotFound
  pattern: 'storageclass(?:es)?(?:\.storage\.k8s\.io)? "([^"]{1,253})" not found'
  key: $1
  headline: the PVC's StorageClass $1 was not found
  fix: Create the StorageClass, or recreate the PVC with an existing one.
  shortFix: create the StorageClass
  step: ListStorageClasses
  examples:
    - storageclass.storage.k8s.io "fast" not found
- reason: EphemeralPVCConflict
  pattern: 'PVC \S{1,80}?/(\S{1,253}) was not created for pod'
  headline: another PVC has the name of the pod's ephemeral volume
  fix: Rename the pod's volume, or delete PVC $1 if nothing needs its data.
  shortFix: rename the volume
  step: ListClaims
  examples:
    - PVC ns/a-tmp was not created for pod ns/a (pod is not owner)
- reason: ResourceClaimNotFound
  pattern: 'resourceclaim\S{0,40} "([^"]{1,253})" not found|could not find \S{0,20}ResourceClaim "(?:[^"/]{1,63}/)?([^"]{1,253})"'
  key: $1$2
  headline: ResourceClaim $1$2 not found
  fix: 'Create it, or correct its name in the pod template. These exist:'
  shortFix: create the ResourceClaim
  step: ListResourceClaims
  examples:
    - resourceclaim.resource.k8s.io "gpu" not found
    - could not find v1/ResourceClaim "ns/gpu"
- reason: ResourceClaimInUse
  pattern: 'resource ?claim in use|(?i)resource ?claim (?:\S{1,253} )?is (?:in the process of )?being allocated|resourceclaim of preempted pods'
  headline: another pod uses the ResourceClaim
  fix: Wait for that pod to terminate, or give each pod its own claim (resourceClaimTemplateName).
  shortFix: use a claim template
  step: ListResourceClaims
  examples:
    - resource claim ns/gpu is in the process of being allocated
- reason: ResourceClaimNotCreated
  pattern: '(?i)create the resourceclaim|ResourceClaim not created'
  headline: the ResourceClaim is not created yet
  fix: Check that the pod's ResourceClaimTemplate exists.
  shortFix: check the claim template
  step: ListResourceClaims
  examples:
    - waiting for dynamic resource controller to create the resourceclaim "a-gpu"
- reason: NoNodes
  pattern: 'no nodes available to schedule pods'
  headline: the cluster has no nodes
  fix: Add a node, or check why new nodes have not registered.
  shortFix: add a node
  step: ListNodes
  examples:
    - no nodes available to schedule pods
- reason: SidecarsUnsupported
  pattern: 'restartable init container and the SidecarContainers feature is disabled'
  headline: the scheduler does not support sidecar init containers
  fix: Update the control plane to 1.29 or later, or make the sidecar a regular container.
  shortFix: update the control plane
  examples:
    - Pod has a restartable init container and the SidecarContainers feature is disabled
- reason: ExtenderFailed
  pattern: 'extender at URL (\S{1,200}), code|Post "([^"]{1,200}/(?:filter|bind|prioritize|preempt|predicates))"'
  key: $1$2
  headline: a scheduler extender failed
  fix: 'Check the service at $1$2: the scheduler calls it for each pod.'
  shortFix: check the extender
  examples:
    - 'Post "http://localhost:9999/scheduler/filter": dial tcp 127.0.0.1:9999: connect: connection refused'
- reason: AlreadyAssigned
  pattern: 'pod \S{1,253} is already assigned to node'
  headline: the pod is already assigned to a node
  fix: Check whether two schedulers serve the pod's schedulerName.
  shortFix: check the schedulers
  examples:
    - 'binding rejected: running Bind plugin "DefaultBinder": pod a is already assigned to node "n1"'
- reason: WebhookDenied
  pattern: 'admission webhook "([^"]{1,253})" denied the request'
  key: $1
  headline: webhook $1 denied the pod's binding
  fix: Correct what the webhook's message names.
  shortFix: satisfy the policy
  examples:
    - 'running Bind plugin "DefaultBinder": admission webhook "validate.example.com" denied the request: no'
- reason: WebhookUnavailable
  pattern: 'failed calling webhook "([^"]{1,253})"'
  key: $1
  headline: webhook $1 does not respond
  fix: Check why the webhook's pods are not running, or delete its configuration if it is left over.
  shortFix: check the webhook's pods
  step: ListWebhooks
  examples:
    - 'running Bind plugin "DefaultBinder": Internal error occurred: failed calling webhook "mutate.example.com": Post "https://a.b.svc:443/m": EOF'
- reason: BindingTimeout
  pattern: '(?i)(?:binding rejected|running Bind plugin|binding pod|/binding).{0,600}(?:deadline exceeded|timed? ?out|connection refused|EOF|etcdserver|TLS handshake|too many requests)'
  headline: binding the pod to its node timed out
  fix: The scheduler retries. If this persists, check whether the API server and etcd are overloaded.
  shortFix: check the API server
  step: CheckAPIServer
  examples:
    - 'binding rejected: running Bind plugin "DefaultBinder": Post "https://192.0.2.1:6443/api/v1/namespaces/ns/pods/a/binding": context deadline exceeded'
- reason: CSINodeNotFound
  pattern: '(?i)csinode\S{0,20} "?([^" ]{1,253}?)"? not found'
  key: $1
  headline: node $1 has no CSINode yet
  fix: Check why the CSI driver's pod is not running there.
  shortFix: check the CSI driver
  examples:
    - 'running "NodeVolumeLimits" filter plugin: csinode.storage.k8s.io "n1" not found'
- reason: NodeNotFound
  pattern: 'nodeinfo not found for node name|node "?[^" ]{1,253}"? not found'
  headline: the node chosen for the pod is gone
  fix: The scheduler retries with the remaining nodes. If it does not, check its log.
  shortFix: wait for the retry
  examples:
    - nodeinfo not found for node name "n1"
- reason: PodGroupIncomplete
  pattern: 'enough sibling pods, current pods number: ([0-9]{1,9}), minMember of \w{1,9}: ([0-9]{1,9})'
  headline: the pod group has $1 of the $2 pods that it needs
  fix: Check why the other pods were not created, or lower minMember.
  shortFix: check the pod group
  step: ListPodGroups
  examples:
    - 'pre-filter pod a cannot find enough sibling pods, current pods number: 2, minMember of group: 4'
- reason: PodGroupIncomplete
  pattern: 'enough sibling pods|has not been created yet|to meet its quorum|have at least one ready child group'
  headline: the pod group does not have all its pods yet
  fix: Check why the other pods were not created, or lower the group's minimum.
  shortFix: check the pod group
  step: ListPodGroups
  examples:
    - pod group "train" or one of its composite pod group ancestors has not been created yet
- reason: PodGroupUnschedulable
  pattern: '(?i)pod ?group is not ready|waiting on permit|minimum threshold|PodGroup \S{1,253} gets rejected|podGroup \S{1,253} failed recently|resource gap|tasks? in gang unschedulable|minAvailable|\sgang\s'
  headline: the pods of the group do not all fit at once
  fix: 'They only start together: add capacity for all of them, request less, or lower minAvailable or minMember.'
  shortFix: add nodes for the group
  examples:
    - '3/3 tasks in gang unschedulable: pod group is not ready, 3 minAvailable, 3 Pending'
    - 'pod "a" rejected while waiting on permit: rejected due to timeout after waiting 1m0s at plugin Coscheduling'
- reason: GPUNodeUnregistered
  pattern: 'node unregistered'
  headline: has no GPU registered with HAMi
  fix: Check that HAMi's device plugin runs there.
  shortFix: check HAMi's plugin
  values:
    plural: have no GPU registered with HAMi
  examples:
    - node unregistered
- reason: InsufficientGPU
  pattern: '(?:^|\s)NodeUnfitPod'
  headline: has no GPU with enough free capacity
  fix: Check the pod's FilteringFailed events, then request less GPU memory or cores, or add a node.
  shortFix: request less GPU
  step: ListFilteringEvents
  values:
    plural: have no GPU with enough free capacity
  examples:
    - NodeUnfitPod
- reason: NUMAAlignmentFailed
  pattern: 'cannot align (?:pod|container)'
  headline: has no NUMA node that fits the pod
  fix: Request no more than one NUMA node has, or add a node.
  shortFix: fit one NUMA node
  step: ListNUMANodes
  values:
    plural: have no NUMA node that fits the pod
  examples:
    - 'cannot align container: app'
