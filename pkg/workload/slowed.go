package workload

// SlowedFile is the bundle path of [Slowed], the kubelet data by which the pods were ranked.
const SlowedFile = "cluster/slowed.json"

// Slowed lists the throttled or CPU-starved pods, by namespace and name.
type Slowed struct {
	Pods map[string]Slowness `json:"pods"`
	// Unknown counts the pods for which no kubelet responded.
	Unknown int `json:"unknown,omitempty"`
}

// Slowness is how a pod is slowed, such as Throttled, and for which share of the time since its container started.
type Slowness struct {
	State string  `json:"state"`
	Share float64 `json:"share"`
}

// minSlowedShare is the share from which a pod ranks as unhealthy.
const minSlowedShare = 0.25

// With returns the pod's health changed to the state of s, such as Throttled, if the pod was slowed for at least 25% of the time. A problem
// in the pod's status takes precedence.
func (p PodHealth) With(s Slowness) PodHealth {
	hasNoWorseProblem := p.grave > slowed // a lower rank is more severe
	if s.Share >= minSlowedShare && hasNoWorseProblem && p.grave < succeeded {
		p.grave = slowed
		p.State = s.State
		p.share = s.Share
	}
	return p
}
