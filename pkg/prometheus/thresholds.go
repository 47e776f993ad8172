package prometheus

import "time"

// The thresholds of the signals in a history. Questions about one workload apply them to its series, and wide ones put them into their
// queries. [RiseOf] has those of growth.
const (
	// NearLimitShare is the share of a memory limit from which usage is near that limit.
	NearLimitShare = 0.9
	// EpisodeShare of the CFS periods, throttled for MinEpisode in all, is an episode that the start of a container cannot explain.
	EpisodeShare = 0.05
	MinEpisode   = 10 * time.Minute
)
