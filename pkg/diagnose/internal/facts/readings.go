package facts

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/kubeletstats"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Bounds of the interval between the kubelet's reading of a cgroup and ours.
const (
	// minReadingInterval: a sample's files are read one by one, so a shorter interval is too imprecise.
	minReadingInterval = 2 * time.Second
	// maxReadingInterval: older counts do not describe the present. It equals the kernel's longest PSI average.
	maxReadingInterval = 5 * time.Minute
)

// Readings are the two times at which a cgroup's counters were read: two samples, or one sample and the kubelet's reading. They differ per
// cgroup, because the kubelet reads each one on its own schedule, every 10 to 60 seconds.
type Readings struct {
	Usec uint64 // between them
	From time.Time
	// Kubelet is the kubelet's reading, if it is one of the two.
	Kubelet *kubeletstats.Counters
	// Later is set if the kubelet's reading is the second.
	Later bool
}

// ReadingsOf returns the readings of a cgroup, or false if it was read once. It prefers two samples, which have all files.
func (n *Node) ReadingsOf(path string) (Readings, bool) {
	if n.First != nil {
		return Readings{Usec: n.WallUsec, From: n.First.Time}, true
	}
	if n.Only == nil {
		return Readings{}, false
	}
	groups, err := n.Cadvisor()
	c, told := groups[path]
	if err != nil || !told || c.At.IsZero() {
		return Readings{}, false
	}
	between := n.Only.Time.Sub(c.At)
	if between.Abs() < minReadingInterval || between.Abs() > maxReadingInterval || between >= n.Only.Uptime {
		return Readings{}, false
	}
	r := Readings{Usec: uint64(between.Abs().Microseconds()), From: c.At, Kubelet: &c}
	if between < 0 {
		r.From, r.Later = n.Only.Time, true
	}
	return r, true
}

// Name describes the interval between the readings.
func (r Readings) Name() string {
	if r.Kubelet == nil {
		return "the sample"
	}
	return r.Timed()
}

// Timed describes the interval with its length, such as "the 5s sample".
func (r Readings) Timed() string {
	switch long := check.Usec(float64(r.Usec)); {
	case r.Kubelet == nil:
		return "the " + long + " sample"
	case r.Later:
		return "the " + long + " until the kubelet's reading"
	default:
		return "the " + long + " since the kubelet's reading"
	}
}

// FirstRead describes when the first of the readings was taken.
func (r Readings) FirstRead() string {
	if r.Kubelet == nil || r.Later {
		return "the first sample was taken " + check.UTC(r.From)
	}
	return "the kubelet's reading was taken " + check.UTC(r.From)
}

// Scaled converts a count over another interval to this one.
func (r Readings) Scaled(count uint64, other Readings) uint64 {
	if r.Usec == other.Usec || other.Usec == 0 {
		return count
	}
	return uint64(float64(count) * float64(r.Usec) / float64(other.Usec))
}

// Grew returns the increase of a time counter between its value in a cgroup file, in microseconds, and the kubelet's reading, in seconds.
// It returns false if that is unknown or the counter was reset.
func (r Readings) Grew(file uint64, told float64) (uint64, bool) {
	kubelet, ok := kubeletstats.Usec(told)
	if r.Later {
		file, kubelet = kubelet, file
	}
	return file - min(file, kubelet), ok && file >= kubelet
}

// Evidence quotes the kubelet's reading. It is empty if both readings are samples.
func (r Readings) Evidence(series ...string) []report.Evidence {
	if r.Kubelet == nil {
		return nil
	}
	which := "first"
	if r.Later {
		which = "second"
	}
	var out []report.Evidence
	for _, name := range series {
		if text := r.Kubelet.Text(name); text != "" {
			out = append(out, report.Evidence{Source: CadvisorSource, Field: name, Value: text, Means: "the " + which + " of the two readings", At: metav1.NewTime(r.Kubelet.At)})
		}
	}
	return out
}

// Grown is the increase of a cgroup's counter between the two samples. It returns false without two readings, or if the counter decreased.
func (n *Node) Grown(g cgroup.Group, read func(cgroup.Group) (uint64, bool)) (uint64, bool) {
	if n.First == nil {
		return 0, false
	}
	before, okA := read(cgroup.Group{FS: n.First.Files, Path: g.Path})
	after, okB := read(cgroup.Group{FS: n.Last.Files, Path: g.Path})
	if !okA || !okB || after < before {
		return 0, false
	}
	return after - before, true
}

// Share is usec as a fraction of wallUsec, or 0 if that is 0.
func Share(usec, wallUsec uint64) float64 {
	if wallUsec == 0 {
		return 0
	}
	return float64(usec) / float64(wallUsec)
}
