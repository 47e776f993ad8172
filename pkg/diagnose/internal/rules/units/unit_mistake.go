package units

import (
	"fmt"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/exits"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/profile"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { podRule(unitMistake, report.UnitMistake) }

// unitMistake speaks of quantities whose unit is probably not the one meant.
// Any quantity may be meant as it stands, so it needs a sign beside the suffix:
// an amount that nothing can run in (512m of memory is half a byte), a second
// size in the pod that is the same number in the other unit (a request of 128M
// beside a limit of 128Mi, -Xmx512m beside a limit of 512M), or more CPUs than
// any machine has.
func unitMistake(c *facts.Pod) []check.Finding {
	if c.Ended() {
		return nil
	}
	var out []check.Finding
	for _, k := range c.Containers() {
		if m := mistakes(c, k.Resources, k.Field("spec"), &k); len(m) > 0 {
			out = append(out, mistakeFinding(c, k.Name, "container "+k.Name, m))
		}
	}
	if r := c.Object.Spec.Resources; r != nil {
		if m := mistakes(c, *r, "spec", nil); len(m) > 0 {
			out = append(out, mistakeFinding(c, "", "the pod", m))
		}
	}
	var volumes []mistake
	for _, v := range exits.MemoryVolumes(c) {
		if q := v.EmptyDir.SizeLimit; q != nil {
			if m, ok := tinyMistake(*q, fmt.Sprintf("spec.volumes[%s].emptyDir.sizeLimit", v.Name), tinyRequest); ok {
				volumes = append(volumes, m)
			}
		}
	}
	if len(volumes) > 0 {
		out = append(out, mistakeFinding(c, "", "the pod", volumes))
	}
	return out
}

// mistake is one quantity and what it probably should be.
type mistake struct {
	field, value string
	is           string // what the value says
	meant        string // "" where that cannot be told
	beside       []report.Evidence
	confidence   report.Confidence
}

// name is the end of the field: "limits.memory", "volumes[scratch].emptyDir.sizeLimit".
func (m mistake) name() string {
	if _, name, ok := strings.Cut(m.field, "resources."); ok {
		return name
	}
	return strings.TrimPrefix(m.field, "spec.")
}

func mistakeFinding(c *facts.Pod, container, who string, all []mistake) check.Finding {
	f := check.NewFinding(report.UnitMistake, all[0].confidence, c.Subject(container), "")
	for _, m := range all {
		text := fmt.Sprintf("%s has %s %q: %s", check.Capitalize(who), m.name(), m.value, m.is)
		if m.meant != "" {
			text += fmt.Sprintf("; the intended value is probably %q", m.meant)
		}
		if f.Summary != "" {
			f.Summary += " "
		}
		f.Summary += text + "."
		f.Cap(m.confidence)
		f.Because = append(f.Because, c.PodField(m.field, m.value, m.is))
		f.Because = append(f.Because, m.beside...)
	}
	f.Remedies = []check.Remedy{{
		Summary: fmt.Sprintf("Correct the unit suffix for %s. Mi and Gi are 1024² and 1024³ bytes, M and G are 1000² and 1000³, and m is one thousandth.", who),
	}}
	return f
}

const (
	// tinyLimit is less than any process can start in.
	tinyLimit = 1 << 20
	// tinyRequest is less than anyone asks for on purpose; a few Ki are asked for
	// by people who want to ask for next to nothing.
	tinyRequest = 1 << 10
	// absurdCPUs is beyond every machine.
	absurdCPUs = 4096
)

// mistakes looks at one set of requests and limits; k is the container that it
// belongs to, nil for the pod.
func mistakes(c *facts.Pod, r corev1.ResourceRequirements, field string, k *facts.Container) []mistake {
	var out []mistake
	for _, list := range []struct {
		name   string
		values corev1.ResourceList
		tiny   int64
	}{{"limits", r.Limits, tinyLimit}, {"requests", r.Requests, tinyRequest}} {
		at := field + ".resources." + list.name
		limit, hasLimit := r.Limits[corev1.ResourceMemory]
		if q, ok := list.values[corev1.ResourceMemory]; ok && !(list.name == "requests" && hasLimit && limit.Cmp(q) == 0) {
			if m, ok := tinyMistake(q, at+".memory", list.tiny); ok {
				out = append(out, m)
			}
		}
		if q, ok := list.values[corev1.ResourceEphemeralStorage]; ok && q.Sign() > 0 && q.Value() <= tinyRequest {
			if m, ok := tinyMistake(q, at+".ephemeral-storage", tinyRequest); ok {
				out = append(out, m)
			}
		}
		limitCPU, hasCPU := r.Limits[corev1.ResourceCPU]
		if q, ok := list.values[corev1.ResourceCPU]; ok && !(list.name == "requests" && hasCPU && limitCPU.Cmp(q) == 0) {
			if m, ok := cpuMistake(c, q, at+".cpu"); ok {
				out = append(out, m)
			}
		}
	}
	if m, ok := decimalMistake(c, r, field, k); ok {
		out = append(out, m)
	}
	return out
}

// tinyMistake takes an amount of bytes that is too small to be meant.
func tinyMistake(q resource.Quantity, field string, below int64) (mistake, bool) {
	// The suffix m alone is not a mistake, because the API server itself converts a value such as 1.1Gi to m.
	if q.Sign() <= 0 || q.Value() >= below {
		return mistake{}, false
	}
	m := mistake{field: field, value: q.String(), confidence: report.Likely}
	milli := q.MilliValue()
	number := milli
	switch {
	case milli%1000 != 0:
		m.is = fmt.Sprintf("the suffix m means one thousandth, so this is %s bytes", check.TrimZeros(strconv.FormatFloat(float64(milli)/1000, 'f', 3, 64)))
	case q.Value() < 1024:
		number = q.Value()
		// 1000m, 512000m: the API server writes them without the suffix.
		m.is = fmt.Sprintf("%d bytes, too little to run anything", q.Value())
	case q.Format == resource.BinarySI && q.Value()%1024 == 0:
		number = q.Value() / 1024
		m.is = fmt.Sprintf("%d bytes, too little to start a process", q.Value())
	case q.Value()%1000 == 0:
		number = q.Value() / 1000
		m.is = fmt.Sprintf("%d bytes, too little to start a process", q.Value())
	default:
		m.is = fmt.Sprintf("%d bytes, too little to start a process", q.Value())
		return m, true
	}
	if number >= 4 {
		m.meant = fmt.Sprintf("%dMi", number)
	} else {
		m.meant = fmt.Sprintf("%dGi", number)
	}
	return m, true
}

// cpuMistake takes a number of CPUs that is one of bytes, or one of millicores
// without its suffix: beyond every machine, or by far beyond every node known.
func cpuMistake(c *facts.Pod, q resource.Quantity, field string) (mistake, bool) {
	cpus := q.Value()
	m := mistake{field: field, value: q.String(), confidence: report.Likely}
	switch {
	case q.Format == resource.BinarySI && cpus >= 1024 || cpus >= 1000*1000:
		m.is = fmt.Sprintf("%d CPUs, written with a memory unit or size", cpus)
		return m, true
	case cpus >= absurdCPUs:
		m.is = fmt.Sprintf("%d CPUs, more than any machine has", cpus)
	default:
		most, of := mostCPUs(c)
		if most == 0 || cpus < 100 || cpus%10 != 0 || cpus/4 < most {
			return mistake{}, false
		}
		m.is = fmt.Sprintf("%d CPUs, but the largest known node has %d", cpus, most)
		m.beside = []report.Evidence{{Source: "api:nodes/" + of, Field: "status.capacity.cpu", Value: fmt.Sprint(most), Means: "the largest of all known nodes"}}
	}
	m.meant = fmt.Sprintf("%dm", cpus)
	return m, true
}

// mostCPUs is the capacity of the largest node of the snapshot.
func mostCPUs(c *facts.Pod) (cpus int64, node string) {
	nodes, err := c.Snap.Nodes()
	if err != nil {
		return 0, ""
	}
	for i := range nodes {
		if n := nodes[i].Status.Capacity.Cpu().Value(); n > cpus {
			cpus, node = n, nodes[i].Name
		}
	}
	return cpus, node
}

// decimalMistake takes memory in M or G where another size of the same thing is
// the same number in Mi or Gi: the request beside the limit, the heap of the
// runtime, a memory-backed volume. That all other sizes of the pod are in binary
// units is a weaker sign, and counts only for a number that people write of
// binary sizes.
func decimalMistake(c *facts.Pod, r corev1.ResourceRequirements, field string, k *facts.Container) (mistake, bool) {
	limit, request := r.Limits.Memory(), r.Requests.Memory()
	decimal := func(name string, q *resource.Quantity) (mistake, bool) {
		number, ok := decimalSize(*q)
		if !ok {
			return mistake{}, false
		}
		m := mistake{field: field + ".resources." + name + ".memory", value: q.String(), confidence: report.Likely, meant: number.binary(),
			is: fmt.Sprintf("%d bytes, %s less than %s", q.Value(), check.Bytes(uint64(number.inBinary()-q.Value())), number.binary())}
		return m, true
	}
	for _, pair := range []struct {
		name  string
		q     *resource.Quantity
		other *resource.Quantity
		at    string
	}{{"requests", request, limit, "limits"}, {"limits", limit, request, "requests"}} {
		m, ok := decimal(pair.name, pair.q)
		if ok && pair.other.String() == m.meant {
			m.beside = []report.Evidence{c.PodField(field+".resources."+pair.at+".memory", pair.other.String(), "the same number in a different unit: the values differ, so the pod is not Guaranteed")}
			return m, true
		}
	}
	name, size := "limits", limit
	if limit.IsZero() {
		name, size = "requests", request
	}
	m, ok := decimal(name, size)
	if !ok || k == nil {
		return mistake{}, false
	}
	number, _ := decimalSize(*size)
	for _, f := range profile.FlagsInSpec(c, *k) {
		if f.Bytes == uint64(number.inBinary()) {
			m.beside = []report.Evidence{c.PodField(f.Evidence.Field, f.String(), fmt.Sprintf("uses binary units: %d bytes, more than the limit", f.Bytes))}
			return m, true
		}
	}
	for _, v := range exits.MemoryVolumes(c) {
		if q := v.EmptyDir.SizeLimit; q != nil && mounts(*k, v.Name) && q.String() == m.meant {
			m.beside = []report.Evidence{c.PodField(fmt.Sprintf("spec.volumes[%s].emptyDir.sizeLimit", v.Name), q.String(), "medium: Memory; larger than the memory limit that it counts against")}
			return m, true
		}
	}
	if !number.round() {
		return mistake{}, false
	}
	binary, others := 0, 0
	look := func(q *resource.Quantity, field string) {
		if q.IsZero() {
			return
		}
		if others++; q.Format == resource.BinarySI {
			binary++
			m.beside = append(m.beside, c.PodField(field, q.String(), "uses a binary unit"))
		}
	}
	for _, o := range c.Containers() {
		if o.Name != k.Name {
			look(o.Resources.Limits.Memory(), o.Field("spec")+".resources.limits.memory")
		} else if name == "limits" && request.Cmp(*limit) != 0 {
			look(request, field+".resources.requests.memory")
		}
	}
	if binary == 0 || binary < others {
		return mistake{}, false
	}
	m.confidence = report.Possible
	return m, true
}

func mounts(k facts.Container, volume string) bool {
	for _, m := range k.VolumeMounts {
		if m.Name == volume {
			return true
		}
	}
	return false
}

// decimalNumber is a size as it is written in M or G.
type decimalNumber struct {
	count int64
	unit  string // "M" or "G"
}

// decimalSize is false for a size that is not written in whole M or G.
func decimalSize(q resource.Quantity) (decimalNumber, bool) {
	if q.Format != resource.DecimalSI || q.Sign() <= 0 {
		return decimalNumber{}, false
	}
	text := q.String()
	unit := text[len(text)-1:]
	count, err := strconv.ParseInt(text[:len(text)-1], 10, 32)
	if err != nil || unit != "M" && unit != "G" {
		return decimalNumber{}, false
	}
	return decimalNumber{count, unit}, true
}

func (d decimalNumber) inBinary() int64 {
	if d.unit == "M" {
		return d.count << 20
	}
	return d.count << 30
}

// binary is the size with the binary suffix, as the API server writes it.
func (d decimalNumber) binary() string {
	return resource.NewQuantity(d.inBinary(), resource.BinarySI).String()
}

// round says whether people write the number of binary sizes: a power of two,
// or a multiple of 64 M.
func (d decimalNumber) round() bool {
	return d.count&(d.count-1) == 0 && (d.unit == "M" && d.count >= 16 || d.unit == "G" && d.count >= 1) || d.unit == "M" && d.count%64 == 0
}
