package autoscaler

import (
	"math"
	"strconv"
	"strings"
)

// Version is that of the Cluster Autoscaler, 1.Minor.Patch. The zero value stands for one that is not known, and is taken for a recent
// one.
type Version struct {
	Minor, Patch int
	// Guessed from the version of Kubernetes, for which each minor version of the autoscaler is made. The patch is then the last one.
	Guessed bool
}

// VersionOf reads an image's tag or the version of an API server; ok is false where it is no version 1.N.
func VersionOf(tag string) (v Version, ok bool) {
	rest, ok := strings.CutPrefix(strings.TrimPrefix(tag, "v"), "1.")
	if !ok {
		return Version{}, false
	}
	minor, rest, ok := leadingNumber(rest)
	if !ok {
		return Version{}, false
	}
	patch, _, _ := leadingNumber(strings.TrimPrefix(rest, "."))
	return Version{Minor: minor, Patch: patch}, true
}

func leadingNumber(text string) (n int, rest string, ok bool) {
	end := strings.IndexFunc(text, func(r rune) bool { return r < '0' || r > '9' })
	if end < 0 {
		end = len(text)
	}
	n, err := strconv.Atoi(text[:end])
	return n, text[end:], err == nil && n <= math.MaxInt16
}

// since reports whether the version has a change that was released in a minor version, and in the given patches of earlier ones.
func (v Version) since(minor int, backports map[int]int) bool {
	patch, backported := backports[v.Minor]
	return v.Minor == 0 || v.Minor >= minor || backported && (v.Guessed || v.Patch >= patch)
}

// RemovesAtThreshold reports whether a node whose utilization equals the threshold is underutilized.
func (v Version) RemovesAtThreshold() bool { return v.since(35, map[int]int{33: 4, 34: 3}) }

// HasSafeLocalVolumes reports whether the version reads the annotation [SafeLocalVolumes].
func (v Version) HasSafeLocalVolumes() bool { return v.since(27, map[int]int{24: 2, 25: 2, 26: 3}) }

// Emptied is what becomes of a node in the simulation of its removal, once its pods are off it. Where it stays, a spread over hostnames
// counts it as a domain without pods.
type Emptied int

const (
	StaysTainted Emptied = iota // counts, unless the spread honors taints
	Stays                       // counts in any case
	Gone
)

// Emptied follows simulator/cluster.go:findPlaceFor of each release: the node was taken out from 1.32.3 on, and stands in again, with a
// taint, in 1.33.5, 1.34.4, 1.35.1 and later.
func (v Version) Emptied() Emptied {
	if v.Minor == 0 {
		return StaysTainted
	}
	patch := v.Patch
	if v.Guessed {
		patch = math.MaxInt
	}
	if v.Minor < 32 || v.Minor == 32 && patch < 3 {
		return Stays
	}
	lastGone, ok := map[int]int{32: math.MaxInt, 33: 4, 34: 3, 35: 0}[v.Minor]
	if ok && patch <= lastGone {
		return Gone
	}
	return StaysTainted
}
