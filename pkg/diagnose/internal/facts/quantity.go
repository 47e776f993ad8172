package facts

import (
	"math"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
)

// RoundingUnit returns the step to which a proposed amount is rounded: 1 MiB in bytes for memory and ephemeral storage, and otherwise 1,
// which is a millicore for CPU.
func RoundingUnit(name corev1.ResourceName) int64 {
	if name == corev1.ResourceMemory || name == corev1.ResourceEphemeralStorage {
		return 1 << 20
	}
	return 1
}

// Quantity converts an amount, in millicores for CPU and otherwise in base units, to a quantity. It is the inverse of
// [check.CountedAmount].
func Quantity(name corev1.ResourceName, amount int64) resource.Quantity {
	if name == corev1.ResourceCPU {
		return *resource.NewMilliQuantity(amount, resource.DecimalSI)
	}
	return *resource.NewQuantity(amount, resource.BinarySI)
}

// RoundUpQuantity converts a value in cores or bytes to a quantity, rounded up to whole millicores or MiB.
func RoundUpQuantity(name corev1.ResourceName, value float64) resource.Quantity {
	if name == corev1.ResourceCPU {
		value *= 1000
	}
	const epsilon = 1e-9 // keeps a floating-point error from rounding up
	steps := math.Ceil(min(value, 1<<60)/float64(RoundingUnit(name)) - epsilon)
	return Quantity(name, int64(steps)*RoundingUnit(name))
}
