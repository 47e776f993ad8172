package collect

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/collect/history"
	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

const (
	// historyShare is the fraction of the remaining time for history, so that a slow server cannot time out the report.
	historyShare = 0.5
	// implicitHistoryTimeout is the time limit for history without --since.
	implicitHistoryTimeout = 5 * time.Second
	// eventTTL is how long the API server keeps events by default.
	eventTTL = time.Hour
)

// History requests the Prometheus history of the selected pods.
type History struct {
	// Since is the length of the time range, which ends at Until or, if that is zero, now. With 0, history is read only for a kill whose
	// evidence may have expired, and a missing server is not reported.
	Since time.Duration
	Until time.Time
	// Server is the server to query; nil discovers one in the cluster.
	Server *history.Server
	// Match are extra label matchers, such as cluster="prod".
	Match []string
	// NodePools is true if the question is about an autoscaler's metrics, so that Used and Lost are called for them.
	NodePools bool
	// Usage requests the history from which the requests of all workloads are sized. Without Since, it covers 14 days. Growth requests
	// what all pods requested in the time range, and needs Since.
	Usage, Growth bool
	// Progress is called with the number of finished queries for Usage. It may be nil.
	Progress func(done, of int)
	// Used is called with the server that answered, and Lost with the reason for missing history. Both may be nil.
	Used func(server string)
	Lost func(why string)
}

// collectHistory queries Prometheus and stores the history of the selected pods.
// A failure is recorded in the snapshot instead of being returned.
func (c *collector) collectHistory(ctx context.Context, want Request, chosen []selectedPod) {
	h := want.History
	now := cmp.Or(c.client.api.ServerTime(), want.Now)
	until := cmp.Or(h.Until, now)
	since := h.Since
	timeout := implicitHistoryTimeout
	if since == 0 { // without --since, history is read only if a kill needs it
		since = lookbackForKills(c.store, want, chosen, until)
		if since == 0 {
			return
		}
	} else if end, ok := ctx.Deadline(); ok {
		timeout = time.Duration(float64(time.Until(end)) * historyShare)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	query := history.Ask{Window: prometheus.NewWindow(until, since), Metrics: prometheus.Metrics(), Unasked: h.Since == 0}
	query.Subjects = historySubjects(c.store, want, chosen)
	query.Nodes = h.Since > 0 && want.Watched == nil
	if len(query.Subjects) == 0 {
		return
	}
	c.queryAndStoreHistory(ctx, h, query, now)
}

// queryAndStoreHistory runs a history query, stores its results in the snapshot, and calls the Used and Lost callbacks of h.
// A failure is recorded, unless the user set neither --since nor a server.
func (c *collector) queryAndStoreHistory(ctx context.Context, h *History, query history.Ask, now time.Time) {
	question := historyQuestion{Window: query.Window, now: now, subjects: query.Subjects, namespace: query.Subjects[0].Namespace}
	answers, server, err := readHistory(ctx, c, h, question, func(ctx context.Context, source confirmed) (history.Answers, error) {
		query.Pods = source.pods
		query.Subjects = slices.Clone(question.subjects)
		for i := range query.Subjects {
			query.Subjects[i].Match = source.match
		}
		return history.Read(ctx, source.Server, query)
	})
	if err != nil && h.Since == 0 && h.Server == nil {
		return // the cluster may have no Prometheus, and the report lists what is missing
	}
	if err != nil {
		c.recordLostHistory(h, err)
		return
	}
	c.storeHistoryAnswers(h, answers)
	if h.Used != nil {
		h.Used(server)
	}
	if failed := len(answers.Failed); failed > 0 {
		first := slices.Min(slices.Collect(maps.Keys(answers.Failed)))
		h.notifyLost(fmt.Sprintf("%d of %d history queries failed, so the report may be incomplete: %v", failed, failed+len(answers.Files)-1, answers.Failed[first]))
	}
}

func (c *collector) recordLostHistory(h *History, err error) {
	reason, detail := apiclient.ReasonOf(err, "")
	c.builder.FailedRead(snapshot.FailedRead{Path: prometheus.Folder, Reason: reason, Detail: detail, Request: h.requestName()})
	h.notifyLost("History is unavailable: " + cmp.Or(detail, string(reason)))
}

// storeHistoryAnswers adds the results of history queries to the snapshot, and records each failed query as a failed read.
func (c *collector) storeHistoryAnswers(h *History, answers history.Answers) {
	const folder = prometheus.Folder
	for name, data := range answers.Files {
		if err := c.builder.Add(folder+"/"+name, data); err != nil {
			c.recordGap(folder+"/"+name, err, "")
		}
	}
	for name, err := range answers.Failed {
		reason, detail := apiclient.ReasonOf(err, "")
		c.builder.FailedRead(snapshot.FailedRead{Path: folder + "/" + name, Reason: reason, Detail: detail, Request: h.requestName()})
	}
}

// requestName returns the request to name in a FailedRead for history. It is "" without --since, so that a query that the user did
// not ask for does not make the report incomplete.
func (h *History) requestName() string {
	if h.Since == 0 {
		return ""
	}
	return "read history"
}

// notifyLost calls the Lost callback with the reason for missing history, but only with --since.
func (h *History) notifyLost(why string) {
	if h.Lost != nil && h.Since > 0 {
		h.Lost(why)
	}
}

// lookbackForKills returns how far back to query Prometheus without --since: far enough to cover each container's last kill whose
// events have expired, or 24 hours for want.EarlierFailures. It returns 0 if no query is needed.
func lookbackForKills(store *objectStore, want Request, chosen []selectedPod, now time.Time) time.Duration {
	const (
		minRange = 12 * time.Hour
		maxRange = 7 * 24 * time.Hour
	)
	if want.EarlierFailures {
		return 24 * time.Hour
	}
	pods := make([]corev1.Pod, 0, len(want.Pods)+len(chosen))
	for _, p := range chosen {
		pods = append(pods, *p.pod)
	}
	for _, name := range want.Pods {
		var pod corev1.Pod
		if json.Unmarshal(store.object("pods", name), &pod) == nil {
			pods = append(pods, pod)
		}
	}
	since := time.Duration(0)
	for i := range pods {
		for _, status := range pods[i].Status.ContainerStatuses {
			terminated := status.LastTerminationState.Terminated
			if terminated == nil || !wasKilled(terminated) {
				continue
			}
			// The range is a quarter longer than the age of the kill. Older kills are skipped, so that it stays within maxRange.
			if ago := now.Sub(terminated.FinishedAt.Time); ago > eventTTL && ago < maxRange*3/4 {
				since = max(since, minRange, ago*5/4)
			}
		}
	}
	return since
}

// wasKilled reports whether a container was OOM-killed or got a SIGKILL.
func wasKilled(end *corev1.ContainerStateTerminated) bool {
	return end.Reason == "OOMKilled" || end.ExitCode == 137
}

// historySubjects returns the Prometheus selectors for the requested pods and for other pods of their workloads.
func historySubjects(store *objectStore, want Request, chosen []selectedPod) []prometheus.Subject {
	names := requestedPodPatterns(want, chosen)
	peers := peerPodPatterns(store, want.Pods)
	var out []prometheus.Subject
	for namespace, pods := range names {
		slices.Sort(pods)
		out = append(out, prometheus.Subject{Namespace: namespace, Pods: strings.Join(slices.Compact(pods), "|")})
	}
	slices.SortFunc(out, func(left, right prometheus.Subject) int { return strings.Compare(left.Namespace, right.Namespace) })
	if want.History.Since == 0 { // without --since, the time limit is too short to query the peers
		return out
	}
	for _, namespace := range slices.Sorted(maps.Keys(peers)) {
		out = append(out, prometheus.Subject{Namespace: namespace, Pods: strings.Join(peers[namespace], "|"), Peers: true})
	}
	return out
}

// requestedPodPatterns returns regular expressions for the names of the requested pods, by namespace. A workload contributes the pattern
// of its pod names. The chosen pods are named one by one if no workload was requested, or if a workload's pattern is unknown.
func requestedPodPatterns(want Request, chosen []selectedPod) map[string][]string {
	names := map[string][]string{}
	for _, pod := range want.Pods {
		names[pod.Namespace] = append(names[pod.Namespace], prometheus.Named(pod.Name))
	}
	var refs []workload.Ref
	if want.Watched != nil {
		refs = append(refs, *want.Watched)
	} else if want.Select != nil {
		refs = want.Select.Workloads
	}
	useExactNames := len(refs) == 0
	for _, ref := range refs {
		switch {
		case ref.IsPod():
			names[ref.Namespace] = append(names[ref.Namespace], prometheus.Named(ref.Name))
		case ref.Kind.IsCustom(): // its pod naming scheme is unknown
			useExactNames = true
		default:
			names[ref.Namespace] = append(names[ref.Namespace], workload.PodNames(ref))
		}
	}
	if useExactNames {
		for _, pod := range chosen {
			names[pod.name.Namespace] = append(names[pod.name.Namespace], prometheus.Named(pod.name.Name))
		}
	}
	return names
}

// peerPodPatterns returns regular expressions for the names of the other pods in the workloads of the given pods, by namespace.
func peerPodPatterns(store *objectStore, pods []types.NamespacedName) map[string][]string {
	peers := map[string][]string{}
	addOnce := func(namespace, pattern string) {
		if !slices.Contains(peers[namespace], pattern) {
			peers[namespace] = append(peers[namespace], pattern)
		}
	}
	for _, name := range pods {
		var pod metav1.PartialObjectMetadata
		if json.Unmarshal(store.object("pods", name), &pod) == nil {
			if pattern := workload.PeerNames(&pod.ObjectMeta); pattern != "" {
				addOnce(name.Namespace, pattern)
			}
			continue
		}
		// The pod was deleted, so its Deployment is guessed from its name. The other pods of that Deployment can show a rollout.
		for _, ref := range workload.PossibleOwners(name.Namespace, name.Name) {
			if pattern := workload.PodNames(ref); ref.Kind.Kind == workload.Deployment.Kind {
				addOnce(name.Namespace, pattern)
			}
		}
	}
	return peers
}
