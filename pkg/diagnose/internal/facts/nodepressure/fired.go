package nodepressure

import (
	"cmp"
	"math"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/alloc/kubeletconfig"
	"github.com/noderes/kubectl-noderes/pkg/cgroup/eviction"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

// Trigger identifies the signal that triggered an eviction. The kubelet's message names only the resource, which up to three signals share.
type Trigger struct {
	// Signals are the remaining candidates, nil for a message without a resource.
	Signals []string
	// Inferred says that the choice rests on the node's present state or on default thresholds.
	Inferred bool
	// Threshold is the configured one whose amount the message quotes, if any.
	Threshold *kubeletconfig.EvictionThreshold
	Evidence  []Signal
}

// Signal returns the eviction signal that triggered the eviction, or "" unless exactly one is possible.
func (t Trigger) Signal() string {
	if len(t.Signals) != 1 {
		return ""
	}
	return t.Signals[0]
}

// Name returns the name of the eviction signal for use in a sentence: "A", "most likely A" or "A or B".
func (t Trigger) Name() string {
	if t.Inferred {
		return "most likely " + t.Signal()
	}
	return strings.Join(t.Signals, " or ")
}

// DefaultDiskThresholds are the kubelet's default eviction thresholds for disks, as fractions of capacity.
var DefaultDiskThresholds = map[string]float64{"nodefs.available": 0.1, "nodefs.inodesFree": 0.05, "imagefs.available": 0.15, "imagefs.inodesFree": 0.05}

// IdentifySignal finds the signal that triggered an eviction: by the threshold that the message quotes, then by the node's filesystems and
// memory reservation, and then by the signals' current values.
func IdentifySignal(n *facts.Node, evicted Eviction) Trigger {
	if evicted.Kind != eviction.NodeLow {
		return Trigger{}
	}
	possible := signalsOf(evicted.Resource)
	thresholds := enforcedThresholdsOf(n, possible)
	matching, unknown := thresholdsMatchingAmount(n, thresholds, evicted.Threshold)
	trigger := Trigger{Signals: possible}
	if candidates := firstNonEmpty(matching, unknown); len(candidates) > 0 {
		trigger.Signals = slices.DeleteFunc(possible, func(s string) bool {
			return !slices.ContainsFunc(candidates, func(threshold kubeletconfig.EvictionThreshold) bool { return threshold.Signal == s })
		})
	} else if s, ok := signalByDefaultThreshold(n, evicted); ok {
		// No configured threshold can match the message, so the configuration has changed since the eviction.
		trigger.Signals = []string{s}
		trigger.Inferred = true
	}
	if len(trigger.Signals) > 1 {
		trigger.narrowSignals(n, evicted)
	}
	if i := slices.IndexFunc(matching, func(threshold kubeletconfig.EvictionThreshold) bool {
		return slices.Contains(trigger.Signals, threshold.Signal)
	}); i >= 0 {
		trigger.Threshold = &matching[i]
	}
	return trigger
}

// SuspectSignals returns the signals whose thresholds can have caused an eviction or a rejection. A rejection names only the node's
// conditions, so its signals are those of the conditions that persist: the ones below their threshold, or else all.
func SuspectSignals(n *facts.Node, evicted Eviction) []string {
	if evicted.Kind != eviction.NodeCondition {
		return IdentifySignal(n, evicted).Signals
	}
	signals := slices.DeleteFunc(SignalsWithThresholds(n), func(signal string) bool {
		_, persists := ConditionEvidence(n, signal)
		return !persists || !slices.Contains(strings.Fields(evicted.Conditions), string(ConditionOf(signal)))
	})
	var crossed []string
	for _, pressure := range CompareWithThresholds(n) {
		if pressure.ThresholdMet() && slices.Contains(signals, pressure.Name) {
			crossed = append(crossed, pressure.Name)
		}
	}
	return firstNonEmpty(crossed, signals)
}

// enforcedThresholdsOf returns the eviction thresholds that the kubelet enforces for the signals, or nil if its configuration is unknown.
func enforcedThresholdsOf(n *facts.Node, signals []string) []kubeletconfig.EvictionThreshold {
	if n.ConfigErr != nil {
		return nil
	}
	all, _ := n.Config.EvictionThresholds()
	return slices.DeleteFunc(all, func(threshold kubeletconfig.EvictionThreshold) bool {
		unenforced := threshold.Signal == SignalAllocatable && !slices.Contains(n.Config.EnforceNodeAllocatable, "pods")
		return unenforced || !slices.Contains(signals, threshold.Signal)
	})
}

func firstNonEmpty[T any](a, b []T) []T {
	if len(a) > 0 {
		return a
	}
	return b
}

// signalsOf returns the eviction signals of a resource. It omits containerfs, which is always the same filesystem as nodefs or imagefs, and
// gets that filesystem's thresholds from the kubelet (UpdateContainerFsThresholds).
func signalsOf(resource string) []string {
	if resource == string(corev1.ResourceMemory) {
		return []string{SignalMemory, SignalAllocatable}
	}
	return slices.DeleteFunc(eviction.Signals(resource), func(s string) bool { return strings.HasPrefix(s, "containerfs.") })
}

// thresholdsMatchingAmount returns the thresholds that equal the amount in the eviction message, and those whose amount cannot be computed.
func thresholdsMatchingAmount(n *facts.Node, thresholds []kubeletconfig.EvictionThreshold, amount string) (matching, unknown []kubeletconfig.EvictionThreshold) {
	q, err := resource.ParseQuantity(amount)
	if err != nil {
		return nil, thresholds
	}
	for _, threshold := range thresholds {
		switch capacity, known := Capacity(n, threshold.Signal); {
		case !known && strings.HasSuffix(threshold.Text, "%"):
			unknown = append(unknown, threshold)
		case threshold.Of(capacity) == q.Value():
			matching = append(matching, threshold)
		}
	}
	// A threshold with the same percentage may also match, although the capacity of its filesystem is unknown.
	for _, threshold := range unknown {
		if threshold.Signal != SignalAllocatable && len(matching) > 0 && threshold.Text == matching[0].Text {
			matching = append(matching, threshold)
		}
	}
	return matching, unknown
}

// signalByDefaultThreshold returns the disk signal whose default percentage threshold equals the amount in the eviction message.
func signalByDefaultThreshold(n *facts.Node, eviction Eviction) (string, bool) {
	q, err := resource.ParseQuantity(eviction.Threshold)
	if err != nil || eviction.Resource != string(corev1.ResourceEphemeralStorage) {
		return "", false
	}
	disk, _ := Capacity(n, "nodefs.available")
	for _, s := range signalsOf(eviction.Resource) {
		capacity, _ := Capacity(n, s)
		capacity = cmp.Or(capacity, disk)
		if capacity > 0 && math.Abs(q.AsApproximateFloat64()/float64(capacity)-DefaultDiskThresholds[s]) < 1e-6 {
			return s, true
		}
	}
	return "", false
}

// narrowSignals reduces two candidate eviction signals to one, if both measure the same thing or one currently has clearly less available.
func (t *Trigger) narrowSignals(n *facts.Node, evicted Eviction) {
	if signalsAreEquivalent(n, evicted) {
		t.Signals = t.Signals[:1] // The signals measure the same amount, so either one will do.
		return
	}
	first, hasFirst := CurrentSignal(n, t.Signals[0])
	second, hasSecond := CurrentSignal(n, t.Signals[1])
	if !hasFirst || !hasSecond || min(first.Capacity, second.Capacity) <= 0 {
		return
	}
	// Evicting a pod raises both memory signals by the same amount, so the lower one stays the lower one.
	difference := float64(second.Available-first.Available) / float64(first.Capacity)
	if evicted.IsForDisk() {
		// Two filesystems can differ in size, so their free shares are compared.
		difference = float64(second.Available)/float64(second.Capacity) - float64(first.Available)/float64(first.Capacity)
	}
	const minDifference = 0.02 // as a share of capacity
	if math.Abs(difference) < minDifference {
		return
	}
	if difference < 0 {
		first, second = second, first
	}
	t.Signals = []string{first.Name}
	t.Inferred = true
	t.Evidence = []Signal{first, second}
}

// signalsAreEquivalent reports whether the candidate signals of an eviction measure the same amount. Disk signals do on a node with a
// single filesystem, and memory signals do on a node that reserves no memory.
func signalsAreEquivalent(n *facts.Node, evicted Eviction) bool {
	stats, _ := n.Stats()
	disks, known := eviction.DisksOf(stats)
	if !evicted.IsForDisk() {
		return noMemoryReserved(n, evicted)
	}
	oneDisk := known && disks == eviction.OneDisk
	return oneDisk && (evicted.Threshold != "" || evicted.Resource == "inodes")
}

// noMemoryReserved reports whether the node reserves no memory beyond the eviction's threshold. Pods may then use all memory down to the
// threshold, so memory.available is crossed first.
func noMemoryReserved(n *facts.Node, eviction Eviction) bool {
	q, err := resource.ParseQuantity(eviction.Threshold)
	if err != nil || n.Object == nil || n.Object.Status.Allocatable.Memory().IsZero() {
		return false
	}
	return n.Object.Status.Capacity.Memory().Value()-n.Object.Status.Allocatable.Memory().Value() <= q.Value()
}

// CurrentSignal returns the current value of a signal.
func CurrentSignal(n *facts.Node, signal string) (Signal, bool) {
	for _, s := range Signals(n) {
		if s.Name == signal {
			return s, true
		}
	}
	return Signal{}, false
}

// Capacity returns the total amount to which a percentage threshold of an eviction signal refers, or false if it is unknown.
func Capacity(n *facts.Node, signal string) (int64, bool) {
	if s, ok := CurrentSignal(n, signal); ok {
		return s.Capacity, true
	}
	// The Node's status has the capacity for two of the signals.
	name, inStatus := map[string]corev1.ResourceName{SignalMemory: corev1.ResourceMemory, "nodefs.available": corev1.ResourceEphemeralStorage}[signal]
	if n.Object == nil || !inStatus {
		return 0, false
	}
	q, ok := n.Object.Status.Capacity[name]
	if huge, _ := excludedHugePages(n); signal == SignalMemory {
		return max(q.Value()-huge, 0), ok
	}
	return q.Value(), ok
}
