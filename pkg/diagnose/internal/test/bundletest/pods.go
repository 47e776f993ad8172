package bundletest

// Recorded pods that most cases start from.
var (
	ThrottledPod = Recorded("recordings/smt2-k612/bundle", "shop", "throttled") // one container, limit 50m, busy
	PodLevelPod  = Recorded("recordings/smt2-k612/bundle", "shop", "podlevel")  // containers a (busy) and b (idle), 200m for both
	SidecarPod   = Recorded("recordings/smt2-k612/bundle", "shop", "sidecar")   // app 300m, sidecar proxy 100m; both idle
	TwoAppPod    = Recorded("recordings/numa4-k61/bundle", "mill", "two-app")   // a (busy) and b (idle), 100m each; Linux 6.1
	ExclusivePod = Recorded("recordings/smt2-k612/bundle", "shop", "excl-a")    // owns CPUs 2-3
	FractionPod  = Recorded("recordings/smt2-k612/bundle", "shop", "frac")      // Guaranteed, 200m, busy
	ResizedPod   = Recorded("recordings/smt2-k612/bundle", "shop", "resized")   // from 100m to 150m in place
	OOMPod       = Recorded("recordings/smt2-k612/bundle", "shop", "oom")       // one container, 128Mi, in back-off: its cgroup is gone
	OOMGroupPod  = Recorded("recordings/smt2-k612/bundle", "shop", "oom-group") // the same with children
	PodLimitPod  = Recorded("recordings/smt2-k612/bundle", "shop", "oom-pod")   // a and b under a pod-level limit of 160Mi
	CachePod     = Recorded("recordings/smt2-k612/bundle", "shop", "cache")     // 96 % of 128Mi in use, nearly all page cache
)
