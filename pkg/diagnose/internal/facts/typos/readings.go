package typos

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
)

const (
	mebibyte = 1 << 20
	gibibyte = 1 << 30
	// leastMebibytes is the smallest size that people write in Mi, except as the request below a usual limit.
	leastMebibytes = 16
	// maxRatio bounds how many times its request a limit plausibly is.
	maxRatio = 128
)

// readingsOf returns the sizes in bytes that a tiny size may stand for, given the other amounts of its container.
func (s scope) readingsOf(typo Typo) []int64 {
	own := s.ownReadings(typo)
	other := s.typoAt(Limits, typo.Resource)
	if typo.List == Limits {
		other = s.typoAt(Requests, typo.Resource)
	}
	if isBare(typo.Value) && isBare(other.Value) && isTiny(other) {
		return s.inOneUnit(typo, other)
	}
	related := []int64{other.Value.Value()}
	if isTiny(other) {
		related = s.ownReadings(other)
	}
	if !isBare(typo.Value) || len(related) != 1 || related[0] < TinyLimit {
		return own
	}
	suited := slices.DeleteFunc(slices.Clone(own), func(size int64) bool {
		if typo.List == Limits {
			return size < related[0] || size/maxRatio > related[0]
		}
		return size > related[0] || related[0]/maxRatio > size
	})
	if len(suited) == 0 {
		return own
	}
	return suited
}

// inOneUnit returns the readings of a bare number whose request or limit is bare too. The larger one decides the unit.
func (s scope) inOneUnit(typo, other Typo) (readings []int64) {
	larger := typo
	if other.Value.Cmp(typo.Value) > 0 {
		larger = other
	}
	const usualLimit = 128
	isSmall := min(typo.Value.Value(), other.Value.Value()) < leastMebibytes && larger.Value.Value() < usualLimit
	own := s.ownReadings(larger)
	for _, size := range own {
		unit := size / larger.Value.Value()
		if isRuledOut := unit == mebibyte && isSmall && len(own) > 1; !isRuledOut {
			readings = append(readings, typo.Value.Value()*unit)
		}
	}
	return readings
}

// isBare reports whether a size is a small whole number. It may lack Mi or Gi, and the API server also writes 16000m as 16.
func isBare(size resource.Quantity) bool {
	return size.Sign() > 0 && size.Value() < tinyRequest && size.MilliValue()%1000 == 0
}

// ownReadings returns the sizes that a tiny size may stand for, without regard to its request or limit.
func (s scope) ownReadings(typo Typo) []int64 {
	const maxPlausibleMi = 1 << 17
	number := typo.Value.Value()
	switch milli := typo.Value.MilliValue(); {
	case milli%1000 != 0:
		number = milli
	case number < leastMebibytes:
		return []int64{number * gibibyte}
	case isBare(typo.Value) && number <= s.mostGibibytes(typo.Resource):
		return []int64{number * mebibyte, number * gibibyte}
	case typo.Value.Format == resource.BinarySI && number%1024 == 0:
		number /= 1024
	case number >= 16_000 && number%1000 == 0:
		number /= 1000
	}
	if number > maxPlausibleMi {
		return nil
	}
	return []int64{number * mebibyte}
}

// mostGibibytes returns the largest size that suits the container's CPUs and devices.
func (s scope) mostGibibytes(name corev1.ResourceName) int64 {
	const (
		usual   = 64
		perCPU  = 8
		storage = 256
	)
	milli := max(s.resources.Requests.Cpu().MilliValue(), s.resources.Limits.Cpu().MilliValue())
	switch cpus := milli / 1000; {
	case s.hasDevice():
		return tinyRequest
	case name == corev1.ResourceEphemeralStorage:
		return storage
	case milli > 0 && (cpus == 0 || cpus >= fewestSuspect): // so many may be millicores
		return usual / 2
	default:
		return max(usual, cpus*perCPU)
	}
}
