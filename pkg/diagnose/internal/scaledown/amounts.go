package scaledown

import (
	"fmt"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
)

// FormatMilli formats an amount that is given in thousandths of the resource's unit. Bytes become a binary quantity such as "1Gi", CPU is
// written as in a manifest, and other resources as a decimal.
func FormatMilli(name corev1.ResourceName, amount int64) string {
	if IsBytes(name) && amount%1000 == 0 {
		return resource.NewQuantity(amount/1000, resource.BinarySI).String()
	}
	if name == corev1.ResourceCPU && amount%1000 != 0 {
		return strconv.FormatInt(amount, 10) + "m"
	}
	sign := ""
	if amount < 0 {
		sign, amount = "-", -amount
	}
	text := sign + strconv.FormatInt(amount/1000, 10)
	if rest := amount % 1000; rest > 0 {
		text += "." + strings.TrimRight(strconv.FormatInt(1000+rest, 10)[1:], "0")
	}
	return text
}

func IsBytes(name corev1.ResourceName) bool {
	return name == corev1.ResourceMemory || name == corev1.ResourceEphemeralStorage || strings.HasPrefix(string(name), corev1.ResourceHugePagesPrefix)
}

// FormatMilliRounded is like [FormatMilli], but rounds a long byte quantity to two decimals of its largest unit, such as "1.25Gi".
func FormatMilliRounded(name corev1.ResourceName, n int64) string {
	if !IsBytes(name) || n%1000 != 0 || n < 1<<10*1000 {
		return FormatMilli(name, n)
	}
	bytes := n / 1000
	if exact := resource.NewQuantity(bytes, resource.BinarySI).String(); len(exact) <= len("1000Gi") {
		return exact
	}
	units := []string{"Ki", "Mi", "Gi", "Ti", "Pi"}
	unit, i := float64(1<<10), 0
	for float64(bytes) >= unit*1024 && i < len(units)-1 {
		unit *= 1024
		i++
	}
	text := fmt.Sprintf("%.2f", float64(bytes)/unit)
	return strings.TrimSuffix(strings.TrimRight(text, "0"), ".") + units[i]
}
