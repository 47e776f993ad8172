// Package revert relates a pod's failure to the rollout that preceded it: any rollout before an OOM kill or throttling, and one that cut a
// limit before any other failure. Timing proves no cause, so it changes no finding's cause or confidence. It names the change, adds the
// way back to the fixes, and marks those that would replace working pods.
package revert
