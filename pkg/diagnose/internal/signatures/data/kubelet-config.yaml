# Settings with which a kubelet does not start: whole messages first, then general ones. values.patch is a merge patch of its configuration.
- reason: UnknownCPUManagerOption
  pattern: 'unknown CPU Manager Policy option: "([\w-]{1,60})"'
  key: $1
  headline: this kubelet version has no policy option $1
  fix: Remove $1 from cpuManagerPolicyOptions, or upgrade the kubelet to a version that supports it.
  values:
    patch: 'cpuManagerPolicyOptions: {"$1": null}'
  examples:
    - 'unknown CPU Manager Policy option: "strict-cpu-reservation"'
- reason: UnknownTopologyManagerOption
  pattern: 'unknown Topology Manager Policy option: "([\w-]{1,60})"'
  key: $1
  headline: this kubelet version has no policy option $1
  fix: Remove $1 from topologyManagerPolicyOptions, or upgrade the kubelet to a version that supports it.
  values:
    patch: 'topologyManagerPolicyOptions: {"$1": null}'
  examples:
    - 'unknown Topology Manager Policy option: "prefer-closest-numa-nodes"'
- reason: CPUManagerAlphaOption
  pattern: 'CPU Manager Policy Alpha-level Options not enabled, but option "([\w-]{1,60})"'
  key: $1
  headline: the alpha option $1 needs a feature gate
  fix: Remove the option from cpuManagerPolicyOptions, or enable the CPUManagerPolicyAlphaOptions feature gate.
  caution:
    kind: SideEffect
    text: Alpha options can change or be removed in any release.
  values:
    patch: 'featureGates: {CPUManagerPolicyAlphaOptions: true}'
  examples:
    - 'CPU Manager Policy Alpha-level Options not enabled, but option "distribute-cpus-across-cores" provided'
- reason: CPUManagerBetaOption
  pattern: 'CPU Manager Policy Beta-level Options not enabled, but option "([\w-]{1,60})"'
  key: $1
  headline: the beta option $1 needs a feature gate
  fix: Remove the option from cpuManagerPolicyOptions, or enable the CPUManagerPolicyBetaOptions feature gate.
  values:
    patch: 'featureGates: {CPUManagerPolicyBetaOptions: true}'
  examples:
    - 'CPU Manager Policy Beta-level Options not enabled, but option "full-pcpus-only" provided'
- reason: TopologyManagerBetaOption
  pattern: '(?i)topology manager policy beta-level options not enabled, but option "([\w-]{1,60})"'
  key: $1
  headline: the beta option $1 needs a feature gate
  fix: Remove the option from topologyManagerPolicyOptions, or enable the TopologyManagerPolicyBetaOptions feature gate.
  values:
    patch: 'featureGates: {TopologyManagerPolicyBetaOptions: true}'
  examples:
    - 'Topology Manager Policy Beta-level Options not enabled, but option "prefer-closest-numa-nodes" provided'
- reason: TopologyManagerAlphaOption
  pattern: '(?i)topology manager policy alpha-level options not enabled, but option "([\w-]{1,60})"'
  key: $1
  headline: the alpha option $1 needs a feature gate
  fix: Remove the option from topologyManagerPolicyOptions, or enable the TopologyManagerPolicyAlphaOptions feature gate.
  caution:
    kind: SideEffect
    text: Alpha options can change or be removed in any release.
  values:
    patch: 'featureGates: {TopologyManagerPolicyAlphaOptions: true}'
  examples:
    - 'topology manager policy alpha-level options not enabled, but option "max-allowable-numa-nodes" provided'
- reason: PolicyOptionsNeedFeatureGate
  pattern: '(?i)manager policy options \S+ require feature gates "?([\w", ]{1,100}\w)"? enabled'
  headline: the kubelet's policy options need a feature gate
  fix: Enable the feature gates in the message, or remove the policy options.
  examples:
    - 'CPU Manager policy options map[full-pcpus-only:true] require feature gates "CPUManager", "CPUManagerPolicyOptions" enabled'
- reason: ConflictingPolicyOptions
  pattern: 'static policy options ([\w-]{1,60}) and ([\w-]{1,60}) can not be used at the same time'
  headline: two CPU Manager policy options are mutually exclusive
  fix: Remove either $1 or $2 from cpuManagerPolicyOptions.
  values:
    patch: 'cpuManagerPolicyOptions: {"$2": null}'
  examples:
    - 'new static policy error: static policy options align-by-socket and distribute-cpus-across-numa can not be used at the same time'
- reason: AlignBySocketWithSingleNUMANode
  pattern: incompatible with CPUManager align-by-socket
  headline: align-by-socket is incompatible with single-numa-node
  fix: Remove align-by-socket from cpuManagerPolicyOptions, or use a topologyManagerPolicy other than single-numa-node.
  values:
    patch: 'cpuManagerPolicyOptions: {align-by-socket: null}'
  examples:
    - 'new static policy error: Topolgy manager single-numa-node policy is incompatible with CPUManager align-by-socket policy option'
- reason: AlignBySocketUnsupported
  pattern: Align by socket is not compatible with hardware
  headline: align-by-socket is incompatible with the node's hardware
  fix: Remove align-by-socket from cpuManagerPolicyOptions. It requires each socket to contain whole NUMA nodes.
  values:
    patch: 'cpuManagerPolicyOptions: {align-by-socket: null}'
  examples:
    - 'new static policy error: Align by socket is not compatible with hardware where number of sockets are more than number of NUMA'
- reason: OptionsWithoutStaticPolicy
  pattern: unsupported options
  headline: cpuManagerPolicyOptions requires the static policy
  fix: Remove cpuManagerPolicyOptions, or set cpuManagerPolicy to static.
  values:
    patch: 'cpuManagerPolicyOptions: null'
  examples:
    - 'None policy: received unsupported options=map[full-pcpus-only:true]'
- reason: InvalidOptionValue
  pattern: 'bad value for option "([\w-]{1,60})"'
  key: $1
  headline: the policy option $1 has an invalid value
  fix: Correct the value of $1. Most options take "true" or "false", including the quotes.
  examples:
    - 'bad value for option "full-pcpus-only": strconv.ParseBool: parsing "yes": invalid syntax'
- reason: MaxNUMANodesTooLow
  pattern: 'minimum value of "max-allowable-numa-nodes"'
  headline: max-allowable-numa-nodes is too small
  fix: Set max-allowable-numa-nodes to at least 8, or remove it from topologyManagerPolicyOptions.
  values:
    patch: 'topologyManagerPolicyOptions: {max-allowable-numa-nodes: "8"}'
  examples:
    - 'the minimum value of "max-allowable-numa-nodes" should not be less than 8'
- reason: NUMADistancesMissing
  pattern: NUMA distances from cadvisor
  headline: the kubelet cannot read the NUMA distances
  fix: Remove prefer-closest-numa-nodes from topologyManagerPolicyOptions. The node's kernel reports no NUMA distances.
  values:
    patch: 'topologyManagerPolicyOptions: {prefer-closest-numa-nodes: null}'
  examples:
    - error getting NUMA distances from cadvisor
- reason: NoReservedCPU
  pattern: 'unable to determine reserved CPU|static policy requires .*greater than zero'
  headline: the static CPU Manager policy needs reserved CPU, but none is set
  fix: Set reservedSystemCPUs or kubeReserved.cpu. The static policy needs at least one reserved CPU.
  caution:
    kind: Precondition
    text: On a node with SMT, reserve whole cores.
  values:
    patch: 'reservedSystemCPUs: "0"'
  examples:
    - '[cpumanager] the static policy requires systemreserved.cpu + kubereserved.cpu to be greater than zero'
- reason: TooManyReservedCPUs
  pattern: unable to reserve the required amount of CPUs
  headline: the kubelet cannot reserve the configured number of CPUs
  fix: Reserve fewer CPUs. kubeReserved plus systemReserved exceeds the node's online CPUs.
  examples:
    - '[cpumanager] unable to reserve the required amount of CPUs (size of 0-1 did not equal 4)'
- reason: ReservedCoresUnknown
  pattern: unable to build the reserved physical CPUs
  headline: the kubelet cannot find the cores of its reserved CPUs
  fix: Reserve only CPUs that are online.
  examples:
    - '[cpumanager] unable to build the reserved physical CPUs from the reserved set: unknown CPU ID: 9'
- reason: ReservedCPUsAboveOnlineCount
  pattern: 'Invalid cpuset "?([0-9,-]{1,60})"? specified by --reserved-cpus'
  headline: reserved CPUs $1 exceed the number of online CPUs
  fix: Reserve lower-numbered CPUs, or bring offline CPUs online. Unlike newer versions, this kubelet rejects CPU IDs above the online CPU count.
  examples:
    - 'Invalid cpuset "28-35" specified by --reserved-cpus'
- reason: ReservedCPUsOffline
  pattern: is not a subset of online-cpus
  headline: the kubelet reserves CPUs that are not online
  fix: Reserve only CPUs that are online. The message lists them.
  examples:
    - 'reserved-cpus: 0-3 is not a subset of online-cpus: 0-1'
- reason: InvalidReservedCPUs
  pattern: 'unable to parse (?:reservedSystemCPUs|reserved-cpus|--reserved-cpus)'
  headline: reservedSystemCPUs is not a valid CPU list
  fix: 'Write reservedSystemCPUs as numbers and ranges, such as "0,8" or "0-3".'
  examples:
    - 'invalid configuration: unable to parse reservedSystemCPUs (--reserved-cpus) 0..3, error: invalid syntax'
- reason: ReservedCPUsWithReservedCgroup
  pattern: 'can''t use (?:reservedSystemCPUs|--reserved-cpus)'
  headline: reservedSystemCPUs is incompatible with reserved cgroups
  fix: Remove systemReservedCgroup and kubeReservedCgroup. Neither can be combined with reservedSystemCPUs.
  values:
    patch: '{systemReservedCgroup: null, kubeReservedCgroup: null}'
  examples:
    - can't use --reserved-cpus with --system-reserved-cgroup or --kube-reserved-cgroup
- reason: ReservationExceedsCapacity
  pattern: 'Expected capacity >= reservation'
  headline: the kubelet reserves more than the node's capacity
  fix: Lower kubeReserved, systemReserved or evictionHard. Their sum exceeds the node's capacity for the resource in the message.
  examples:
    - 'Node Allocatable: resource "cpu" has a reservation of {"8"} but capacity of {"4"}. Expected capacity >= reservation.'
- reason: UnreservableResource
  pattern: 'cannot reserve "([^"]{1,60})" resource'
  key: $1
  headline: the kubelet cannot reserve $1
  fix: Remove $1 from kubeReserved and systemReserved. Only cpu, memory, ephemeral-storage and pid can be reserved.
  values:
    patch: '{kubeReserved: {"$1": null}, systemReserved: {"$1": null}}'
  examples:
    - 'cannot reserve "nvidia.com/gpu" resource'
- reason: InvalidReservedQuantity
  pattern: '--(kube|system|qos)-reserved value failed to parse'
  headline: a reserved amount is not a valid quantity
  fix: 'Use valid quantities in ${1}Reserved, such as cpu: 500m and memory: 1Gi.'
  examples:
    - '--kube-reserved value failed to parse: quantities must match the regular expression'
- reason: NoReservedMemory
  pattern: specify the system reserved memory
  headline: the Static memory policy needs reservedMemory, but none is set
  fix: Set reservedMemory per NUMA node. The total must equal the memory in kubeReserved, systemReserved and evictionHard.
  examples:
    - '[memorymanager] you should specify the system reserved memory'
- reason: InvalidReservedMemoryType
  pattern: 'the limit type "([^"]{1,60})" for NUMA node (\d{1,4}) is not supported'
  key: $1
  headline: reservedMemory cannot reserve $1
  fix: Remove $1 from reservedMemory. Only memory and huge pages are supported.
  examples:
    - 'invalid configuration: the limit type "cpu" for NUMA node 0 is not supported, only [memory hugepages-<HugePageSize>] is accepted'
- reason: ZeroReservedMemory
  pattern: 'reserved memory may not be zero for NUMA node (\d{1,4})'
  key: $1
  headline: reservedMemory is zero for NUMA node $1
  fix: Remove NUMA node $1 from reservedMemory, or set a nonzero amount.
  examples:
    - 'invalid configuration: reserved memory may not be zero for NUMA node 1 and resource "memory"'
- reason: DuplicateReservedMemory
  pattern: 'reserved memory has a duplicate value for NUMA node (\d{1,4})'
  key: $1
  headline: reservedMemory lists NUMA node $1 twice
  fix: List each resource of NUMA node $1 only once in reservedMemory.
  examples:
    - 'invalid configuration: the reserved memory has a duplicate value for NUMA node 0 and resource "memory"'
- reason: UnknownNUMANode
  pattern: NUMA node
  headline: reservedMemory lists a NUMA node that does not exist
  fix: List only existing NUMA nodes in reservedMemory.
  examples:
    - the reserved memory configuration references a NUMA node 2 that does not exist on this machine
- reason: UnknownFeatureGate
  pattern: 'unrecognized (?:feature gate|key): (\w{1,80})'
  key: $1
  headline: this kubelet version has no feature gate $1
  fix: Remove $1 from featureGates. This kubelet version does not recognize it.
  values:
    patch: 'featureGates: {"$1": null}'
  examples:
    - 'unrecognized feature gate: CPUManager'
- reason: LockedFeatureGate
  pattern: 'cannot set feature gate (\w{1,80}) .*locked'
  key: $1
  headline: feature gate $1 is locked in this kubelet version
  fix: Remove $1 from featureGates. This kubelet version locks it to its default.
  values:
    patch: 'featureGates: {"$1": null}'
  examples:
    - cannot set feature gate CPUManager to false, feature is locked to true
- reason: FeatureGateDependency
  pattern: '(\w{1,80}) is enabled, but depends on features that are disabled: \[([\w ]{1,200})\]'
  key: $1
  headline: feature gate $1 depends on disabled gates
  fix: Disable $1, or enable $2.
  values:
    patch: 'featureGates: {"$1": false}'
  examples:
    - 'PodLevelResourceManagers is enabled, but depends on features that are disabled: [PodLevelResources]'
- reason: SwapNeedsCgroupV2
  pattern: LimitedSwap but it is only supported
  headline: swap for pods requires cgroup v2
  fix: 'Boot the node with cgroup v2, or set memorySwap.swapBehavior: NoSwap.'
  values:
    patch: 'memorySwap: {swapBehavior: NoSwap}'
  examples:
    - swap feature is enabled and LimitedSwap but it is only supported with cgroupv2
- reason: CgroupsPerQOSDisabled
  pattern: '(?i)cgroups-?per-?qos.*must be set to true|not supported unless cgroupsPerQOS'
  headline: enforceNodeAllocatable requires cgroupsPerQOS
  fix: 'Set cgroupsPerQOS: true, or set enforceNodeAllocatable: [none] to remove the combined limit on pods.'
  values:
    patch: 'cgroupsPerQOS: true'
  examples:
    - EnforceNodeAllocatable (--enforce-node-allocatable) is not supported unless CgroupsPerQOS (--cgroups-per-qos) feature is turned on
- reason: ReservedCgroupNotSet
  pattern: '(systemReservedCgroup|kubeReservedCgroup) \(.*must be specified when ["'']?([a-z-]+)'
  headline: enforceNodeAllocatable enforces a reservation that has no cgroup
  fix: Set $1, or remove $2 from enforceNodeAllocatable.
  examples:
    - 'invalid configuration: kubeReservedCgroup (--kube-reserved-cgroup) must be specified when "kube-reserved" contained in enforceNodeAllocatable'
- reason: UnknownField
  pattern: 'unknown field "([^"]{1,40})'
  key: $1
  headline: the kubelet's configuration has an unknown field, $1
  fix: Correct or remove the unknown field $1.
  examples:
    - 'strict decoding error: unknown field "cpuManager"'
- reason: ForbiddenNodeLabel
  pattern: 'labels specified with --node-labels: \[([^\],]{1,40})'
  key: $1
  headline: the kubelet cannot set the label $1
  fix: Remove $1 from --node-labels and set it with kubectl label node. A kubelet cannot set this label on its own node.
  examples:
    - 'unknown ''kubernetes.io'' or ''k8s.io'' labels specified with --node-labels: [node-role.kubernetes.io/worker]'
- reason: MissingConfigKind
  pattern: get version/kind
  headline: the kubelet's configuration is unreadable or lacks apiVersion and kind
  fix: 'Start the file with apiVersion: kubelet.config.k8s.io/v1beta1 and kind: KubeletConfiguration, and check that it is complete.'
  examples:
    - 'couldn''t get version/kind; json parse error'
- reason: UnknownConfigVersion
  pattern: 'no kind "\w+" is registered for version "([^"]{1,50})"'
  key: $1
  headline: this kubelet version does not support apiVersion $1
  fix: 'Use apiVersion: kubelet.config.k8s.io/v1beta1.'
  examples:
    - 'no kind "KubeletConfiguration" is registered for version "kubelet.config.k8s.io/v1"'
- reason: InvalidYAML
  pattern: 'yaml: line (\d{1,6})'
  headline: the kubelet's configuration has invalid YAML at line $1
  fix: Fix the YAML syntax at line $1 of the kubelet's configuration.
  examples:
    - 'error converting YAML to JSON: yaml: line 12: mapping values are not allowed'
- reason: CgroupV1Rejected
  pattern: host using cgroup v1
  headline: this kubelet version does not start on cgroup v1
  fix: Migrate the node to cgroup v2. Until then, failCgroupV1=false lets the kubelet start.
  caution:
    kind: SideEffect
    text: A future release removes cgroup v1 support.
  values:
    patch: 'failCgroupV1: false'
  examples:
    - kubelet is configured to not run on a host using cgroup v1
- reason: SwapEnabled
  pattern: '(?i)running with swap on'
  headline: the kubelet does not start because swap is enabled
  fix: 'Disable swap (swapoff -a, and remove it from /etc/fstab), or set failSwapOn: false.'
  values:
    patch: 'failSwapOn: false'
  examples:
    - 'running with swap on is not supported, please disable swap!'
- reason: UnknownFlag
  pattern: 'unknown (?:shorthand )?flag: ''?(-{1,2}[a-z0-9-]{1,50})'
  key: $1
  headline: this kubelet version has no flag $1
  fix: Remove $1 from the kubelet's arguments. This version has no such flag.
  examples:
    - 'unknown flag: --network-plugin'
- reason: DockerUsesSystemd
  pattern: 'kubelet cgroup driver: "(\w{1,20})" is different from docker cgroup driver: "systemd'
  key: $1
  headline: the kubelet's cgroup driver is $1, but docker's is systemd
  fix: 'Set cgroupDriver: systemd to match docker.'
  values:
    patch: 'cgroupDriver: systemd'
  examples:
    - 'misconfiguration: kubelet cgroup driver: "cgroupfs" is different from docker cgroup driver: "systemd"'
- reason: DockerCgroupDriverMismatch
  pattern: 'kubelet cgroup driver: "(\w{1,20})" is different from docker cgroup driver: "(\w{1,20})'
  key: $1
  headline: the kubelet's cgroup driver is $1, but docker's is $2
  fix: 'Add native.cgroupdriver=systemd to exec-opts in /etc/docker/daemon.json and restart docker, or set cgroupDriver: $2.'
  values:
    patch: 'cgroupDriver: $2'
  examples:
    - 'misconfiguration: kubelet cgroup driver: "systemd" is different from docker cgroup driver: "cgroupfs"'
- reason: CgroupDriverMismatch
  pattern: kubelet cgroup driver
  headline: the kubelet and the container runtime use different cgroup drivers
  fix: Set cgroupDriver to the container runtime's driver, shown in the message.
  examples:
    - 'misconfiguration: kubelet cgroup driver and runtime''s differ'
- reason: ReservedCgroupMissing
  pattern: '"([^"]{1,100})" cgroup (?:does not exist|is not config\w* properly)'
  key: $1
  headline: the reserved cgroup $1 does not exist
  fix: Create $1 before the kubelet starts, or remove system-reserved and kube-reserved from enforceNodeAllocatable.
  examples:
    - '"/system.slice" cgroup does not exist'
- reason: CgroupRootNotSet
  pattern: '(?i)systemCgroups .*was specified and cgroupRoot'
  headline: systemCgroups requires cgroupRoot, which is not set
  fix: 'Set cgroupRoot: /, or remove systemCgroups.'
  values:
    patch: 'cgroupRoot: /'
  examples:
    - 'invalid configuration: systemCgroups (--system-cgroups) was specified and cgroupRoot (--cgroup-root) was not specified'
- reason: CFSBandwidthUnsupported
  pattern: CPU hardcapping unsupported
  headline: the node's kernel does not support CPU limits
  fix: 'Boot a kernel with CONFIG_CFS_BANDWIDTH, or set cpuCFSQuota: false, which disables all CPU limits.'
  examples:
    - CPU hardcapping unsupported
- reason: MemoryPolicyCase
  pattern: '^unknown policy: "(static|none)"'
  key: $1
  headline: 'unknown memoryManagerPolicy $1: the value must be capitalized'
  fix: Set memoryManagerPolicy to Static or None. Unlike cpuManagerPolicy, the value is capitalized.
  examples:
    - 'unknown policy: "static"'
- reason: CPUPolicyCase
  pattern: '^unknown policy: "(Static|None)"'
  key: $1
  headline: 'unknown cpuManagerPolicy $1: the value must be lowercase'
  fix: Set cpuManagerPolicy to static or none. Unlike memoryManagerPolicy, the value is lowercase.
  examples:
    - 'unknown policy: "Static"'
- reason: UnknownPolicy
  pattern: '^unknown policy|is not available (?:for platform|on Windows)'
  headline: the kubelet does not support the configured policy
  fix: 'Set a supported policy: cpuManagerPolicy none or static, memoryManagerPolicy None or Static.'
  examples:
    - 'unknown policy: "dynamic"'
- reason: InvalidEvictionThreshold
  pattern: 'eviction (?:threshold|grace period|minimum reclaim|percentage)'
  headline: the kubelet cannot parse its eviction thresholds
  fix: 'Write thresholds like evictionHard: {memory.available: 100Mi}, and give each soft threshold an evictionSoftGracePeriod.'
  examples:
    - 'eviction threshold memory.available must be positive: -1'
- reason: InvalidNodeIP
  pattern: 'bad --node-ip "?([^"\s]{1,60})'
  headline: --node-ip $1 is not a valid address
  fix: Set --node-ip to an address of the node, or remove the flag.
  examples:
    - 'bad --node-ip "10.0.0.300"'
- reason: SettingNeedsFeatureGate
  pattern: '(?:invalid configuration: \[?|, )(\w{1,80})\b[^,]* requires? (?:the )?feature gate (\w{1,80})'
  key: $1
  headline: $1 needs the feature gate $2
  fix: Remove $1, or enable the feature gate $2.
  values:
    patch: 'featureGates: {"$2": true}'
  examples:
    - 'invalid configuration: cpuCFSQuotaPeriod (--cpu-cfs-quota-period) {10ms} requires feature gate CustomCPUCFSQuotaPeriod'
- reason: ValueOutOfRange
  pattern: '(?:invalid configuration: \[?|, )(\w{1,80}) .*(must (?:not )?be .{1,120})'
  key: $1
  headline: the kubelet rejects the value of $1
  fix: 'Correct $1: it $2.'
  examples:
    - 'invalid configuration: cpuCFSQuotaPeriod (--cpu-cfs-quota-period) {2s} must be between 1ms and 1sec, inclusive'
- reason: UnknownValue
  pattern: 'invalid configuration: \[?option "([^"]{1,60})" specified for (\w{1,60}).* Valid options are (.{1,150})'
  headline: $1 is not a valid value for $2
  fix: Set $2 to one of $3.
  examples:
    - 'invalid configuration: option "true" specified for hairpinMode (--hairpin-mode). Valid options are "none", "hairpin-veth" or "promiscuous-bridge"'
- reason: InvalidValue
  pattern: 'invalid configuration: \[?(\w{3,40}) \('
  key: $1
  headline: the kubelet rejects the value of $1
  fix: Correct $1 as the message describes.
  examples:
    - 'invalid configuration: [maxPods (--max-pods) -1 is wrong'
