package review

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/sizes"
)

// Columns are what a review can be sorted by, the default first.
func Columns() []string {
	return []string{"requests", "idle", "cpu-req", "cpu", "mem-req", "memory", "pods", byCost, byChange, "name"}
}

// total returns the sum of an amount over all containers and pods of a workload.
func total(w *sizes.Workload, name corev1.ResourceName, amount func(*sizes.Size) *resource.Quantity) (sum float64) {
	for _, size := range w.SizesOf(name) {
		if q := amount(size); q != nil {
			sum += q.AsApproximateFloat64()
		}
	}
	return sum * float64(len(w.Pods))
}

func requested(size *sizes.Size) *resource.Quantity { return size.Request }

func used(size *sizes.Size) *resource.Quantity { return size.Used }

// sortWorkloads puts the largest value first. By default, the workloads that change come before the others. Ties stay in the order of names.
func sortWorkloads(all []*sizes.Workload, column string) {
	var allCPU, allMemory float64
	for _, w := range all {
		allCPU += total(w, corev1.ResourceCPU, requested)
		allMemory += total(w, corev1.ResourceMemory, requested)
	}
	largerShare := func(cpu, memory float64) float64 { return max(cpu/max(allCPU, 1e-3), memory/max(allMemory, 1)) }
	values := make(map[*sizes.Workload]float64, len(all))
	for _, w := range all {
		byColumn := map[string]float64{
			"cpu-req": total(w, corev1.ResourceCPU, requested), "cpu": total(w, corev1.ResourceCPU, used),
			"mem-req": total(w, corev1.ResourceMemory, requested), "memory": total(w, corev1.ResourceMemory, used), "pods": float64(len(w.Pods)),
		}
		byColumn["idle"] = largerShare(byColumn["cpu-req"]-byColumn["cpu"], byColumn["mem-req"]-byColumn["memory"])
		byColumn["requests"] = largerShare(byColumn["cpu-req"], byColumn["mem-req"])
		if w.IsChanged() {
			byColumn["requests"] += 2 // more than any share
		}
		values[w] = byColumn[cmp.Or(column, Columns()[0])]
	}
	slices.SortStableFunc(all, func(left, right *sizes.Workload) int { return cmp.Compare(values[right], values[left]) })
}
