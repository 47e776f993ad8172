package typos

import (
	"fmt"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/exits"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/profile"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// decimal finds memory in M or G where a related size is the same number in Mi or Gi: the request beside the limit, the heap, or a
// memory-backed volume. That all other sizes of the pod are binary is a weaker sign, and counts only for a round binary number.
func (s scope) decimal() (Typo, bool) {
	for list, other := range map[List]List{Requests: Limits, Limits: Requests} { // at most one of them matches
		typo, _, ok := s.asDecimal(list)
		if related := other.in(s.resources).Memory(); ok && related.String() == typo.Meant.String() {
			typo.Beside = []report.Evidence{s.pod.PodField(s.fieldOf(other, corev1.ResourceMemory), related.String(), "the same number in a different unit: the values differ, so the pod is not Guaranteed")}
			return typo, true
		}
	}
	list := Limits
	if s.resources.Limits.Memory().IsZero() {
		list = Requests
	}
	typo, number, ok := s.asDecimal(list)
	if !ok || s.container.Name == "" {
		return Typo{}, false
	}
	typo.Beside = s.sameInBinary(typo.Meant)
	if len(typo.Beside) == 0 && number.round() {
		typo.Beside = s.binaryNeighbors(typo.Value)
		typo.Confidence = report.Possible
	}
	return typo, len(typo.Beside) > 0
}

// asDecimal returns the typo that the memory of a list would be, if it is in M or G.
func (s scope) asDecimal(list List) (Typo, decimalNumber, bool) {
	typo := s.typoAt(list, corev1.ResourceMemory)
	number, ok := decimalSize(typo.Value)
	if ok {
		typo.Meant = *resource.NewQuantity(number.inBinary(), resource.BinarySI)
		typo.Is = fmt.Sprintf("%d bytes, %s less than %s", typo.Value.Value(), check.Bytes(uint64(number.inBinary()-typo.Value.Value())), &typo.Meant)
	}
	return typo, number, ok
}

// sameInBinary returns the flag or memory-backed volume of the container that has this size.
func (s scope) sameInBinary(size resource.Quantity) []report.Evidence {
	for _, flag := range profile.FlagsInSpec(s.pod, s.container) {
		if flag.Bytes == uint64(size.Value()) {
			return []report.Evidence{s.pod.PodField(flag.Evidence.Field, flag.String(), fmt.Sprintf("uses binary units: %d bytes, more than the limit", flag.Bytes))}
		}
	}
	for _, volume := range exits.MemoryVolumes(s.pod) {
		if limit := volume.EmptyDir.SizeLimit; limit != nil && mounts(s.container, volume.Name) && limit.String() == size.String() {
			return []report.Evidence{s.pod.PodField(sizeLimitField(volume.Name), limit.String(), "medium: Memory; larger than the memory limit that it counts against")}
		}
	}
	return nil
}

// binaryNeighbors returns the other containers' limits and this one's request, if all of them are in binary units.
func (s scope) binaryNeighbors(own resource.Quantity) (neighbors []report.Evidence) {
	for _, other := range s.pod.Containers() {
		list := Limits
		if other.Name == s.container.Name {
			list = Requests
		}
		size := list.in(other.Resources).Memory()
		if size.IsZero() || (list == Requests && size.Equal(own)) {
			continue
		}
		if size.Format != resource.BinarySI {
			return nil
		}
		neighbors = append(neighbors, s.pod.PodField(scopeOf(s.pod, other).fieldOf(list, corev1.ResourceMemory), size.String(), "uses a binary unit"))
	}
	return neighbors
}

func mounts(container facts.Container, volume string) bool {
	for _, m := range container.VolumeMounts {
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
	if err != nil || (unit != "M" && unit != "G") {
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

// round says whether people write the number of binary sizes: a power of two,
// or a multiple of 64 M.
func (d decimalNumber) round() bool {
	powerOfTwo := d.count&(d.count-1) == 0
	if d.unit == "G" {
		return powerOfTwo
	}
	return d.count%64 == 0 || (powerOfTwo && d.count >= 16)
}
