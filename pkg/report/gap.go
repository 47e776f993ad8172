package report

// Gap is data that a check needed and did not get.
type Gap struct {
	Wanted string `json:"wanted"`
	Reason string `json:"reason"`
	Costs  string `json:"costs,omitempty"`
	Fix    string `json:"fix,omitempty"`

	// Source is the kind of data that Wanted names, and Access how it is read.
	Source GapSource `json:"-"`
	Access GapAccess `json:"-"`
	// Failure is why the data is missing, and Detail what the collector recorded about it. Reason is derived from both.
	Failure GapFailure `json:"-"`
	Detail  string     `json:"-"`
}

// GapSource is a kind of data that checks read.
type GapSource string

// Sources of data.
const (
	SourceOther         GapSource = "Other"
	SourceObjects       GapSource = "Objects" // a list of API objects
	SourceEvents        GapSource = "Events"
	SourceMetricsAPI    GapSource = "MetricsAPI"
	SourceContainerLog  GapSource = "ContainerLog"
	SourceKubeletConfig GapSource = "KubeletConfig"
	SourceKubeletStats  GapSource = "KubeletStats"
	SourceKernelLog     GapSource = "KernelLog"
	SourceCgroupTree    GapSource = "CgroupTree" // all of /sys/fs/cgroup
	SourceCgroupFile    GapSource = "CgroupFile" // a part of it
	SourceTopology      GapSource = "Topology"
	SourceProc          GapSource = "Proc"
	SourceCheckpoints   GapSource = "Checkpoints"
	SourceSecondSample  GapSource = "SecondSample"
)

// GapAccess is how a source is read. It is empty for [SourceOther].
type GapAccess string

// Kinds of access.
const (
	AccessAPI        GapAccess = "API"
	AccessKubelet    GapAccess = "Kubelet"
	AccessDebugPod   GapAccess = "DebugPod"
	AccessPrivileged GapAccess = "Privileged" // a debug pod, and on most nodes a privileged one
)

// OnNode reports whether the access reads a node and not the API server's objects.
func (a GapAccess) OnNode() bool { return a != "" && a != AccessAPI }

// GapFailure is why data is missing. The values other than FailureInsufficient are the reasons in a bundle's gaps.json.
type GapFailure string

// Kinds of failure.
const (
	FailureForbidden    GapFailure = "Forbidden"
	FailureNotFound     GapFailure = "NotFound"
	FailureTimeout      GapFailure = "Timeout"
	FailureUnreadable   GapFailure = "Unreadable"
	FailureRefused      GapFailure = "Refused"
	FailureTooLarge     GapFailure = "TooLarge"
	FailureNotCollected GapFailure = "NotCollected"
	// FailureInsufficient: the source was read, but does not answer the question.
	FailureInsufficient GapFailure = "Insufficient"
)
