package sizes

import "github.com/noderes/kubectl-noderes/pkg/report"

// Why history gives no size.
const (
	NeedsHistory      report.Reason = "NeedsHistory"
	ShortHistory      report.Reason = "ShortHistory"
	IncompleteHistory report.Reason = "IncompleteHistory"
	Unconfirmed       report.Reason = "Unconfirmed"
	NotMeasured       report.Reason = "NotMeasured"
	AmbiguousPods     report.Reason = "AmbiguousPods"
	Growing           report.Reason = "Growing"
)

// Why a request does not follow its size.
const (
	InUse              report.Reason = "InUse"
	RequestEqualsLimit report.Reason = "RequestEqualsLimit"
	RequestActsAsLimit report.Reason = "RequestActsAsLimit"
	NearLimit          report.Reason = "NearLimit"
	OOMKilled          report.Reason = "OOMKilled"
	Throttled          report.Reason = "Throttled"
	ThrottlingUnknown  report.Reason = "ThrottlingUnknown"
	RunsNotSampled     report.Reason = "RunsNotSampled"
	MemorySetting      report.Reason = "MemorySetting"
	SettingUnread      report.Reason = "SettingUnread"
	NotInTemplate      report.Reason = "NotInTemplate"
	NotReady           report.Reason = "NotReady"
	HPAWouldScale      report.Reason = "HPAWouldScale"
	LimitRange         report.Reason = "LimitRange"
	ResourceQuota      report.Reason = "ResourceQuota"
	NoRoom             report.Reason = "NoRoom"
	NotWorthDowntime   report.Reason = "NotWorthDowntime"
)

// Which list could have forbidden a change, and was not read.
const (
	HPAsUnread        report.Reason = "HPAsUnread"
	QuotasUnread      report.Reason = "QuotasUnread"
	LimitRangesUnread report.Reason = "LimitRangesUnread"
)

// Why no request of a workload changes.
const (
	UnsupportedKind   report.Reason = "UnsupportedKind"
	WorkloadNotRead   report.Reason = "WorkloadNotRead"
	OwnedByOperator   report.Reason = "OwnedByOperator"
	ProviderAddon     report.Reason = "ProviderAddon"
	NoRollout         report.Reason = "NoRollout"
	PodLevelResources report.Reason = "PodLevelResources"
	SizedByVPA        report.Reason = "SizedByVPA"
	Placeholder       report.Reason = "Placeholder"
	LocalData         report.Reason = "LocalData"
	FreesLocalData    report.Reason = "FreesLocalData"
	FreesBarePod      report.Reason = "FreesBarePod"
)

var descriptions = map[report.Reason]string{
	NeedsHistory:       "needs history from Prometheus",
	ShortHistory:       "too little history",
	IncompleteHistory:  "its history is incomplete",
	Unconfirmed:        "history not confirmed",
	RequestActsAsLimit: "the request acts as a limit",
	NearLimit:          "its peak is near the limit",
	RunsNotSampled:     "the history has only parts of its runs",
	NotWorthDowntime:   "it frees too little for a downtime",
	HPAsUnread:         "HPAs were not read",
	QuotasUnread:       "ResourceQuotas were not read",
	LimitRangesUnread:  "LimitRanges were not read",
	NotMeasured:        "Prometheus has no usage for it",
	AmbiguousPods:      "another workload has the same pod names",
	Growing:            "usage is still growing",
	InUse:              "the request fits the usage",
	RequestEqualsLimit: "request equals limit",
	OOMKilled:          "a replica was OOMKilled",
	Throttled:          "throttled at its CPU limit",
	ThrottlingUnknown:  "throttling cannot be ruled out",
	MemorySetting:      "its heap or cache may grow",
	SettingUnread:      "its heap setting was not read",
	NotInTemplate:      "pods differ from template",
	NotReady:           "a replica is not ready",
	HPAWouldScale:      "HPA would change replicas",
	LimitRange:         "a LimitRange forbids the size",
	ResourceQuota:      "a ResourceQuota has no room",
	NoRoom:             "the new pods would not start",
	UnsupportedKind:    "unsupported workload kind",
	WorkloadNotRead:    "its template was not read",
	OwnedByOperator:    "an operator owns it",
	ProviderAddon:      "the provider reconciles it",
	NoRollout:          "paused or manual rollout",
	PodLevelResources:  "it has pod-level resources",
	SizedByVPA:         "a VPA sets its requests",
	Placeholder:        "it reserves headroom",
	LocalData:          "a restart could lose its data",
	FreesLocalData:     "the changes would free a node with local data",
	FreesBarePod:       "the changes would free a node with a pod that nothing recreates",
}

// Describe returns the words for the reason of a [Size], or "" for any other reason.
func Describe(reason report.Reason) string { return descriptions[reason] }
