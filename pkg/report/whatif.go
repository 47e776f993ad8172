package report

// WhatIf is what the kubelet of one node would answer to a pod now.
type WhatIf struct {
	Node string `json:"node"`
	// Admitted is nil where the data do not tell.
	Admitted *bool `json:"admitted,omitempty"`
	// Reason and Message are the kubelet's own where it refuses the pod.
	Reason  string `json:"reason,omitempty"`
	Message string `json:"message,omitempty"`
	// Containers is what each would get; none where the pod is refused.
	Containers []WhatIfContainer `json:"containers,omitempty"`
	// Decision is set if the pod needs anything that the managers align.
	Decision *Decision `json:"decision,omitempty"`
	// Replicas is how many pods of a workload that has several the node would take; nil for a pod alone.
	Replicas *WhatIfReplicas `json:"replicas,omitempty"`
	// Cgroups is what the requests and limits of an admitted pod would become.
	Cgroups *PodCgroups `json:"cgroups,omitempty"`
	// Nearest are changes with which the pod would be admitted, each found by
	// running it.
	Nearest []Nearest `json:"nearest,omitempty"`
	// Settings are those of the kubelet that were changed for the question.
	Settings []string `json:"settings,omitempty"`
	// Readmitted says how the pods of the node fare under the changed settings.
	Readmitted *Readmitted `json:"readmitted,omitempty"`
}

// WhatIfReplicas are the pods of a workload that come one after the other.
type WhatIfReplicas struct {
	Wanted int `json:"wanted"`
	// Admitted is nil where only the first was asked about. Reason and Message are the kubelet's own for the next one, if it refuses that.
	Admitted *int   `json:"admitted,omitempty"`
	Reason   string `json:"reason,omitempty"`
	Message  string `json:"message,omitempty"`
}

// WhatIfContainer is the place that a container would get. CPUs is its own set,
// or the shared pool; NUMANodes are those of these CPUs. Memory, in bytes, has
// its own.
type WhatIfContainer struct {
	Name      string        `json:"name"`
	Init      bool          `json:"init,omitempty"`
	CPUs      *string       `json:"cpus,omitempty"`
	Exclusive bool          `json:"exclusive"`
	NUMANodes []int         `json:"numaNodes,omitempty"`
	Memory    []MemoryBlock `json:"memory,omitempty"`
	// PodPool is set if CPUs is the pod's own shared pool. SharedBecause is the condition for exclusive CPUs that the container does not meet.
	PodPool       bool   `json:"podPool,omitempty"`
	SharedBecause string `json:"sharedBecause,omitempty"`
}

// Nearest is one change and the place that the pod would get with it.
type Nearest struct {
	Change    string  `json:"change"`
	CPUs      *string `json:"cpus,omitempty"`
	NUMANodes []int   `json:"numaNodes,omitempty"`
	// Container is the one that has CPUs and NUMANodes, and Containers are all,
	// where the pod has several.
	Container  string            `json:"container,omitempty"`
	Containers []WhatIfContainer `json:"containers,omitempty"`
}

// Readmitted is what a start of the kubelet with changed settings does to the
// pods that are on the node.
type Readmitted struct {
	// CheckpointsRemoved names the state files that the kubelet would refuse, so
	// that they have to be removed first.
	CheckpointsRemoved []string         `json:"checkpointsRemoved,omitempty"`
	Admitted           int              `json:"admitted"`
	Refused            []ReadmitRefusal `json:"refused,omitempty"`
	// Pods has each pod before and after, the most affected first.
	Pods []RestartedPod `json:"pods,omitempty"`
}

// ReadmitRefusal is a pod of the node that the kubelet would refuse at that start.
type ReadmitRefusal struct {
	Namespace string `json:"namespace"`
	Pod       string `json:"pod"`
	Reason    string `json:"reason"`
	Message   string `json:"message,omitempty"`
}

// PodAdmission is the kubelet's answer to one of several pods that come in order.
type PodAdmission struct {
	Namespace string `json:"namespace"`
	Pod       string `json:"pod"`
	// CPURequest is that of the whole pod.
	CPURequest string `json:"cpuRequest"`
	// Admitted is nil if the pod was not simulated. Message then says why.
	Admitted *bool `json:"admitted,omitempty"`
	// Reason and Message are the kubelet's own if it rejects the pod.
	Reason     string            `json:"reason,omitempty"`
	Message    string            `json:"message,omitempty"`
	Containers []WhatIfContainer `json:"containers,omitempty"`
	// MissingResources are extended resources that the node lacks. The kubelet ignores them, but the scheduler would not choose the node.
	MissingResources []string  `json:"missingResources,omitempty"`
	Decision         *Decision `json:"decision,omitempty"`
}

// Assumptions say what a simulation took for granted, and which needs of the pods it did not check.
type Assumptions struct {
	Assumed   []string `json:"assumed,omitempty"`
	Unchecked []string `json:"unchecked,omitempty"`
}
