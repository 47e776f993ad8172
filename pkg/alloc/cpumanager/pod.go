package cpumanager

import (
	"github.com/noderes/kubectl-noderes/pkg/alloc"
	"github.com/noderes/kubectl-noderes/pkg/alloc/cpuset"
	"github.com/noderes/kubectl-noderes/pkg/alloc/hint"
	"github.com/noderes/kubectl-noderes/pkg/alloc/trace"
)

// EmptyPodSharedPoolError is the refusal of a pod with pod-level resources whose exclusive containers leave nothing for the others.
type EmptyPodSharedPoolError string

func (e EmptyPodSharedPoolError) Error() string { return string(e) }

// Reason is the reason of a pod refused by it.
func (EmptyPodSharedPoolError) Reason() string { return "EmptyPodSharedPoolError" }

// checkPodPool returns the refusal of a pod whose shared containers would have no CPUs (policy_static.go, validatePodScopeResources).
func checkPodPool(p *alloc.PodRequests) error {
	exclusive, shared := 0, false
	for i := range p.Containers {
		c := &p.Containers[i]
		switch {
		case c.Kind == alloc.Init:
			if c.CPUs == 0 && exclusive >= p.CPUs {
				return EmptyPodSharedPoolError("pod rejected, pod has shared init containers but no cpus available for them")
			}
		case c.CPUs == 0:
			shared = true
		default:
			exclusive += c.CPUs
		}
	}
	if shared && exclusive >= p.CPUs {
		return EmptyPodSharedPoolError("pod rejected, sum of exclusive container cpu requests equals pod budget, leaving no cpus for shared containers")
	}
	return nil
}

// AllocatePod gives a pod with pod-level resources its CPUs, and shares them out to its containers.
func (m *Manager) AllocatePod(p *alloc.PodRequests, near hint.Hint, tr *trace.Trace) error {
	if !m.static || p.CPUs == 0 {
		return nil
	}
	nodes := near.Mask.Count()
	if held, ok := m.heldByPod(p.UID); ok {
		if m.restorable(p, held) {
			return m.shareOut(p, held, nodes, m.State.Entries[p.UID])
		}
		m.releaseStale(p.UID, held)
	}
	if err := checkPodPool(p); err != nil {
		return err
	}
	if err := m.enforceSMT(p.CPUs); err != nil {
		return err
	}
	whole, err := m.allocate(p.CPUs, near, cpuset.Set{}, tr)
	if err != nil {
		return err
	}
	if m.State.PodEntries == nil {
		m.State.PodEntries = map[string]cpuset.Set{}
	}
	m.State.PodEntries[p.UID] = whole
	if tr != nil {
		tr.Add(trace.Step{Allocate: &trace.Allocate{CPUs: whole}})
		m.acc.trace = nil // the containers only divide these CPUs
	}
	return m.shareOut(p, whole, nodes, nil)
}

// shareOut gives the containers of a pod their parts of its CPUs. Those that have a part already keep it. If there is not enough, the pod
// gives back all that it has; to 1.37 it kept that for good.
func (m *Manager) shareOut(p *alloc.PodRequests, whole cpuset.Set, nodes int, parts map[string]cpuset.Set) error {
	own := make(map[string]cpuset.Set, len(p.Containers))
	var sidecars cpuset.Set
	pool, complete := whole, true
	for i := range p.Containers {
		c := &p.Containers[i]
		set, has := parts[c.Name]
		complete = complete && has
		if c.CPUs == 0 {
			switch {
			case c.Kind != alloc.Init:
			case has:
				own[c.Name] = set
			default:
				own[c.Name] = pool
			}
			continue
		}
		if !has {
			var err error
			if set, err = m.take(pool, c.CPUs, nodes); err != nil {
				if m.rules.PodEntriesLast {
					m.releasePod(p.UID, whole)
				}
				return err
			}
		}
		own[c.Name] = set
		switch c.Kind {
		case alloc.Sidecar:
			sidecars = sidecars.Union(set)
			pool = whole.Difference(sidecars)
		case alloc.App:
			pool = pool.Difference(set)
		}
	}
	if complete {
		return nil
	}
	for i := range p.Containers {
		name := p.Containers[i].Name
		set, ok := own[name]
		if !ok {
			set = pool
		}
		m.State.set(p.UID, name, set)
	}
	return nil
}

// heldByPod returns the CPUs that a pod had before the kubelet started, from 1.38 on.
func (m *Manager) heldByPod(uid string) (cpuset.Set, bool) {
	held := m.State.PodEntries[uid]
	return held, m.rules.PodEntriesLast && !held.IsEmpty()
}

// restorable reports whether a pod can keep the CPUs that it held. It cannot where the kubelet ended while it released them: some are in
// the shared pool already, or the containers with a part are not the first, in the order in which they get one.
func (m *Manager) restorable(p *alloc.PodRequests, held cpuset.Set) bool {
	if !held.Intersection(m.State.Default).IsEmpty() {
		return false
	}
	parts := m.State.Entries[p.UID]
	for i := range min(len(parts), len(p.Containers)) {
		if _, has := parts[p.Containers[i].Name]; !has {
			return false
		}
	}
	return len(parts) <= len(p.Containers)
}

// releaseStale ends the release of CPUs that are not restorable.
func (m *Manager) releaseStale(uid string, held cpuset.Set) {
	if held.Intersection(m.State.Default).IsEmpty() {
		m.releasePod(uid, held)
		return
	}
	delete(m.State.PodEntries, uid)
}

func (m *Manager) releasePod(uid string, held cpuset.Set) {
	delete(m.State.Entries, uid)
	delete(m.State.PodEntries, uid)
	m.State.Default = m.State.Default.Union(held)
}
