package snapshot

import "sync"

// Derived returns the result of compute, and caches it under key. compute must depend only on the snapshot. A copy made by
// [Snapshot.With] has its own cache.
func (s *Snapshot) Derived(key any, compute func() any) any {
	once, _ := s.derived.LoadOrStore(key, sync.OnceValue(compute))
	return once.(func() any)()
}
