package demo

var namespaces = []Recording{
	{
		Name:  Shop,
		About: "kubelet 1.34, kernel 6.12; three Deployments in a namespace with a LimitRange and a ResourceQuota",
		Node:  "worker-1",
		Deployments: []Deployment{
			{"shop", "checkout", "Java; OOMKilled, because -Xmx equals the memory limit"},
			{"shop", "search", "Python; CPU throttled at limits.cpu: 100m"},
			{"shop", "storefront", "nginx; healthy"},
		},
	},
	{
		Name:  ShopFixed,
		About: "the same namespace after higher memory and CPU limits, with what verify then measured",
		Node:  "worker-1",
		Deployments: []Deployment{
			{"shop", "checkout", "fixed by a higher memory limit"},
			{"shop", "search", "fixed by a higher CPU limit"},
			{"shop", "storefront", "unchanged, and not watched: too early to tell"},
		},
	},
	{
		Name:        "crashloop",
		About:       "a container in CrashLoopBackOff on the same node, with the run that explain --wait recorded",
		Node:        "worker-1",
		Deployments: []Deployment{{"shop", "atlas", "Node.js; OOMKilled while it starts, by a heap flag in its image"}},
	},
	{
		Name:        "helm",
		About:       "a Helm release with its values, on a real control plane; the kill is simulated",
		Deployments: []Deployment{{"shop", "store-api", "OOMKilled; the fix is a key of the values"}},
	},
	{
		Name:        "removals",
		About:       "pods that the controllers of a real control plane removed; the kubelet's events are simulated",
		Deployments: []Deployment{{"video", "media", "one pod preempted, one deleted for a taint, one drained"}},
	},
}

var recordings = []Recording{
	{
		Name:  Default,
		About: "kubelet 1.37.2, kernel 6.12; 2 sockets x 2 cores x 2 threads, one NUMA node per socket; CPU Manager static with full-pcpus-only; Topology Manager single-numa-node",
		Node:  "smt2",
		Pods: []Pod{
			{"shop", "oom", "OOMKilled repeatedly at its 128Mi memory limit"},
			{"shop", "oom-group", "memory.oom.group kills all 4 processes at 128Mi"},
			{"shop", "oom-init", "init container OOMKilled at 64Mi; the app never starts"},
			{"shop", "oom-pod", "two 100Mi containers exceed the pod-level 160Mi limit"},
			{"shop", "oom-tmpfs", "a memory-backed emptyDir leaves no memory to restart"},
			{"shop", "sigkill", "exit code 137 without OOM: the liveness probe failed"},
			{"shop", "throttled", "throttled in every CFS period at limits.cpu: 50m"},
			{"shop", "frac", "Guaranteed at 200m: no exclusive CPU, throttled"},
			{"shop", "podlevel", "throttled by the pod-level CPU limit of 200m"},
			{"shop", "resized", "resized in place from 100m to 150m, still throttled"},
			{"shop", "excl-a", "exclusive CPUs 2-3 on NUMA node 0"},
			{"shop", "excl-b", "exclusive CPUs 4-5 on NUMA node 1"},
			{"shop", "sidecar", "healthy; Guaranteed with a sidecar container"},
			{"shop", "cache", "healthy; page cache fills 96% of the memory limit"},
			{"shop", "burst", "healthy; Burstable"},
			{"shop", "besteffort", "healthy; BestEffort"},
			{"shop", "reject-smt", "SMTAlignmentError: 1 CPU is not a whole 2-thread core"},
			{"shop", "reject-topology", "TopologyAffinityError: 4 free CPUs, on two NUMA nodes"},
			{"shop", "debug", "the debug pod that made this recording"},
		},
	},
	{
		Name:  "numa4",
		About: "kubelet 1.37.2, kernel 6.1; 2 sockets x 4 cores, two NUMA nodes per socket; CPU Manager static with distribute-cpus-across-numa; Topology Manager restricted, pod scope; huge pages",
		Node:  "numa4",
		Pods: []Pod{
			{"mill", "oom", "OOMKilled twice at 128Mi; its status still says Running"},
			{"mill", "child-oom", "singleProcessOOMKill: only 2 child processes were killed"},
			{"mill", "throttled", "throttled in every CFS period at limits.cpu: 50m"},
			{"mill", "two-app", "container a is throttled at its 100m, not the pod's 200m"},
			{"mill", "starved", "BestEffort: waits for CPU but is never throttled"},
			{"mill", "nolimit", "no CPU limit: uses a full CPU and is never throttled"},
			{"mill", "one", "exclusive CPU 1 on NUMA node 0"},
			{"mill", "wide", "exclusive CPUs 2-3,6-7 on NUMA nodes 1 and 3"},
			{"mill", "huge", "huge pages and memory on NUMA node 0; shared CPUs"},
			{"mill", "four", "rejected: CPUs need two NUMA nodes, memory needs one"},
			{"mill", "reject-topology", "TopologyAffinityError: 2 free CPUs, on two NUMA nodes"},
			{"mill", "debug", "the debug pod that made this recording"},
		},
	},
}

var clusters = []Recording{
	{
		Name:      "karpenter",
		About:     "Karpenter 1.14.3 with the KWOK provider; one NodePool with 5 half-used nodes; API objects only",
		Node:      "kwok-np-ceil-4vmf6-healerbasalt-3-a4ay5yophv-3533082378",
		NodePools: []NodePool{{"np-ceil", "a disruption budget of 0 blocks consolidation"}},
	},
	{
		Name:  Priced,
		About: "a constructed Karpenter cluster, not a recording; 40 nodes and 60 workloads, with example prices, 14 days of usage and a weekend of incidents; for plan, top and scan --since",
		Node:  "general-01",
		NodePools: []NodePool{
			{"general", "budget windows without a gap; oversized requests"},
			{"batch", "consolidationPolicy: WhenEmpty keeps idle nodes"},
			{"data", "a PodDisruptionBudget and do-not-disrupt block nodes"},
		},
	},
}
