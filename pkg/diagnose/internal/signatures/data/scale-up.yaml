# Why the Cluster Autoscaler or Karpenter adds no node for a pending pod. Of several node groups, the one that
# comes closest to fitting counts: its size before its instance types, and those before labels and taints.
# The errors of a cloud are in karpenter-launch.yaml. {pool} stands for the NodePool.
- reason: MaxNodeGroupSize
  pattern: 'max node group size reached'
  headline: the node group is at its maximum size
  fix: Raise the maximum size of the node group that fits the pod.
  shortFix: raise the group's maximum
  examples:
    - 'pod didn''t trigger scale-up: 2 node(s) didn''t match Pod''s node affinity/selector, 1 max node group size reached'
- reason: NodePoolLimitExceeded
  pattern: 'node limits have been exhausted for nodepool'
  headline: the NodePool is at its node limit
  fix: Raise limits.nodes of {pool}.
  shortFix: raise the NodePool limits
  examples:
    - Failed to schedule pod, node limits have been exhausted for nodepool (NodePool=default)
- reason: MaxClusterSize
  pattern: 'max cluster (\S.{0,60}?) limit reached'
  headline: the autoscaler is at its cluster-wide limit
  fix: Raise the autoscaler's limit of $1 for the whole cluster (--cores-total, --memory-total, --max-nodes-total; on GKE that of node auto-provisioning).
  shortFix: raise autoscaler limits
  examples:
    - 'pod didn''t trigger scale-up: 1 max cluster cpu, memory limit reached'
- reason: NodePoolLimitExceeded
  pattern: 'exceed limits for (?:nodepool|provisioner)(?:: "| \(NodePool=)([^")]{1,253})'
  headline: the NodePool is at its limit
  fix: Raise spec.limits of $1, or check status.resources for what uses them.
  shortFix: raise the NodePool limits
  examples:
    - 'Failed to schedule pod, all available instance types exceed limits for nodepool: "default"'
    - Failed to schedule pod, all available instance types exceed limits for nodepool (NodePool=default)
- reason: NodePoolLimitExceeded
  pattern: 'would exceed (?:the )?limits?|limits? (?:for|of) (?:provisioner|nodepool)|exceed (?:limits|provisioner limits)'
  headline: the Provisioner is at its limit
  fix: Raise Karpenter's limits for its nodes.
  shortFix: raise the NodePool limits
  examples:
    - Failed to schedule pod, all available instance types exceed provisioner limits
- reason: ScaleUpBackoff
  pattern: 'in backoff after failed scale-up'
  headline: the last scale-up failed
  fix: Check the FailedScaleUp events for why the last node was not created.
  shortFix: see FailedScaleUp events
  examples:
    - 'pod didn''t trigger scale-up: 1 in backoff after failed scale-up'
- reason: NodeGroupNotReady
  pattern: 'not ready for scale-up'
  headline: the node group is not ready for scale-up
  fix: Check why nodes of that group are not ready or have not registered.
  shortFix: check the node group
  examples:
    - 'pod didn''t trigger scale-up: 1 not ready for scale-up'
- reason: NoOffering
  pattern: 'no instance type (?:has|had) the required offering|had enough resources, had a required offering'
  headline: the cloud offers no matching instance type
  fix: Allow {pool} more instance types or zones, or on-demand as well as spot.
  shortFix: allow more instance types
  examples:
    - incompatible with nodepool "a", no instance type has the required offering, requirements=x
    - incompatible with provisioner "a", no instance type satisfied resources {"cpu":"1"} and requirements x (no instance type has the required offering)
    - no instance type which met the scheduling requirements and had enough resources, had a required offering, requirements=x
- reason: ReservationFull
  pattern: 'reserved offerings? (?:is|are) (?:full|available, but could not be reserved)'
  headline: the capacity reservation is full
  fix: Wait for capacity, or allow on-demand in {pool} (karpenter.sh/capacity-type).
  shortFix: allow on-demand capacity
  examples:
    - all compatible reserved offerings are full and no on-demand or spot fallback is available
- reason: MinValuesUnmet
  pattern: 'minValues'
  headline: the NodePool's minValues cannot be met
  fix: Lower minValues in the requirements of {pool}, or allow more instance types.
  shortFix: lower minValues
  examples:
    - NodePool couldn't meet minValues requirements, no instance type met all requirements
- reason: NoInstanceType
  pattern: 'filtered out all (?:compatible )?available instance types'
  headline: the NodePool's requirements exclude all instance types
  fix: Widen the requirements of {pool}.
  shortFix: widen the NodePool
  examples:
    - nodepool requirements filtered out all available instance types
- reason: VolumeLimitExceeded
  pattern: 'would exceed volume limit'
  headline: no instance type allows that many volumes
  fix: Give the pod fewer volumes, or allow {pool} instance types that attach more.
  shortFix: use fewer volumes
  examples:
    - would exceed volume limit for all instance type options
- reason: NoInstanceType
  pattern: '"vpc\.amazonaws\.com/pod-eni":.*enough resources'
  headline: Karpenter knows no instance type with pod-eni
  fix: 'Security groups for pods need pod-eni: set aws.enablePodENI up to Karpenter 0.32; later, allow instance types that have it.'
  shortFix: allow more instance types
  examples:
    - no instance type satisfied resources {"cpu":"530m","pods":"4","vpc.amazonaws.com/pod-eni":"1"} and requirements x (no instance type has enough resources)
- reason: NoInstanceType
  pattern: '"([a-z0-9-]{1,63}\.[a-z0-9.-]{1,200}/[A-Za-z0-9._-]{1,63})":"[0-9]{1,9}"[^}]{0,300}\}.*enough resources|enough resources, requirements=.*"([a-z0-9-]{1,63}\.[a-z0-9.-]{1,200}/[A-Za-z0-9._-]{1,63})":'
  headline: no instance type has enough $1$2
  fix: Allow {pool} instance types with enough $1$2, or request less. If only a device plugin adds that resource, declare it in a NodeOverlay.
  shortFix: allow more instance types
  examples:
    - no instance type satisfied resources {"cpu":"530m","nvidia.com/gpu":"1","pods":"4"} and requirements x (no instance type has enough resources)
    - no instance type has enough resources, requirements=x, resources={"cpu":"530m","nvidia.com/gpu":"1","pods":"4"}
- reason: NoInstanceType
  pattern: '"ephemeral-storage":"([^"]{1,30})".*no instance type has enough resources|no instance type has enough resources, .*"ephemeral-storage":"([^"]{1,30})"'
  headline: no new node has the cpu, memory and ephemeral-storage
  fix: The node class of {pool} sets the disk, so check that it has $1$2 of ephemeral-storage. If it has, request less cpu or memory, or allow more instance sizes.
  shortFix: check the node's disk
  examples:
    - no instance type has enough resources, requirements=x, resources={"cpu":"2","ephemeral-storage":"150Gi"}
- reason: NoInstanceType
  pattern: 'no instance type (?:has enough resources|which had enough resources|met the scheduling requirements or had enough resources)|the required offering had the required resources'
  headline: no allowed instance type is large enough
  fix: 'Allow {pool} larger instance types, or request less: the pod and the DaemonSets must fit together.'
  shortFix: allow larger instances
  examples:
    - no instance type has enough resources, requirements=x
    - no instance type which met the scheduling requirements and the required offering had the required resources
- reason: NoInstanceType
  pattern: 'no instance type (?:met|type)|met the scheduling requirements'
  headline: no allowed instance type meets the pod's requirements
  fix: Compare the pod's selectors (architecture, zone, type) with the requirements and subnets of {pool}, and widen one.
  shortFix: widen the NodePool
  examples:
    - no instance type satisfied resources {"cpu":"1"} and requirements x (no instance type met the scheduling requirements or had a required offering)
    - no instance type met all requirements, requirements=x
- reason: NoInstanceType
  pattern: 'no instance type satisfied resources'
  headline: no allowed instance type fits the pod
  fix: 'Allow {pool} larger or other instance types, or request less: the pod and the DaemonSets must fit together.'
  shortFix: allow larger instances
  examples:
    - no instance type satisfied resources {"cpu":"1"} and requirements x
- reason: HostPortConflict
  pattern: 'pod hostport conflicts with existing hostport configuration .{0,200}?hostport-port=([0-9]{1,5})'
  headline: a DaemonSet would take hostPort $1 on a new node
  fix: Give the pod another hostPort than $1, or keep that DaemonSet off {pool}.
  shortFix: change the hostPort
  examples:
    - pod hostport conflicts with existing hostport configuration (existing-hostport-ip=0.0.0.0, existing-hostport-port=9100) (NodePool=default)
- reason: NoNodePool
  pattern: 'no (?:nodepools|provisioners) found'
  headline: Karpenter has no NodePool
  fix: Create a NodePool, or check why the existing one is not ready.
  shortFix: create a NodePool
  examples:
    - no nodepools found
- reason: NewNodeTooSmall
  pattern: 'wouldn''t fit if a new node is added\)(?:: [0-9]+ Insufficient [a-z./-]+(?:, [0-9]+ Insufficient [a-z./-]+)*)?$|scale-up: [0-9]+ Insufficient'
  headline: a new node would be too small as well
  fix: 'Request less, or give the autoscaler larger instance types: the pod would not fit a new node either.'
  shortFix: request less
  examples:
    - 'pod didn''t trigger scale-up: 1 Insufficient memory'
    - pod didn't trigger scale-up (it wouldn't fit if a new node is added)
- reason: TopologyUnsatisfiable
  pattern: 'unsatisfiable topology constraint for ([a-z -]{1,40}), key=([^\s,()]{1,300})'
  headline: a new node would not meet the pod's $1
  fix: 'No node that Karpenter can create meets the $1 over $2: allow {pool} more domains, or make the constraint a preference.'
  shortFix: relax the constraint
  examples:
    - unsatisfiable topology constraint for pod anti-affinity, key=kubernetes.io/hostname (counts = map[])
- reason: UnknownLabel
  pattern: 'label "([^"]{1,300})" does not have known values \(typo of "([^"]{1,300})"'
  headline: the pod selects a label with a typo
  fix: 'Correct the label $1 in the pod template: Karpenter suggests $2.'
  shortFix: correct the label
  values:
    names: labels
  examples:
    - incompatible requirements, label "node-pol" does not have known values (typo of "node-pool"?)
- reason: UnknownLabel
  pattern: 'label "([^"]{1,300})" does not have known values'
  headline: no new node has a label that the pod selects
  fix: Add the label $1 to {pool} (spec.template.metadata.labels), which replaces its nodes, or remove it from the pod template.
  shortFix: label the NodePool
  values:
    names: labels
  examples:
    - incompatible requirements, label "team" does not have known values
- reason: PodAffinityUnsatisfiable
  pattern: 'key ([^\s,]{1,300}), \S{1,300} DoesNotExist not in '
  headline: a new node would not meet the pod affinity
  fix: 'No new node can meet the required affinity to other pods over $1: free capacity where those pods run, or make it a preference.'
  shortFix: relax the pod affinity
  examples:
    - key kubernetes.io/hostname, kubernetes.io/hostname DoesNotExist not in kubernetes.io/hostname In [hostname-placeholder-0001]
- reason: HostnameRequired
  pattern: 'key kubernetes\.io/hostname,'
  headline: the pod requires one node by hostname
  fix: 'The pod or its local volume requires one node by name, which no new node has: free capacity on that node, or remove the requirement.'
  shortFix: free that node's capacity
  examples:
    - key kubernetes.io/hostname, kubernetes.io/hostname In [n1] not in kubernetes.io/hostname In [hostname-placeholder-0001]
- reason: VolumeZoneUnavailable
  pattern: 'incompatible volume requirements, key ([^\s,]{1,300}), \S+ In \[([^\]]{1,300})\]'
  headline: no new node can be where the pod's volume is
  fix: The pod's volume or its StorageClass needs $2 for $1. Allow that in the requirements of {pool}, and in any selector of the pod.
  shortFix: allow the volume's zone
  examples:
    - incompatible volume requirements, key topology.kubernetes.io/zone, topology.kubernetes.io/zone In [b] not in topology.kubernetes.io/zone In [a]
- reason: IncompatibleRequirements
  pattern: 'key ([^\s,]{1,300}), [^;]{1,300}? not in '
  headline: no NodePool allows the labels that the pod selects
  fix: Allow the pod's $1 in the requirements of {pool}, or correct it in the pod template.
  shortFix: widen the NodePool
  values:
    names: labels
  examples:
    - key topology.kubernetes.io/zone, topology.kubernetes.io/zone In [c] not in topology.kubernetes.io/zone In [a b]
- reason: VolumeZoneUnavailable
  pattern: 'scale-up: .*(?:volume node affinity conflict|PersistentVolume''s node affinity)'
  headline: no node group is in the volume's zone
  fix: Add a node group in the zone of the volume.
  shortFix: add a group in that zone
  examples:
    - 'pod didn''t trigger scale-up: 1 node(s) had volume node affinity conflict'
- reason: NewNodeTainted
  pattern: 'did not tolerate (?:taint \(taint=)?([^\s;,)]{1,300})'
  headline: new nodes have an untolerated taint
  fix: Add a toleration for $1 if that NodePool is meant for the pod, or add a NodePool without the taint.
  shortFix: add a toleration
  examples:
    - did not tolerate taint (taint=team=a:NoSchedule)
    - did not tolerate taint (taint=team=a:NoSchedule) (NodePool=default)
- reason: NewNodeTainted
  pattern: 'scale-up: .*taint \{([^}:]{1,300})'
  headline: new nodes have the taint $1
  fix: Add a toleration for $1 if that node group is meant for the pod, or add a group without the taint.
  shortFix: add a toleration
  examples:
    - 'pod didn''t trigger scale-up: 1 node(s) had untolerated taint {dedicated: batch}'
- reason: NewNodeTainted
  pattern: 'scale-up: .*untolerated taint\(s\)'
  headline: new nodes have untolerated taints
  fix: Add tolerations for a node group that is meant for the pod, or add a group without taints.
  shortFix: add a toleration
  examples:
    - 'Pod didn''t trigger scale-up: 1 node(s) had untolerated taint(s)'
- reason: IncompatibleRequirements
  pattern: 'scale-up: .*(?:node affinity|node selector)'
  headline: no node group has the labels that the pod selects
  fix: Add the labels to a node group, or correct the pod's selector.
  shortFix: match node group labels
  values:
    names: labels
  examples:
    - 'pod didn''t trigger scale-up: 3 node(s) didn''t match Pod''s node affinity/selector'
- reason: NoNodeGroup
  pattern: 'didn''t trigger scale-up:\s*$'
  headline: the autoscaler has no node group to scale up
  fix: Check that autoscaling is enabled and discovered for a matching node group (--nodes, --node-group-auto-discovery).
  shortFix: check the node groups
  examples:
    - 'pod didn''t trigger scale-up: '
- reason: DRAUnsupported
  pattern: 'Dynamic Resource Allocation requirements'
  headline: Karpenter does not provision for pods with ResourceClaims
  fix: 'This Karpenter version does not support ResourceClaims: add the node another way.'
  shortFix: add a node manually
  examples:
    - pod has Dynamic Resource Allocation requirements that are not yet supported by Karpenter
