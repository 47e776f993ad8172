package lifecycle

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/signatures"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

var schedulerMessages = signatures.Load("scheduler")

// Reasons of the scheduler that rules act on.
const (
	insufficientResources report.Reason = "InsufficientResources"
	tooManyPods           report.Reason = "TooManyPods"
	nodeAffinityMismatch  report.Reason = "NodeAffinityMismatch"
	untoleratedTaint      report.Reason = "UntoleratedTaint"
	nodeUnschedulable     report.Reason = "NodeUnschedulable"
	nodeUnreachable       report.Reason = "NodeUnreachable"
	hostPortConflict      report.Reason = "HostPortConflict"
	unboundPVC            report.Reason = "UnboundPVC"
	pvcNotFound           report.Reason = "PVCNotFound"
	volumeUnreachable     report.Reason = "VolumeNodeAffinityConflict"
)

// filterFailure is one reason why the scheduler's filters rejected nodes, or the pod itself.
type filterFailure struct {
	signatures.Match
	// nodes is 0 for a reason about the pod.
	nodes int
	// rank orders failures before their counts do.
	rank int
}

// Ranks of failures. From excluded on, the pod is not meant for these nodes.
const (
	rankPod = iota
	rankCandidateNodes
	rankExcludedNodes
	rankControlPlane
	// rankIncidental is for nodes that would not accept the pod even if their state changed.
	rankIncidental
)

// filterFailures is a parsed message of the scheduler, with the most relevant reason first.
type filterFailures struct {
	list []filterFailure
	// totalNodes is the number of nodes, 0 if the message does not say.
	totalNodes int
	// unknown is set if the message has a reason that no signature knows.
	unknown bool
}

// leadsWith reports whether the most relevant reason is one of these.
func (fs filterFailures) leadsWith(reasons ...report.Reason) bool {
	return len(fs.list) > 0 && slices.Contains(reasons, fs.list[0].Reason)
}

func (fs filterFailures) has(reason report.Reason) bool {
	return slices.ContainsFunc(fs.list, func(f filterFailure) bool { return f.Reason == reason })
}

var (
	// countedReason matches the count that begins a part of the scheduler's message, such as "3 Insufficient cpu".
	countedReason = lazyregexp.New(`(?:^|, )([0-9]+) `)
	// trailingCountReason matches such a part before Kubernetes 1.9: "Insufficient cpu (3)".
	trailingCountReason = lazyregexp.New(`([^,(]+) \(([0-9]+)\)`)
	// perNodeReason matches such a part in Kubernetes 1.1 to 1.4, which has a line for each node.
	perNodeReason    = lazyregexp.New(`fit failure on node \([^)\n]{1,253}\): ([^\n]{1,200})`)
	totalNodesPrefix = lazyregexp.New(`^0/([0-9]{1,9}) nodes are (?:un)?available`)
	// taintValue is free text that must not be read as a reason.
	taintValue = lazyregexp.New(`(taint \{[^:}]*:)[^}]*\}`)

	// Before 1.21 the scheduler counted a node twice: for affinity in general, and for its kind.
	generalAffinityReason  = lazyregexp.New(`match pod affinity/anti-affinity|MatchInterPodAffinity`)
	specificAffinityReason = lazyregexp.New(`satisfy existing pods|match pod (?:anti-)?affinity rules|AffinityRulesNotMatch`)
)

// parseFailures parses a FailedScheduling message, in the format of any Kubernetes version, into its reasons with their node counts. The
// most relevant reason comes first.
func parseFailures(message string) filterFailures {
	var fs filterFailures
	if m := totalNodesPrefix().FindStringSubmatch(message); m != nil {
		fs.totalNodes, _ = strconv.Atoi(m[1])
	}
	message = taintValue().ReplaceAllString(message, "$1 }")
	_, list, ok := strings.Cut(message, "available: ")
	if !ok {
		list = message
	}
	var reasons []reasonWithCount
	if strings.Contains(message, "available") {
		reasons = reasonsWithLeadingCount(list)
	}
	if perNode := perNodeReason().FindAllStringSubmatch(message, -1); len(perNode) > 0 {
		for _, m := range perNode {
			reasons = append(reasons, reasonWithCount{count: "1", text: m[1]})
		}
		fs.totalNodes = max(fs.totalNodes, len(perNode))
	} else if len(reasons) == 0 {
		reasons = reasonsWithTrailingCount(list)
	}
	for _, reason := range reasons {
		fs.addUnlessCountedTwice(reason, message)
	}
	if len(fs.list) == 0 { // the whole text may be one reason about the pod
		fs.addUnlessCountedTwice(reasonWithCount{count: "0", text: list}, message)
	}
	fs.sort()
	return fs
}

// reasonWithCount is one part of the scheduler's message: a reason, and the number of nodes that it applies to.
type reasonWithCount struct {
	count, text string
}

// reasonsWithLeadingCount splits a list such as "3 Insufficient cpu, 1 Too many pods". Each reason extends to the next count.
func reasonsWithLeadingCount(list string) []reasonWithCount {
	var reasons []reasonWithCount
	matches := countedReason().FindAllStringSubmatchIndex(list, -1)
	for i, m := range matches {
		countStart := m[2]
		countEnd := m[3]
		end := len(list)
		if i+1 < len(matches) {
			end = matches[i+1][0]
		}
		reasons = append(reasons, reasonWithCount{count: list[countStart:countEnd], text: list[countEnd+1 : end]})
	}
	return reasons
}

// reasonsWithTrailingCount splits a list such as "Insufficient cpu (3), Insufficient memory (1)".
func reasonsWithTrailingCount(list string) []reasonWithCount {
	var reasons []reasonWithCount
	for _, m := range trailingCountReason().FindAllStringSubmatch(list, -1) {
		reasons = append(reasons, reasonWithCount{count: m[2], text: m[1]})
	}
	return reasons
}

// addUnlessCountedTwice adds a reason of the message. It skips the general reason for pod affinity if the message also has a specific one,
// because schedulers before 1.21 count a node for both.
func (fs *filterFailures) addUnlessCountedTwice(reason reasonWithCount, message string) {
	if generalAffinityReason().MatchString(reason.text) && specificAffinityReason().MatchString(message) {
		return
	}
	nodes, _ := strconv.Atoi(reason.count)
	fs.add(nodes, reason.text)
}

// add records that the given number of nodes failed for the reason in text. It merges the count into an earlier failure of the same kind,
// and combines different untolerated taints into one failure.
func (fs *filterFailures) add(nodes int, text string) {
	m, ok := schedulerMessages.Match(text)
	if !ok {
		fs.unknown = true
		return
	}
	f := filterFailure{Match: m, nodes: nodes, rank: rankCandidateNodes}
	switch {
	case m.Values["controlPlane"] != "":
		f.rank = rankControlPlane
	case m.Values["excludes"] != "":
		f.rank = rankExcludedNodes
	case m.Values["plural"] == "" || nodes == 0: // before 1.19 a reason about the pod was counted for each node
		f.nodes = 0
		f.rank = rankPod
	}
	i := slices.IndexFunc(fs.list, func(failure filterFailure) bool {
		return failure.Pattern == f.Pattern && (failure.Key == f.Key || f.Reason == untoleratedTaint)
	})
	if i < 0 {
		fs.list = append(fs.list, f)
		return
	}
	mergeFailure(&fs.list[i], f)
}

// mergeFailure adds the node count of f to an existing failure of the same kind. If f names another taint, the result stands for all the
// taints, and its key lists them.
func mergeFailure(existing *filterFailure, f filterFailure) {
	existing.nodes += f.nodes
	if keys := strings.Split(existing.Key, ","); !slices.Contains(keys, f.Key) { // different taints
		keys = append(keys, f.Key)
		slices.Sort(keys)
		combined, _ := schedulerMessages.Match("had untolerated taint(s)")
		combined.Pattern = existing.Pattern
		combined.Key = strings.Join(keys, ",")
		existing.Match = combined
	}
}

func (fs filterFailures) sort() {
	slices.SortStableFunc(fs.list, func(left, right filterFailure) int {
		return cmp.Or(cmp.Compare(left.rank, right.rank), cmp.Compare(right.nodes, left.nodes))
	})
}

// failuresOf parses the message and checks it against the nodes. The scheduler names only the first filter that a
// node fails, so a cordoned node is no cause if it would reject the pod anyway.
func failuresOf(pod *facts.Pod, message string) filterFailures {
	fs := parseFailures(message)
	i := slices.IndexFunc(fs.list, func(f filterFailure) bool { return f.Reason == nodeUnschedulable })
	if i < 0 || len(fs.list) == 1 {
		return fs
	}
	if cordonsAreIncidental(pod, fs.list[i].nodes) {
		fs.list[i].rank = rankIncidental
		fs.sort()
	}
	return fs
}

// describeFor returns the subject, such as "2 nodes", followed by the reason in its singular or plural form.
func (f filterFailure) describeFor(subject string) string {
	if f.nodes == 1 {
		return subject + " " + f.Headline
	}
	return subject + " " + f.Values["plural"]
}

// headlineText is the scheduler's message in one clause, "" if no reason is known.
func (fs filterFailures) headlineText() string {
	if len(fs.list) == 0 {
		return ""
	}
	switch first := fs.list[0]; {
	case first.Values["plural"] == "": // a reason about the pod, not about nodes
		return first.Headline
	case first.nodes == 0:
		return check.Headline("each node " + first.Headline)
	case first.nodes != fs.totalNodes:
		return check.Headline(fs.countsText())
	case fs.totalNodes == 1:
		return check.Headline(first.describeFor("the only node"))
	case first.Values["all"] != "": // the signature has its own wording for all nodes
		return first.Values["all"]
	case fs.totalNodes == 2:
		return check.Headline(first.describeFor("both nodes"))
	default:
		return check.Headline(first.describeFor(fmt.Sprintf("all %d nodes", fs.totalNodes)))
	}
}

// countsText lists as many reasons, each with its node count, as fit into a headline. If there is room, it then adds the number of nodes
// whose reasons did not fit, or else the number of nodes that the pod is not meant for.
func (fs filterFailures) countsText() string {
	first := fs.list[0]
	text := first.describeFor(check.Plural(first.nodes, "node"))
	if fs.totalNodes > 0 {
		text = first.describeFor(fmt.Sprintf("%d of %d nodes", first.nodes, fs.totalNodes))
	}
	unlisted := 0
	excluded := 0
	for _, f := range fs.list[1:] {
		switch joined := text + ", " + f.describeFor(strconv.Itoa(f.nodes)); {
		case f.rank >= rankExcludedNodes && first.rank < rankExcludedNodes:
			excluded += f.nodes
		case unlisted == 0 && len(joined) <= check.LongestHeadline:
			text = joined
		default:
			unlisted += f.nodes
		}
	}
	if fs.totalNodes > 0 { // a node can be counted for several reasons
		excluded = min(excluded, fs.totalNodes-first.nodes)
	}
	more := ""
	if unlisted > 0 {
		more = fmt.Sprintf(", %d for other reasons", unlisted)
	} else if excluded > 0 {
		more = fmt.Sprintf("; %d excluded", excluded)
	}
	if len(text+more) <= check.LongestHeadline {
		text += more
	}
	return text
}

// shortCause returns the leading reason in a few words, to precede the autoscaler's reason for adding no node. It returns "" unless the
// reason is a lack of resources, or a label mismatch that the autoscaler's reason does not already name.
func (fs filterFailures) shortCause(status scaleUpStatus) string {
	switch {
	case fs.leadsWith(nodeAffinityMismatch) && !status.namesLabels:
		return "no node matches"
	case fs.leadsWith(insufficientResources) && fs.list[0].nodes > 0:
		return "insufficient " + cmp.Or(shortName(corev1.ResourceName(fs.list[0].Key)), "resources")
	}
	return ""
}

// explain returns the leading reason with its generic fix.
func (fs filterFailures) explain(pod *facts.Pod) explanation {
	if len(fs.list) == 0 {
		return explanation{remedy: check.Remedy{Action: report.ActionNext, Summary: "Read the scheduler's message. The scheduler retries when the cluster changes."}}
	}
	e := explainSignature(pod, fs.list[0].Match)
	e.headline = fs.headlineText()
	for _, f := range fs.list[1:] {
		if also := f.Values["also"]; also != "" {
			e.remedy.Summary += " " + also
		}
	}
	return e
}

// explainers look up what the scheduler's reason leaves out: the label, the PVC or the other pod.
var explainers = map[string]func(*facts.Pod) (explanation, bool){
	"NodeLabels":       missingNodeLabel,
	"AntiAffinity":     antiAffinityConflict,
	"Affinity":         podAffinityTargets,
	"Spread":           unevenSpread,
	"VolumeTopology":   explainVolumeTopology,
	"UnboundClaim":     unboundClaim,
	"ClaimInUse":       readWriteOncePodHolder,
	"StatefulSetClaim": deletedStatefulSetClaim,
}

// withObjectDetails adds details from the API objects to e, for the first of the scheduler's reasons that has any. If that is the leading
// reason, it also returns the fixes that those details suggest.
func (fs filterFailures) withObjectDetails(pod *facts.Pod, e explanation) (explanation, []check.Remedy) {
	for i, f := range fs.list {
		find := explainers[f.Values["detail"]]
		if find == nil {
			continue
		}
		details, ok := find(pod)
		if !ok {
			continue
		}
		e.figures = append(e.figures, details.figures...)
		e.because = append(e.because, details.because...)
		if i > 0 { // only the leading reason may change the headline and the fixes
			break
		}
		if details.reason != "" {
			e = e.withIdentity(details.reason, details.key, details.shortFix)
		}
		e.headline = cmp.Or(details.headline, e.headline)
		e.shortFix = cmp.Or(details.shortFix, e.shortFix)
		e.confidence = details.confidence
		return e, details.fixes()
	}
	return e, nil
}

// selectorKeys are the node labels that the pod requires.
func selectorKeys(pod *corev1.Pod) []string {
	keys := slices.Collect(maps.Keys(pod.Spec.NodeSelector))
	if a := pod.Spec.Affinity; a != nil && a.NodeAffinity != nil && a.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution != nil {
		for _, term := range a.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution.NodeSelectorTerms {
			for _, requirement := range term.MatchExpressions {
				keys = append(keys, requirement.Key)
			}
		}
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}
