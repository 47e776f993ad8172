package autoscaler

import (
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/validate/content"

	"github.com/noderes/kubectl-noderes/pkg/tables/support"
)

// Flags that decide over removing nodes (config/flags/flags.go).
const (
	FlagScaleDownEnabled      = "scale-down-enabled"
	FlagUnreadyEnabled        = "scale-down-unready-enabled"
	FlagDelayAfterAdd         = "scale-down-delay-after-add"
	FlagDelayAfterDelete      = "scale-down-delay-after-delete"
	FlagDelayAfterFailure     = "scale-down-delay-after-failure"
	FlagUnneededTime          = "scale-down-unneeded-time"
	FlagUnreadyTime           = "scale-down-unready-time"
	FlagUtilization           = "scale-down-utilization-threshold"
	FlagGPUUtilization        = "scale-down-gpu-utilization-threshold"
	FlagIgnoreDaemonSets      = "ignore-daemonsets-utilization"
	FlagIgnoreMirrorPods      = "ignore-mirror-pods-utilization"
	FlagSkipSystemPods        = "skip-nodes-with-system-pods"
	FlagSystemPodTimeout      = "blocking-system-pod-distruption-timeout" // spelled so
	FlagSkipLocalStorage      = "skip-nodes-with-local-storage"
	FlagSkipCustomControllers = "skip-nodes-with-custom-controller-pods"
	FlagExpendablePriority    = "expendable-pods-priority-cutoff"
	FlagMaxUnreadyPercentage  = "max-total-unready-percentage"
	FlagOKUnreadyCount        = "ok-total-unready-count"
	FlagDelayTypeLocal        = "scale-down-delay-type-local"
	FlagScaleDownParallelism  = "max-scale-down-parallelism"
	FlagDrainParallelism      = "max-drain-parallelism"
	FlagMinReplicaCount       = "min-replica-count"
	FlagCoresTotal            = "cores-total"
	FlagMemoryTotal           = "memory-total"
	FlagGPUTotal              = "gpu-total"
	FlagDRA                   = "enable-dynamic-resource-allocation"
	FlagNodes                 = "nodes"
)

// Settings are the values of the flags, of the command line or by default.
type Settings struct {
	ScaleDownEnabled, UnreadyEnabled                   bool
	DelayAfterAdd, DelayAfterDelete, DelayAfterFailure time.Duration
	UnneededTime, UnreadyTime                          time.Duration
	Utilization, GPUUtilization                        float64
	IgnoreDaemonSets, IgnoreMirrorPods                 bool
	SkipSystemPods                                     bool
	// SystemPodTimeout is how long after its creation a system pod without a budget holds its node; 0 is forever, as before 1.33,
	// unless the flag sets it.
	SystemPodTimeout                        time.Duration
	SkipLocalStorage, SkipCustomControllers bool
	// ExpendablePriority: pods of a lower priority count for nothing.
	ExpendablePriority   int64
	MaxUnreadyPercentage float64
	OKUnreadyCount       int64
	DelayTypeLocal       bool
	// ScaleDownParallelism nodes go at once, DrainParallelism of them with pods that have to be evicted.
	ScaleDownParallelism, DrainParallelism int64

	// MinReplicaCount is the least number of replicas of a ReplicaSet whose pods are evicted.
	MinReplicaCount int64
	// MinCores and MinMemoryGiB are the least capacity of all nodes together.
	MinCores, MinMemoryGiB int64
	// MinGPUs is the least number of GPUs, by the value of the provider's GPU label.
	MinGPUs map[string]int64
	// DRA: on a node with ResourceSlices only its devices count for utilization.
	DRA bool
	// Groups are those that --nodes declares.
	Groups []Group
	// Version is the autoscaler's own, by which the defaults are.
	Version Version
	// Set are the flags that the command line has, by name, with their text.
	Set map[string]string
	// Invalid are the values that cannot be read; the autoscaler would not start with them. The default stands.
	Invalid []string
}

// Defaults are the settings without any flag.
func Defaults(v Version) Settings {
	s := Settings{
		ScaleDownEnabled: true, UnreadyEnabled: true,
		DelayAfterAdd: 10 * time.Minute, DelayAfterFailure: 3 * time.Minute,
		UnneededTime: 10 * time.Minute, UnreadyTime: 20 * time.Minute,
		Utilization: 0.5, GPUUtilization: 0.5,
		SkipSystemPods: true, SkipLocalStorage: true, SkipCustomControllers: true,
		ExpendablePriority: -10, MaxUnreadyPercentage: 45, OKUnreadyCount: 3,
		ScaleDownParallelism: 10, DrainParallelism: 1, DRA: v.has(support.DRAByDefault),
		Version: v,
		Set:     map[string]string{},
	}
	if v.has(support.SystemPodTimeout) {
		s.SystemPodTimeout = time.Hour
	}
	return s
}

// ParseArgs reads a command line over the defaults: -flag and --flag, with "=" or, but for booleans, with the value as the next
// argument. Of a flag given twice the last value counts, as Go's flag package has it; flags that decide nothing here are passed over.
func ParseArgs(args []string, v Version) Settings {
	s := Defaults(v)
	for i := 0; i < len(args); i++ {
		name, dashed := strings.CutPrefix(args[i], "-")
		if !dashed {
			continue
		}
		name = strings.TrimPrefix(name, "-")
		name, value, hasValue := strings.Cut(name, "=")
		set := s.setter(name)
		if set == nil {
			continue
		}
		if !hasValue {
			if s.isBool(name) {
				value = "true"
			} else if i+1 < len(args) {
				i++
				value = args[i]
			}
		}
		if err := set(value); err != nil {
			s.Invalid = append(s.Invalid, "--"+name+"="+value)
			continue
		}
		s.Set[name] = value
	}
	return s
}

func (s *Settings) isBool(name string) bool { return s.boolean(name) != nil }

func (s *Settings) boolean(name string) *bool {
	switch name {
	case FlagScaleDownEnabled:
		return &s.ScaleDownEnabled
	case FlagUnreadyEnabled:
		return &s.UnreadyEnabled
	case FlagIgnoreDaemonSets:
		return &s.IgnoreDaemonSets
	case FlagIgnoreMirrorPods:
		return &s.IgnoreMirrorPods
	case FlagSkipSystemPods:
		return &s.SkipSystemPods
	case FlagSkipLocalStorage:
		return &s.SkipLocalStorage
	case FlagSkipCustomControllers:
		return &s.SkipCustomControllers
	case FlagDelayTypeLocal:
		return &s.DelayTypeLocal
	case FlagDRA:
		return &s.DRA
	}
	return nil
}

func (s *Settings) duration(name string) *time.Duration {
	switch name {
	case FlagDelayAfterAdd:
		return &s.DelayAfterAdd
	case FlagDelayAfterDelete:
		return &s.DelayAfterDelete
	case FlagDelayAfterFailure:
		return &s.DelayAfterFailure
	case FlagUnneededTime:
		return &s.UnneededTime
	case FlagUnreadyTime:
		return &s.UnreadyTime
	case FlagSystemPodTimeout:
		return &s.SystemPodTimeout
	}
	return nil
}

// VersionKnown reports whether the rules are those of the autoscaler's own version.
func (s Settings) VersionKnown() bool { return s.Version.Minor > 0 && !s.Version.Guessed }

// setter is nil for flags that decide nothing here.
func (s *Settings) setter(name string) func(string) error {
	if b := s.boolean(name); b != nil {
		return func(text string) error { return parse(b, text, strconv.ParseBool) }
	}
	if d := s.duration(name); d != nil {
		return func(text string) error { return parse(d, text, time.ParseDuration) }
	}
	number := func(text string) (float64, error) { return strconv.ParseFloat(text, 64) }
	integer := func(text string) (int64, error) { return strconv.ParseInt(text, 0, 64) }
	switch name {
	case FlagNodes:
		return s.addGroup
	case FlagGPUTotal:
		return s.addGPULimit
	case FlagCoresTotal:
		return func(text string) error { return parse(&s.MinCores, text, minimum) }
	case FlagMemoryTotal:
		return func(text string) error { return parse(&s.MinMemoryGiB, text, minimum) }
	case FlagMinReplicaCount:
		return func(text string) error { return parse(&s.MinReplicaCount, text, integer) }
	case FlagUtilization:
		return func(text string) error { return parse(&s.Utilization, text, number) }
	case FlagGPUUtilization:
		return func(text string) error { return parse(&s.GPUUtilization, text, number) }
	case FlagMaxUnreadyPercentage:
		return func(text string) error { return parse(&s.MaxUnreadyPercentage, text, number) }
	case FlagExpendablePriority:
		return func(text string) error { return parse(&s.ExpendablePriority, text, integer) }
	case FlagOKUnreadyCount:
		return func(text string) error { return parse(&s.OKUnreadyCount, text, integer) }
	case FlagScaleDownParallelism:
		return func(text string) error { return parse(&s.ScaleDownParallelism, text, integer) }
	case FlagDrainParallelism:
		return func(text string) error { return parse(&s.DrainParallelism, text, integer) }
	}
	return nil
}

// minimum reads MIN:MAX.
func minimum(text string) (int64, error) {
	least, most, _ := strings.Cut(text, ":")
	if _, err := strconv.ParseInt(most, 10, 64); err != nil {
		return 0, err
	}
	return strconv.ParseInt(least, 10, 32)
}

// addGPULimit reads TYPE:MIN:MAX. The flag is repeated for each type.
func (s *Settings) addGPULimit(text string) error {
	kind, limits, _ := strings.Cut(text, ":")
	least, err := minimum(limits)
	if err != nil || len(content.IsLabelValue(kind)) > 0 {
		return strconv.ErrSyntax
	}
	if s.MinGPUs == nil {
		s.MinGPUs = map[string]int64{}
	}
	s.MinGPUs[kind] = least
	return nil
}

func parse[T any](to *T, text string, read func(string) (T, error)) error {
	v, err := read(text)
	if err == nil {
		*to = v
	}
	return err
}
