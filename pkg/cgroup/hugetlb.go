package cgroup

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

// addHugepages adds hugetlb.<size>.max of a pod's slice for each page size in
// the pod's requests, by size. The scope's file is left out: containerd does
// not pass the limit on unless told to (disable_hugetlb_controller).
func (e *expectation) addHugepages(amounts corev1.ResourceList) {
	sizes := map[int64]resource.Quantity{}
	for name, amount := range amounts {
		if size, ok := hugepageSize(name); ok {
			sizes[size] = amount
		}
	}
	ordered := make([]int64, 0, len(sizes))
	for size := range sizes {
		ordered = append(ordered, size)
	}
	slices.Sort(ordered)
	for _, size := range ordered {
		amount := sizes[size]
		e.add("hugetlb."+hugepageName(size)+".max", e.bytesValue(amount.Value(), amount.String()))
	}
}

// HugePageValues are the files that limit huge pages to the amounts of a list.
func HugePageValues(amounts corev1.ResourceList) []FileValues {
	e := &expectation{}
	e.addHugepages(amounts)
	return e.files
}

// hugepageSize returns the page size in bytes of a resource hugepages-<size>.
func hugepageSize(name corev1.ResourceName) (int64, bool) {
	text, ok := strings.CutPrefix(string(name), corev1.ResourceHugePagesPrefix)
	if !ok {
		return 0, false
	}
	q, err := resource.ParseQuantity(text)
	if err != nil || q.Value() < 1024 {
		return 0, false
	}
	return q.Value(), true
}

// hugepageName is a page size as the kernel names its files: "2MB", "1GB".
func hugepageName(size int64) string {
	switch {
	case size >= 1<<30:
		return fmt.Sprintf("%dGB", size>>30)
	case size >= 1<<20:
		return fmt.Sprintf("%dMB", size>>20)
	}
	return fmt.Sprintf("%dKB", size>>10)
}

// HugePages is the hugetlb controller of a group for one size of pages. A nil pointer is not known.
type HugePages struct {
	Size    string // as the kernel writes it: "2MB"
	Max     *Limit // bytes
	Refused uint64 // pages that a limit here or below refused: the process that touched one got SIGBUS
}

// Resource is the name that a pod asks for such pages by: "hugepages-2Mi".
func (h HugePages) Resource() corev1.ResourceName {
	return corev1.ResourceName(corev1.ResourceHugePagesPrefix + strings.TrimSuffix(h.Size, "B") + "i")
}

// File is the name of a file of that size, such as "hugetlb.2MB.max".
func (h HugePages) File(name string) string { return "hugetlb." + h.Size + "." + name }

// HugePages reads hugetlb.SIZE.events and hugetlb.SIZE.max for every size there is.
func (g Group) HugePages() ([]HugePages, error) {
	entries, err := g.entries()
	if err != nil {
		return nil, err
	}
	var out []HugePages
	for _, entry := range entries {
		size, isEvents := strings.CutSuffix(strings.TrimPrefix(entry.Name(), "hugetlb."), ".events")
		if !isEvents || !strings.HasPrefix(entry.Name(), "hugetlb.") || !pageSizePattern().MatchString(size) {
			continue
		}
		h := HugePages{Size: size}
		events, err := readFile(g, entry.Name(), func(data []byte) (flatKeyed, error) { return parseFilledFlatKeyed(data) })
		if err != nil {
			return nil, err
		}
		h.Refused, _ = events.Get("max")
		if limit, err := readFile(g, h.File("max"), parseLimit); err == nil {
			h.Max = &limit
		}
		out = append(out, h)
	}
	return out, nil
}

var pageSizePattern = lazyregexp.New(`^[0-9]{1,4}[KMG]B$`)
