package history

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

const (
	// maxComparedPods bounds the pods whose recent series are compared with the present. Whole namespaces are compared until it is reached.
	maxComparedPods = 3000
	maxNamespaces   = 100
	// maxWitnesses bounds the workloads that are compared for a narrow question, and maxProvers those that prove a period.
	maxWitnesses = 10
	maxProvers   = 3
)

// Cluster is what a server must have to be this cluster's, and the period that is asked about.
type Cluster struct {
	Until, Now time.Time
	Period     time.Duration
	// Match are the user's matchers.
	Match []string
	// Pods exist now. Only their metadata, nodes and statuses are read.
	Pods []*corev1.Pod
	// MayLackPods accepts a server without any of them, because the question is about a period that is over, or the user chose the series.
	MayLackPods bool
	// Subjects are some of the pods that are asked about. IsWide says that the question is also about the rest of their namespaces.
	Subjects []prometheus.Subject
	IsWide   bool
}

// PresentPods returns what tells the series of these pods from those of other clusters.
func PresentPods(pods []*corev1.Pod) []prometheus.PresentPod {
	out := make([]prometheus.PresentPod, len(pods))
	for i, pod := range pods {
		owner := workload.SubjectOf(&pod.ObjectMeta)
		name, isScheduled := workload.CronJobOf(owner.Name)
		if !isScheduled {
			name = owner.Name
		}
		out[i] = prometheus.PresentPod{
			Namespace: pod.Namespace, Name: pod.Name, UID: pod.UID, Node: pod.Spec.NodeName, Workload: name,
			HasUniqueName: owner.Name != pod.Name && owner.Kind != workload.StatefulSet.Kind,
		}
	}
	return out
}

// scope selects pods by alternatives for their namespaces and names.
type scope struct{ namespaces, pods []string }

func (s *scope) add(namespace, pods string) {
	if !slices.Contains(s.namespaces, namespace) {
		s.namespaces = append(s.namespaces, namespace)
	}
	if !slices.Contains(s.pods, pods) {
		s.pods = append(s.pods, pods)
	}
}

// matchers select the series of a metric for the containers in the scope. An empty scope has all.
func (s scope) matchers(metric string, labels prometheus.Labels) []string {
	out := []string{
		labels.Namespace + "=~" + strconv.Quote(cmp.Or(prometheus.Named(s.namespaces...), ".+")),
		labels.Pod + "=~" + strconv.Quote(cmp.Or(strings.Join(s.pods, "|"), ".+")),
	}
	if metric != prometheus.PodInfo {
		out = append(out, labels.Container+`=~".+"`)
	}
	return out
}

// subject returns the pods of a scope that is not empty.
func (s scope) subject(match []string) prometheus.Subject {
	return prometheus.Subject{Namespace: s.namespaces[0], OtherNamespaces: s.namespaces[1:], Pods: strings.Join(s.pods, "|"), Match: match}
}

// oldestFirst returns the running pods. Those of DaemonSets come last, because they have many replicas.
func (c Cluster) oldestFirst() []*corev1.Pod {
	pods := slices.DeleteFunc(slices.Clone(c.Pods), func(pod *corev1.Pod) bool { return pod.Status.Phase != corev1.PodRunning })
	ranks := make(map[*corev1.Pod]int, len(pods))
	for _, pod := range pods {
		if workload.SubjectOf(&pod.ObjectMeta).Kind == workload.DaemonSet.Kind {
			ranks[pod] = 1
		}
	}
	slices.SortFunc(pods, func(left, right *corev1.Pod) int {
		return cmp.Or(ranks[left]-ranks[right], left.CreationTimestamp.Compare(right.CreationTimestamp.Time), cmp.Compare(left.Namespace, right.Namespace), cmp.Compare(left.Name, right.Name))
	})
	return pods
}

// witnesses returns the subjects, and the workloads of up to count of the oldest pods.
func (c Cluster) witnesses(count int) (s scope) {
	for _, subject := range c.Subjects[:min(len(c.Subjects), maxWitnesses)] {
		s.add(subject.Namespace, subject.Pods)
	}
	count += len(s.pods)
	for _, pod := range c.oldestFirst() {
		if len(s.pods) >= count || len(s.namespaces) == maxNamespaces {
			break
		}
		s.add(pod.Namespace, replicasOf(pod))
	}
	return s
}

// compared returns the pods whose recent series are compared with the present.
func (c Cluster) compared() scope {
	s := c.witnesses(maxWitnesses)
	if !c.IsWide {
		return s
	}
	sizes := map[string]int{}
	for _, pod := range c.Pods {
		sizes[pod.Namespace]++
	}
	var whole scope
	total := 0
	for _, pod := range c.oldestFirst() {
		if size := sizes[pod.Namespace]; size > 0 && total+size <= maxComparedPods && len(whole.namespaces) < maxNamespaces {
			whole.add(pod.Namespace, ".+")
			total += size
			sizes[pod.Namespace] = 0
		}
	}
	if total == 0 {
		return s
	}
	return whole
}

// seen is what a server has of this cluster.
type seen struct {
	hasOurs bool
	match   []string
	probed
}

// identify looks for the present pods among the series at the end of the period, then among those of now, and then in the whole period. It
// fails if the server lacks all pods that it should have.
func (c Cluster) identify(ctx context.Context, server Server) (seen, error) {
	type look struct {
		scope
		until  time.Time
		length time.Duration
	}
	looks := []look{{c.compared(), c.Until, prometheus.Recently}}
	if c.Now.Sub(c.Until) > prometheus.Recently {
		looks = append(looks, look{looks[0].scope, c.Now, prometheus.Recently})
	}
	if witnesses := c.witnesses(maxProvers); len(witnesses.pods) > 0 {
		looks = append(looks, look{witnesses, c.Until, c.Period})
	} else {
		looks = nil // no pod is known that could tell
	}
	present := PresentPods(c.Pods)
	out := seen{match: c.Match}
	for _, l := range looks {
		found, err := probeSeries(ctx, server, prometheus.Window{From: l.until.Add(-l.length), Until: l.until}, func(metric string, labels prometheus.Labels) []string {
			return slices.Concat(l.matchers(metric, labels), c.Match)
		})
		if isTooLarge(err) {
			continue
		}
		if err != nil {
			return seen{}, err
		}
		if identity := prometheus.Identify(found.series, present, l.length == prometheus.Recently); identity.HasOurs {
			return seen{hasOurs: true, match: slices.Concat(c.Match, identity.Match), probed: found}, nil
		}
		if len(out.series) == 0 {
			out.probed = found
		}
	}
	return out, c.errIfExpected(out.probed)
}

// errIfExpected returns the error for a server without any present pod, unless it need not have one.
func (c Cluster) errIfExpected(found probed) error {
	pods := c.oldestFirst()
	i := slices.IndexFunc(pods, func(pod *corev1.Pod) bool { return len(prometheus.ScrapedContainers(pod, c.Now)) > 0 })
	if c.MayLackPods || i < 0 {
		return nil
	}
	if found.warning != "" {
		return &prometheus.PartialError{Warning: found.warning}
	}
	whose := "it may be another cluster's server, or not scrape the kubelets"
	if origin := prometheus.Origin(found.series); origin != "" {
		whose = "it may be the server of the cluster with " + origin
	}
	return fmt.Errorf("it has none of this cluster's running pods, such as %s/%s: %s", pods[i].Namespace, pods[i].Name, whose)
}

// provers returns the pods that may prove the period. For a narrow question, only the history of its subjects matters. A wide one needs
// a single old workload, because the server evaluates the proof with every query.
func (c Cluster) provers() (all []scope) {
	if !c.IsWide {
		return []scope{c.witnesses(0)}
	}
	add := func(namespace, pods string) {
		if !slices.ContainsFunc(all, func(s scope) bool { return s.namespaces[0] == namespace && s.pods[0] == pods }) {
			all = append(all, scope{[]string{namespace}, []string{pods}})
		}
	}
	for _, pod := range c.oldestFirst() {
		if len(all) == maxProvers {
			break
		}
		add(pod.Namespace, replicasOf(pod))
	}
	for _, subject := range c.Subjects {
		add(subject.Namespace, subject.Pods)
	}
	return all
}

// replicasOf returns a regular expression for the pods of a pod's workload, but for only this pod of a DaemonSet.
func replicasOf(pod *corev1.Pod) string {
	if peers := workload.PeerNames(&pod.ObjectMeta); peers != "" && workload.SubjectOf(&pod.ObjectMeta).Kind != workload.DaemonSet.Kind {
		return peers
	}
	return prometheus.Named(pod.Name)
}

// proofsFor returns a proof for each of the provers, by a metric that the server is known to have. Without any, the nodes must do.
func (c Cluster) proofsFor(s seen) (proofs []prometheus.Proof) {
	add := func(metric string, matchers []string) {
		proofs = append(proofs, prometheus.NewProof(metric+"{"+strings.Join(slices.Concat(matchers, s.match), ",")+"}", c.Until, c.Period))
	}
	metric := cmp.Or(s.metric, prometheus.WorkingSet)
	for _, prover := range c.provers() {
		add(metric, prover.matchers(metric, cmp.Or(s.labels, prometheus.UsualLabels)))
	}
	if len(proofs) == 0 {
		add(prometheus.NodeInfo, []string{`node=~".+"`})
	}
	return proofs
}

// Ping sends a query that costs nothing, to learn whether a route leads to a Prometheus.
func Ping(ctx context.Context, server Server, now time.Time) error {
	_, err := queryRange(ctx, server, atMoment(`last_over_time(up{job="noderes"}[60s])`, now))
	return err
}

// atMoment returns a range query with one step.
func atMoment(expression string, at time.Time) prometheus.Query {
	return prometheus.Query{Query: expression, From: at.Add(-time.Minute), Until: at, Step: time.Minute, StepSeconds: 60}
}
