package facts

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

// OfNode declares a fact that is computed at most once for each node, when it is first asked for.
func OfNode[T any](compute func(*Node) T) func(*Node) T {
	key := new(int)
	return func(n *Node) T { return memoize(&n.memo, key, func() T { return compute(n) }) }
}

// OfPod declares a fact that is computed at most once for each pod, when it is first asked for.
func OfPod[T any](compute func(*Pod) T) func(*Pod) T {
	key := new(int)
	return func(p *Pod) T { return memoize(&p.memo, key, func() T { return compute(p) }) }
}
