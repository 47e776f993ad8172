package diagnose

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/admission"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/top"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/podscope"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// podsFile is where a bundle has its pods.
const podsFile = "cluster/pods.json"

// Selected are the pods of a selection that the snapshot has.
type Selected struct {
	// Of is what was asked about, workloads with the namespace they are in.
	Of string
	// Pods stand in the order of how they look to the API server, the worst first.
	Pods []corev1.Pod
	// Partial says that there may be more in the cluster.
	Partial bool
	// Gaps are those that were too many to be kept.
	Gaps []report.Gap
	// Refused is why no more of them are created, where the API server refuses them.
	Refused string
	// slowed is what the kubelets told when the pods were chosen; nil where none was asked.
	slowed *workload.Slowed
	// ranked has the health of each pod beside the others.
	ranked map[types.NamespacedName]workload.PodHealth
}

// health is how a pod looks to the API server and, where they were asked, the kubelets.
func (s *Selected) health(pod *corev1.Pod) workload.PodHealth {
	health, found := s.ranked[nameOf(pod)]
	if !found {
		health = workload.HealthOf(pod)
	}
	if s.slowed != nil {
		health = health.With(s.slowed.Pods[pod.Namespace+"/"+pod.Name])
	}
	return health
}

// JudgedBy are those to whom the first pods look worst.
func (s *Selected) JudgedBy() string {
	switch {
	case s.slowed == nil || s.slowed.Unknown >= len(s.Pods):
		return "the API server"
	case s.slowed.Unknown > 0:
		return fmt.Sprintf("the API server and, but for %s, the kubelets", check.Plural(s.slowed.Unknown, "pod"))
	}
	return "the API server and the kubelets"
}

// NotExplained counts the pods from one on, which are not explained, by how they look, the worst first.
func (s *Selected) NotExplained(from int) []report.PodState {
	var out []report.PodState
	for i := from; i < len(s.Pods); i++ {
		state := s.health(&s.Pods[i]).State
		j := slices.IndexFunc(out, func(s report.PodState) bool { return s.State == state })
		if j < 0 {
			j = len(out)
			out = append(out, report.PodState{State: state})
		}
		out[j].Pods++
		out[j].Dead = out[j].Dead || s.Pods[i].Status.Phase == corev1.PodFailed
	}
	return out
}

func readSlowed(s *snapshot.Snapshot) *workload.Slowed {
	data, err := s.File(workload.SlowedFile)
	var slowed workload.Slowed
	if err != nil || json.Unmarshal(data, &slowed) != nil {
		return nil
	}
	return &slowed
}

// slowedOnNodes stands in for that file in an input that has nodes' data, such as a dump. It is nil if they tell of none of the pods.
func slowedOnNodes(s *snapshot.Snapshot, pods []corev1.Pod) *workload.Slowed {
	shares, usage := map[string]float64{}, top.ReadUsage(s, nil)
	for _, node := range s.ReadNodes() {
		table, _ := top.Pods(s, top.Options{Node: node, Usage: usage, NoMetricsAPI: true}) // an error means that it has no pods
		for _, r := range table.Pods {
			if t := r.CPU.Throttled; t != nil {
				shares[r.Namespace+"/"+r.Name] = *cmp.Or(t.Share, new(float64))
			}
		}
	}
	out := &workload.Slowed{Pods: map[string]workload.Slowness{}}
	for i := range pods {
		name := pods[i].Namespace + "/" + pods[i].Name
		if share, known := shares[name]; known {
			out.Pods[name] = workload.Slowness{State: "Throttled", Share: share}
		} else {
			out.Unknown++
		}
	}
	if len(out.Pods) == 0 {
		return nil
	}
	return out
}

// Select finds the pods of a selection. Errors about single workloads
// (*workload.NotFoundError, *workload.NoPodsError, *AmbiguousError, joined) come
// with the pods of the others.
func Select(s *snapshot.Snapshot, sel workload.Selection) (Selected, error) {
	pods, err := s.Pods()
	if err != nil {
		return Selected{}, facts.NoPodsError{Err: err}
	}
	partial, gaps := podGaps(s)
	sel.Workloads = slices.Clone(sel.Workloads)
	record, _ := s.File(podscope.File) // without it, no list is known to be whole
	whole := podscope.Decode(record)
	out := Selected{Partial: partial && len(sel.Workloads) == 0 && !whole.Has(podscope.OfSelectors(sel)), Gaps: gaps, slowed: readSlowed(s)}
	wanted := make([]bool, len(pods))
	var errs []error
	if len(sel.Workloads) == 0 {
		var there []labels.Set
		found := false
		for i := range pods {
			p := &pods[i]
			if sel.Namespace != "" && p.Namespace != sel.Namespace {
				continue
			}
			there = append(there, p.Labels)
			wanted[i] = (sel.Labels == nil || sel.Labels.Matches(labels.Set(p.Labels))) && (sel.Fields == nil || sel.Fields.Matches(workload.PodFields(p)))
			found = found || wanted[i]
		}
		if !found {
			return out, &workload.NoPodsError{Selection: &sel, Why: workload.OtherValues(sel.Labels, there)}
		}
	}
	for i := range sel.Workloads {
		all, err := selectOf(s, pods, wanted, &sel.Workloads[i], &out)
		if err != nil {
			errs = append(errs, err)
		} else if !all && !whole.Has(podscope.OfWorkload(sel.Workloads[i])) {
			out.Partial = out.Partial || partial
		}
	}
	out.Of = sel.String()
	var matching []*corev1.Pod
	for i := range pods {
		if wanted[i] {
			matching = append(matching, &pods[i])
		}
	}
	out.add(s, matching, sel.Most)
	if out.slowed == nil && sel.Most > 0 && len(out.Pods) > sel.Most {
		out.slowed = slowedOnNodes(s, out.Pods)
	}
	slices.SortStableFunc(out.Pods, func(a, b corev1.Pod) int { return out.health(&a).Compare(out.health(&b)) })
	includeReplicaOverLimit(s, out.Pods, sel.Most)
	return out, errors.Join(errs...)
}

// add stores pods with their health. If some are to be explained, one rejected pod stands for all of its workload that are left over.
func (s *Selected) add(snap *snapshot.Snapshot, pods []*corev1.Pod, most int) {
	s.ranked = make(map[types.NamespacedName]workload.PodHealth, len(pods))
	node := &facts.Node{Snap: snap}
	for i, health := range workload.HealthOfAll(pods, most) {
		if most > 0 && health.Well() && admission.IsLeftOver(facts.NewPodWithoutCgroups(node, pods[i])) {
			continue
		}
		s.ranked[nameOf(pods[i])] = health
		s.Pods = append(s.Pods, *pods[i])
	}
}

func nameOf(pod *corev1.Pod) types.NamespacedName {
	return types.NamespacedName{Namespace: pod.Namespace, Name: pod.Name}
}

// objectOf is that of a workload, with the names of all that could be meant and the namespaces that have one of its name.
func objectOf(objects []workload.Object, ref workload.Ref) (object *workload.Object, names, namespaces []string) {
	for i := range objects {
		o := &objects[i]
		if ref.Namespace != "" && o.Namespace != ref.Namespace {
			continue
		}
		names = append(names, o.Name)
		if o.Name == ref.Name {
			object = o
			namespaces = append(namespaces, o.Namespace)
		}
	}
	return object, names, namespaces
}

// selectOf marks the pods of one workload and sets its namespace. All says that they are as many as its
// controller counts.
func selectOf(s *snapshot.Snapshot, pods []corev1.Pod, wanted []bool, at *workload.Ref, out *Selected) (all bool, err error) {
	ref := *at
	if ref.Kind.IsCustom() {
		return false, selectOfCustom(pods, wanted, at)
	}
	objects, err := workloads(s, ref.Kind)
	complete := err == nil && s.Partial(listFile(ref.Kind)) == nil
	if err != nil && !absent(err) {
		return false, err
	}
	owner := workload.Owner{}
	object, names, namespaces := objectOf(objects, ref)
	var others []string
	for i := range pods {
		// Pods tell of workloads whose objects are not there.
		of, ok := workload.Of(&pods[i].ObjectMeta)
		if !ok || ref.Namespace != "" && of.Namespace != ref.Namespace {
			continue
		}
		if name, scheduled := workload.CronJobOf(of.Name); scheduled && ref.Kind.Kind == workload.CronJob.Kind && of.Kind.Kind == workload.Job.Kind {
			of.Kind, of.Name = workload.CronJob, name
		}
		if of.Name == ref.Name && of.Kind.Kind != ref.Kind.Kind && !slices.Contains(others, of.Argument()) {
			others = append(others, of.Argument())
		}
		if !complete && of.Kind.Kind == ref.Kind.Kind {
			names = append(names, of.Name)
			if object == nil && of.Name == ref.Name && !slices.Contains(namespaces, of.Namespace) {
				namespaces = append(namespaces, of.Namespace)
			}
		}
	}
	switch {
	case len(namespaces) == 0:
		return false, &workload.NotFoundError{Ref: ref, In: "the bundle", Nearest: append(others, workload.Nearest(names, ref.Name)...)}
	case len(namespaces) > 1:
		return false, &facts.AmbiguousError{What: ref.Kind.QualifiedResource(), Name: ref.Name, Namespaces: namespaces}
	}
	at.Namespace = namespaces[0]
	owner.Ref = *at
	if object != nil {
		owner.UID = object.UID
	}
	if through, indirect := ref.Kind.Through(); indirect {
		if owner.Sets, err = ownSets(s, owner, through); err != nil {
			return false, err
		}
	}
	found := int64(0)
	for i := range pods {
		if owner.Owns(&pods[i].ObjectMeta) {
			wanted[i] = true
			found++
		}
	}
	if found > 0 {
		if object == nil || ref.Kind.Kind == workload.CronJob.Kind { // which counts no pods
			return false, nil
		}
		out.Refused = cmp.Or(out.Refused, object.Refused())
		counted, ok := object.Count()
		return ok && found >= counted, nil
	}
	none := &workload.NoPodsError{Workload: owner.Ref}
	if object != nil {
		none.Why = object.WhyNoPods()
	}
	if none.Why == "" && s.Partial(podsFile) != nil {
		none.Why = "the bundle holds only some of the pods"
	}
	return false, none
}

// selectOfCustom is selectOf for a controller that only its pods tell of.
func selectOfCustom(pods []corev1.Pod, wanted []bool, ref *workload.Ref) error {
	var own []int
	var namespaces []string
	for i := range pods {
		if (workload.Owner{Ref: *ref}).Owns(&pods[i].ObjectMeta) {
			own, namespaces = append(own, i), append(namespaces, pods[i].Namespace)
		}
	}
	slices.Sort(namespaces)
	switch namespaces = slices.Compact(namespaces); {
	case len(namespaces) == 0:
		return &workload.NoPodsError{Workload: *ref}
	case len(namespaces) > 1:
		return &facts.AmbiguousError{What: ref.Kind.Kind, Name: ref.Name, Namespaces: namespaces}
	}
	ref.Namespace = namespaces[0]
	for _, i := range own {
		wanted[i] = true
	}
	return nil
}

// ownSets are the UIDs of the ReplicaSets of a Deployment or the Jobs of a CronJob. Nil where the snapshot
// does not tell them.
func ownSets(s *snapshot.Snapshot, owner workload.Owner, kind workload.Kind) (map[types.UID]bool, error) {
	sets, err := workloads(s, kind)
	if err != nil {
		if absent(err) {
			return nil, nil
		}
		return nil, err
	}
	own := map[types.UID]bool{}
	for i := range sets {
		if owner.OwnsSet(&sets[i].ObjectMeta) {
			own[sets[i].UID] = true
		}
	}
	if len(own) == 0 && s.Partial(listFile(kind)) != nil {
		return nil, nil
	}
	return own, nil
}

func listFile(k workload.Kind) string { return "cluster/" + k.Resource + ".json" }

// absent says of an error that a file is not there, whatever the reason.
func absent(err error) bool {
	var gap *snapshot.GapError
	return errors.Is(err, snapshot.ErrNotCollected) || errors.Is(err, fs.ErrNotExist) || errors.As(err, &gap)
}

// workloads are the objects of one kind.
func workloads(s *snapshot.Snapshot, k workload.Kind) ([]workload.Object, error) {
	data, err := s.CustomList(k.Resource)
	if err != nil {
		return nil, err
	}
	var list struct {
		Kind  string `json:"kind"`
		Items []struct {
			Kind string `json:"kind"`
			workload.Object
		} `json:"items"`
	}
	if err := workload.Decode(data, &list); err != nil {
		return nil, fmt.Errorf("%s is not a list of objects", listFile(k))
	}
	out := []workload.Object{}
	for _, item := range list.Items {
		if item.Kind == k.Kind || item.Kind == "" && strings.HasSuffix(list.Kind, "List") {
			out = append(out, item.Object)
		}
	}
	return out, nil
}

// WorkloadNames are those of the workloads of a kind, in a namespace or for "" in all, as far as their objects or their pods tell.
func WorkloadNames(s *snapshot.Snapshot, k workload.Kind, namespace string) []string {
	var names []string
	objects, _ := workloads(s, k)
	for i := range objects {
		if namespace == "" || objects[i].Namespace == namespace {
			names = append(names, objects[i].Name)
		}
	}
	pods, _ := s.Pods()
	for i := range pods {
		if of, ok := workload.Of(&pods[i].ObjectMeta); ok && of.Kind.Kind == k.Kind && (namespace == "" || of.Namespace == namespace) {
			names = append(names, of.Name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// podGaps are what the snapshot says of its cluster's pods: whether it holds a
// part of them, and those of a selection that were too many to be kept.
func podGaps(s *snapshot.Snapshot) (partial bool, gaps []report.Gap) {
	all, _ := s.Gaps()
	partial = s.Partial(podsFile) != nil
	for _, g := range all {
		if g.Path != podsFile {
			continue
		}
		partial = true
		if g.Reason == snapshot.ReasonTooLarge {
			err := &snapshot.GapError{Gap: g}
			gaps = append(gaps, gap.FromText(g.Path, err.Error(), "the status and number of the other pods", "a narrower selection: -n, -l or a workload"))
		}
	}
	return partial, gaps
}
