package memsize

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/profile"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/program"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// nodeJSDefaultMost is the cap of the default Node.js heap, except in the newest versions and with the largest limits.
const nodeJSDefaultMost = 2 * Gi

// DefaultHeapGrows reports whether a heap that no option sets is known to grow by more than 10% when the memory limit rises to raised.
func DefaultHeapGrows(p *profile.Profile, limit, raised uint64) bool {
	before, known := p.ConfiguredHeap(limit)
	after, _ := p.ConfiguredHeap(raised)
	return known && after.Bytes > before.Bytes+before.Bytes/10
}

// warnOfDefaultHeap says if the runtime's default heap will not use a raised limit, and gives the setting that would.
func warnOfDefaultHeap(r *check.Remedy, p *profile.Profile, limit, raised uint64) {
	heap, known := p.ConfiguredHeap(limit)
	if heap.Flag != nil || !p.SizedByHeap() || p.AppOrRuntime().SizesItself {
		return
	}
	var stays string
	switch {
	case p.Runtime.Name == program.NodeJS && raised/2 > nodeJSDefaultMost:
		heap.Bytes = nodeJSDefaultMost
		stays = fmt.Sprintf("The default heap of Node.js can stop at %s, whatever the limit.", Text(heap.Bytes))
	case known && (heap.OfApp || p.CommandLineKnown()) && !DefaultHeapGrows(p, limit, raised):
		stays = fmt.Sprintf("The default heap of %s does not grow with this limit.", Text(heap.Bytes))
	default:
		return
	}
	larger := p.HeapFor(raised)
	if edit := SetHeap(p, profile.Heap{}, larger).AsIncrease(); larger > heap.Bytes {
		r.Warn(report.CautionPrecondition, fmt.Sprintf("%s If the program needs a larger heap, %s.", stays, edit.Clause()))
	}
}
