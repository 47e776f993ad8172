package snapshot

import "sync"

// Derived returns a value that follows from the snapshot alone, and computes it only once for each key. An overlay has its own values.
func (s *Snapshot) Derived(key any, compute func() any) any {
	once, _ := s.derived.LoadOrStore(key, sync.OnceValue(compute))
	return once.(func() any)()
}
