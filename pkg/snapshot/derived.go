package snapshot

import "sync"

// Derived returns the result of compute, and caches it under key. compute must depend only on the snapshot, and all users of a
// key must ask for the same type. A copy made by [Snapshot.With] has its own cache.
func (s *Snapshot) Derived[T any](key any, compute func() T) T {
	once, _ := s.derived.LoadOrStore(key, sync.OnceValue(compute))
	return once.(func() T)()
}
