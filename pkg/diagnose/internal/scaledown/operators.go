package scaledown

import (
	"regexp"
	"slices"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// evictor is a bit set of the components that can evict a node's pods. An autoscaler neither tries an eviction nor taints the node while
// a PodDisruptionBudget allows no disruption.
type evictor int

const (
	byDrain evictor = 1 << iota
	byKarpenter
	byClusterAutoscaler
	byAutoscaler = byKarpenter | byClusterAutoscaler
)

// operator describes a known operator that creates PodDisruptionBudgets and reverts any edit of them.
type operator struct {
	name string
	// pattern matches the budget's namespace/name, or its owner's apiVersion/kind.
	pattern func() *regexp.Regexp
	// selectorLabels, if set, restricts matches by name to budgets that select on one of these labels.
	selectorLabels []string
	// source is where the advice was read.
	source string
	// advice is tried in order, and the first that applies is given.
	advice []operatorAdvice
}

type operatorAdvice struct {
	// evictors, if not zero, limits the advice to those evictors. when is a further condition, and alreadyFollowed reports whether the user
	// has taken the advice.
	evictors              evictor
	when, alreadyFollowed func(blockingPDB) bool
	fix, alternative      string
	settings              []operatorSetting
	caution               report.Caution
}

// operatorSetting is a setting with its old and new value. An empty location means the resource that owns the PodDisruptionBudget.
type operatorSetting struct{ location, field, old, value string }

// blockingPDB is an operator's PodDisruptionBudget with the pods that it blocks on one node.
type blockingPDB struct {
	*Overlay
	pdb         *policyv1.PodDisruptionBudget
	blockedPods []*corev1.Pod
}

// lazyRegexp returns a function that compiles the pattern on first use.
func lazyRegexp(pattern string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(pattern) })
}

var movesOnlyInstance = report.Caution{Kind: report.CautionAvailability, Text: "The database is down while its only instance moves."}

var operators = []operator{
	{name: "KubeVirt", pattern: lazyRegexp(`^kubevirt\.io/|/kubevirt-(?:disruption|migration)`), source: "https://github.com/kubevirt/kubevirt/blob/main/docs/handling-eviction-requests.md",
		advice: []operatorAdvice{
			{evictors: byAutoscaler, fix: "Migrate the virtual machine (virtctl migrate). An eviction or a drain would start a live migration, but the autoscaler tries none."},
			{fix: "Migrate the virtual machine; with evictionStrategy LiveMigrate a drain does so automatically. Stop a VM that cannot migrate (virtctl stop)."}}},
	{name: "CloudNativePG", pattern: lazyRegexp(`^postgresql\.cnpg\.io/`), source: "https://github.com/cloudnative-pg/cloudnative-pg/blob/main/docs/src/kubernetes_upgrade.md",
		advice: []operatorAdvice{
			{when: isOnlyInstance("cnpg.io/cluster"), fix: "CloudNativePG cannot switch over a single instance (kubectl cnpg status). If a downtime is acceptable, disable its PodDisruptionBudget.",
				settings: []operatorSetting{{field: "spec.enablePDB", old: "true", value: "false"}}, caution: movesOnlyInstance,
				alternative: "To avoid the downtime, set spec.instances to 2, and then cordon the node."},
			{evictors: byAutoscaler, when: hasNameSuffix("-primary"), fix: "Cordon the node: CloudNativePG then switches the primary to a healthy replica (kubectl cnpg status). The autoscaler does not trigger that.",
				alternative: "To let the autoscaler evict a primary, set spec.enablePDB: false. Each eviction then causes a failover."},
			{fix: "Restore the replicas of the Cluster (kubectl cnpg status). CloudNativePG switches the primary only to a healthy replica on another node.",
				alternative: "If a downtime is acceptable, set spec.enablePDB: false."}}},
	{name: "Zalando Postgres Operator", pattern: lazyRegexp(`^acid\.zalan\.do/|/postgres-[\w-]+-pdb$`), selectorLabels: []string{"spilo-role", "cluster-name", "critical-operation"},
		source: "https://github.com/zalando/postgres-operator/blob/master/docs/administrator.md#pod-disruption-budgets",
		advice: []operatorAdvice{
			{when: hasNameSuffix("-critical-op-pdb"), fix: "Wait for the operation, such as a major version upgrade, for which the pods have the label critical-operation=true."},
			{when: isOnlyInstance("cluster-name"), fix: "Run a second Postgres instance, then switch the primary to it (patronictl switchover).",
				settings:    []operatorSetting{{location: "the postgresql resource", field: "spec.numberOfInstances", old: "1", value: "2"}},
				alternative: "To let every primary be evicted, set enable_pod_disruption_budget: false in the operator's configuration."},
			{fix: "Switch the Postgres primary to a replica on another node (patronictl switchover).",
				alternative: "To let every primary be evicted, set enable_pod_disruption_budget: false in the operator's configuration."}}},
	{name: "Crunchy Postgres", pattern: lazyRegexp(`^postgres-operator\.crunchydata\.com/`), source: "https://github.com/CrunchyData/postgres-operator/blob/main/internal/controller/postgrescluster/pod_disruption_budget.go",
		advice: []operatorAdvice{
			{when: requiresAllPods, fix: "Lower minAvailable of the instance set or of PgBouncer in the PostgresCluster to one less than its replicas."}}},
	{name: "Altinity ClickHouse Operator", pattern: lazyRegexp(`^clickhouse(?:-keeper)?\.altinity\.com/`), source: "https://github.com/Altinity/clickhouse-operator/blob/master/pkg/model/common/creator/pdb.go",
		advice: []operatorAdvice{
			{when: requiresAllPods, fix: "Allow one unavailable ClickHouse pod.", settings: []operatorSetting{{field: "spec.configuration.clusters[].pdbMaxUnavailable", value: "1"}},
				caution: report.Caution{Kind: report.CautionAvailability, Text: "A shard without a second replica is down while its pod moves."}}}},
	{name: "Elastic Cloud on Kubernetes", pattern: lazyRegexp(`^elasticsearch\.k8s\.elastic\.co/`), source: "https://elastic.co/guide/en/cloud-on-k8s/current/k8s-pod-disruption-budget.html",
		advice: []operatorAdvice{
			{fix: "Restore the Elasticsearch cluster to green. Its default PodDisruptionBudget allows the eviction of a data node only then.",
				alternative: "If spec.podDisruptionBudget replaces the default, lower its minAvailable."}}},
	{name: "Rook", pattern: lazyRegexp(`/rook-ceph-(?:osd|mon|mds|mgr|rgw)`), source: "https://github.com/rook/rook/blob/master/design/ceph/ceph-managed-disruptionbudgets.md",
		advice: []operatorAdvice{
			{when: func(b blockingPDB) bool { return strings.HasPrefix(b.pdb.Name, "rook-ceph-osd") },
				fix: "Check ceph status. Rook allows the next drain once the drained OSDs are back and all placement groups are active+clean."},
			{fix: "Check ceph status. Rook allows an eviction once the other daemons of this kind are up."}}},
	{name: "Longhorn", pattern: lazyRegexp(`^longhorn-system/instance-manager`), source: "https://longhorn.io/docs/latest/high-availability/k8s-cluster-autoscaler/",
		advice: []operatorAdvice{
			{evictors: byAutoscaler, alreadyFollowed: hasSafeToEvictPod, fix: "Let Longhorn keep only the PodDisruptionBudgets that its volumes need. The setting is experimental.",
				settings:    []operatorSetting{{location: "Longhorn's settings", field: "kubernetes-cluster-autoscaler-enabled", old: "false", value: "true"}},
				caution:     report.Caution{Kind: report.CautionSideEffect, Text: "Longhorn rebuilds the replicas of each removed node."},
				alternative: "For this node alone, move the pods that use its volumes, then the replicas (in Longhorn, disable scheduling and set Eviction Requested)."},
			{fix: "Move the pods that use Longhorn volumes on the node, then the replicas (in Longhorn, disable scheduling and set Eviction Requested). An attached volume or a last healthy replica blocks the drain, depending on Node Drain Policy."}}},
	{name: "Strimzi", pattern: lazyRegexp(`^kafka\.strimzi\.io/|^core\.strimzi\.io/`), source: "https://github.com/strimzi/drain-cleaner#legacy-mode",
		advice: []operatorAdvice{
			{evictors: byAutoscaler, when: allOf(requiresAllPods, hasNameSuffix("-kafka"), hasLegacyDrainCleaner),
				fix:      "Take Drain Cleaner out of its legacy mode, and allow one unavailable broker. The autoscaler tries no eviction under maxUnavailable: 0, so Drain Cleaner is never called.",
				settings: []operatorSetting{{location: "the Deployment of Drain Cleaner", field: "env " + denyEviction, old: "false", value: "true"}, strimziMaxUnavailable("kafka")}},
			{evictors: byDrain, when: allOf(requiresAllPods, hasLegacyDrainCleaner), fix: "Wait: Drain Cleaner has Strimzi roll each pod whose eviction is tried. If that takes long, read the log of Strimzi's operator."},
			{when: allOf(requiresAllPods, hasNameSuffix("-kafka")), fix: "Allow one unavailable broker. If that is allowed already, a broker's pod is missing.", settings: []operatorSetting{strimziMaxUnavailable("kafka")},
				caution: report.Caution{Kind: report.CautionAvailability, Text: "A topic whose min.insync.replicas equals its replication factor is unavailable while a broker moves."}},
			{when: allOf(requiresAllPods, hasNameSuffix("-zookeeper")), fix: "Allow one unavailable ZooKeeper pod. If that is allowed already, a pod is missing.", settings: []operatorSetting{strimziMaxUnavailable("zookeeper")}},
			{when: requiresAllPods, fix: "Set maxUnavailable: 1 in template.podDisruptionBudget of the Strimzi resource."}}},
	{name: "OpenShift", pattern: lazyRegexp(`^openshift-[\w-]+/[\w-]+-guard-pdb$`),
		source: "https://github.com/openshift/library-go/blob/master/pkg/operator/staticpod/controller/guard/guard_controller.go",
		advice: []operatorAdvice{{fix: "Find out why the control plane pod on another node is not ready. OpenShift allows one disruption at a time."}}},
}

const denyEviction = "STRIMZI_DENY_EVICTION"

// strimziMaxUnavailable returns the setting maxUnavailable: 1 for a Strimzi component. It has no old value: Strimzi turns it into a
// minAvailable, which a missing pod makes look like maxUnavailable: 0.
func strimziMaxUnavailable(component string) operatorSetting {
	return operatorSetting{field: "spec." + component + ".template.podDisruptionBudget.maxUnavailable", value: "1"}
}

func allOf(conditions ...func(blockingPDB) bool) func(blockingPDB) bool {
	return func(b blockingPDB) bool {
		return !slices.ContainsFunc(conditions, func(condition func(blockingPDB) bool) bool { return !condition(b) })
	}
}

func hasNameSuffix(suffix string) func(blockingPDB) bool {
	return func(b blockingPDB) bool { return strings.HasSuffix(b.pdb.Name, suffix) }
}

// requiresAllPods reports whether the PodDisruptionBudget allows no eviction even with every pod healthy.
func requiresAllPods(b blockingPDB) bool {
	s := b.pdb.Status
	return s.ExpectedPods > 0 && s.DesiredHealthy >= s.ExpectedPods
}

// isOnlyInstance returns a condition that is true if no other active pod shares the blocked pod's controller and its value of the label.
// The controller matters because a connection pooler has that label too.
func isOnlyInstance(label string) func(blockingPDB) bool {
	return func(b blockingPDB) bool {
		if len(b.blockedPods) == 0 || b.blockedPods[0].Labels[label] == "" || b.origin.PodsErr != nil {
			return false
		}
		blocked := b.blockedPods[0]
		return !slices.ContainsFunc(b.podsInNamespace(b.pdb.Namespace), func(pod *corev1.Pod) bool {
			return pod.Name != blocked.Name && facts.IsActivePod(pod) && pod.Labels[label] == blocked.Labels[label] && ControllerOf(pod) == ControllerOf(blocked)
		})
	}
}

// hasSafeToEvictPod reports whether any pod that the PodDisruptionBudget blocks is annotated safe-to-evict=true.
func hasSafeToEvictPod(b blockingPDB) bool {
	return slices.ContainsFunc(b.blockedPods, func(pod *corev1.Pod) bool { return pod.Annotations[autoscaler.SafeToEvict] == "true" })
}

// hasLegacyDrainCleaner reports whether Strimzi's Drain Cleaner runs in legacy mode, with STRIMZI_DENY_EVICTION=false.
func hasLegacyDrainCleaner(b blockingPDB) bool {
	inLegacyMode := func(c corev1.Container) bool {
		return slices.ContainsFunc(c.Env, func(e corev1.EnvVar) bool { return e.Name == denyEviction && e.Value == "false" })
	}
	for pod := range b.Pods {
		if slices.ContainsFunc(pod.Spec.Containers, inLegacyMode) {
			return true
		}
	}
	return false
}

// operatorOf returns the known operator that manages the PodDisruptionBudget, or nil. It recognizes the operator by the budget's name and
// selector, or else by the budget's owners.
func operatorOf(pdb *policyv1.PodDisruptionBudget) *operator {
	i := slices.IndexFunc(operators, func(o operator) bool {
		return o.pattern().MatchString(pdb.Namespace+"/"+pdb.Name) && o.matchesSelector(pdb)
	})
	for _, owner := range pdb.OwnerReferences {
		if i < 0 {
			i = slices.IndexFunc(operators, func(o operator) bool { return o.pattern().MatchString(owner.APIVersion + "/" + owner.Kind) })
		}
	}
	if i < 0 {
		return nil
	}
	return &operators[i]
}

// matchesSelector reports whether the PodDisruptionBudget selects by one of the operator's labels, or the operator requires none.
func (o *operator) matchesSelector(pdb *policyv1.PodDisruptionBudget) bool {
	return o.selectorLabels == nil || slices.ContainsFunc(o.selectorLabels, func(label string) bool { return pdb.Spec.Selector != nil && pdb.Spec.Selector.MatchLabels[label] != "" })
}

// evictor returns what would evict the blocked pods: a drain, Karpenter or Cluster Autoscaler.
func (b blockingPDB) evictor() evictor {
	if len(b.blockedPods) == 0 {
		return byDrain
	}
	switch n := b.origin.NodeNamed(b.blockedPods[0].Spec.NodeName); {
	case n == nil, n.State.Node == nil, n.State.Node.Spec.Unschedulable, n.State.MarkedForDeletion():
		return byDrain
	case n.State.Managed():
		return byKarpenter
	case n.Considered() != nil:
		return byClusterAutoscaler
	}
	return byDrain
}

// applies reports whether the advice fits the blocking PodDisruptionBudget and its evictor, and has not been followed already.
func (a operatorAdvice) applies(b blockingPDB) bool {
	if forOtherEvictors := a.evictors != 0 && a.evictors&b.evictor() == 0; forOtherEvictors {
		return false
	}
	if a.when != nil && !a.when(b) {
		return false
	}
	return a.alreadyFollowed == nil || !a.alreadyFollowed(b)
}

// fixes returns the fixes from the operator's first advice that applies to the blocking PodDisruptionBudget, or nil if none applies.
func (o *operator) fixes(b blockingPDB) []FixOption {
	i := slices.IndexFunc(o.advice, func(a operatorAdvice) bool { return a.applies(b) })
	if i < 0 {
		return nil
	}
	a := o.advice[i]
	r := check.Remedy{Summary: a.fix, Effect: "see " + o.source}
	owner := "the resource that owns the PodDisruptionBudget"
	if ref := facts.CustomResourceOwner(&b.pdb.ObjectMeta); ref != nil {
		owner = check.Truncate(ref.Kind+" "+b.pdb.Namespace+"/"+ref.Name, 200)
	}
	for _, s := range a.settings {
		if s.location == "" {
			s.location = owner
		}
		r.Steps = r.Steps.Then(change.SetByHand(s.location, s.field, s.old, s.value))
	}
	if len(r.Steps) == 0 {
		r.Steps = change.Describe(PDBObject(b.pdb))
	}
	if a.caution.Text != "" {
		r.Warn(a.caution.Kind, a.caution.Text)
	}
	if a.alternative == "" {
		return []FixOption{{Remedy: r}}
	}
	return []FixOption{{Remedy: r}, {Remedy: check.Instead(a.alternative)}}
}
