package facts

import (
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// memo holds the facts that were computed for one subject.
type memo map[*int]any

// memoize returns the value cached under key, and computes it on first use.
func memoize[T any](m *memo, key *int, compute func() T) T {
	if value, ok := (*m)[key]; ok {
		known, _ := value.(T) // a nil interface value is the zero T
		return known
	}
	value := compute()
	if *m == nil {
		*m = memo{}
	}
	(*m)[key] = value
	return value
}

// MemoizePerNode returns a function that calls compute at most once for each node, on first use, and caches the result in the node.
func MemoizePerNode[T any](compute func(*Node) T) func(*Node) T {
	key := new(int)
	return func(n *Node) T { return memoize(&n.memo, key, func() T { return compute(n) }) }
}

// MemoizePerPod returns a function that calls compute at most once for each pod, on first use, and caches the result in the pod.
func MemoizePerPod[T any](compute func(*Pod) T) func(*Pod) T {
	key := new(int)
	return func(p *Pod) T { return memoize(&p.memo, key, func() T { return compute(p) }) }
}

// MemoizePerSnapshot returns a function that calls compute at most once for each snapshot, on first use.
func MemoizePerSnapshot[T any](compute func(*snapshot.Snapshot) T) func(*snapshot.Snapshot) T {
	key := new(int)
	return func(s *snapshot.Snapshot) T {
		return s.Derived(key, func() T { return compute(s) })
	}
}

// parseOnce shares what is parsed from a node's files among the questions about its pods, each of which has its own [Node]. The result
// must not be changed.
func parseOnce[T any](n *Node, name string, parse func() (T, error)) (T, error) {
	type key struct{ node, name string }
	type result struct {
		value T
		err   error
	}
	parsed := n.Snap.Derived(key{n.Name, name}, func() result {
		value, err := parse()
		return result{value, err}
	})
	return parsed.value, parsed.err
}
