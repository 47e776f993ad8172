package operators

import (
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

var table = []Operator{
	{Name: "KubeVirt", pattern: lazyregexp.New(`^kubevirt\.io/|/kubevirt-(?:disruption|migration)`), Source: "https://github.com/kubevirt/kubevirt/blob/main/docs/handling-eviction-requests.md",
		advice: []Advice{
			{evictor: ByAutoscaler, Fix: "Migrate the virtual machine (virtctl migrate). An eviction or a drain would start a live migration, but the autoscaler tries none."},
			{Fix: "Migrate the virtual machine; with evictionStrategy LiveMigrate a drain does so automatically. Stop a VM that cannot migrate (virtctl stop)."}}},
	{Name: "CloudNativePG", pattern: lazyregexp.New(`^postgresql\.cnpg\.io/`), Source: "https://github.com/cloudnative-pg/cloudnative-pg/blob/main/docs/src/kubernetes_upgrade.md",
		app: "cloudnative-pg", lift: liftOfCloudNativePG,
		advice: []Advice{
			{when: isOnlyInstance(cnpgCluster), Fix: "Run a second instance, because CloudNativePG cannot switch over a single one (kubectl cnpg status). It then switches once the node is cordoned.",
				Settings:    []Setting{{Field: "spec.instances", Old: "1", Value: "2"}},
				Alternative: "For a database that may be down while its only instance moves, set spec.enablePDB: false."},
			{when: hasUnreadyInstance(cnpgCluster), Fix: "Restore the replicas of the Cluster (kubectl cnpg status). CloudNativePG switches the primary only to a healthy replica on another node."},
			{evictor: ByAutoscaler, when: hasNameSuffix("-primary"), Fix: "Cordon the node: CloudNativePG then switches the primary to a healthy replica (kubectl cnpg status). The autoscaler does not trigger that."},
			{Fix: "Check the Cluster (kubectl cnpg status) and its operator. CloudNativePG switches the primary of a cordoned node once a replica streams on a node that is not cordoned."}}},
	{Name: "Zalando Postgres Operator", pattern: lazyregexp.New(`^acid\.zalan\.do/|/postgres-[\w-]+-pdb$`), selectorLabels: []string{"spilo-role", "cluster-name", "critical-operation"},
		Source: "https://github.com/zalando/postgres-operator/blob/master/docs/administrator.md#pod-disruption-budgets",
		app:    "postgres-operator", lift: liftOfZalando,
		advice: []Advice{
			{when: hasNameSuffix("-critical-op-pdb"), Fix: "Wait for the operation, such as a major version upgrade, for which the pods have the label critical-operation=true."},
			{when: isOnlyInstance(zalandoCluster), Fix: "Run a second Postgres instance, then switch the primary to it (patronictl switchover).",
				Settings: []Setting{{Location: "the postgresql resource", Field: "spec.numberOfInstances", Old: "1", Value: "2"}}},
			{Fix: "Switch the Postgres primary to a replica on another node (patronictl switchover)."}}},
	{Name: "Crunchy Postgres", pattern: lazyregexp.New(`^postgres-operator\.crunchydata\.com/`), Source: "https://github.com/CrunchyData/postgres-operator/blob/main/internal/controller/postgrescluster/pod_disruption_budget.go",
		advice: []Advice{
			{when: requiresAllPods, Fix: "Lower minAvailable of the instance set or of PgBouncer in the PostgresCluster to one less than its replicas."}}},
	{Name: "Altinity ClickHouse Operator", pattern: lazyregexp.New(`^clickhouse(?:-keeper)?\.altinity\.com/`), Source: "https://github.com/Altinity/clickhouse-operator/blob/master/pkg/model/common/creator/pdb.go",
		advice: []Advice{
			{when: requiresAllPods, Fix: "Allow one unavailable ClickHouse pod.", Settings: []Setting{{Field: "spec.configuration.clusters[].pdbMaxUnavailable", Value: "1"}},
				Caution: report.Caution{Kind: report.CautionAvailability, Text: "A shard without a second replica is down while its pod moves."}}}},
	{Name: "Elastic Cloud on Kubernetes", pattern: lazyregexp.New(`^elasticsearch\.k8s\.elastic\.co/`), Source: "https://elastic.co/guide/en/cloud-on-k8s/current/k8s-pod-disruption-budget.html",
		advice: []Advice{
			{Fix: "Restore the Elasticsearch cluster to green. Its default PodDisruptionBudget allows the eviction of a data node only then.",
				Alternative: "If spec.podDisruptionBudget replaces the default, lower its minAvailable."}}},
	{Name: "Rook", pattern: lazyregexp.New(`/rook-ceph-(?:osd|mon|mds|mgr|rgw)`), Source: "https://github.com/rook/rook/blob/master/design/ceph/ceph-managed-disruptionbudgets.md",
		app: "rook-ceph-operator", lift: liftOfRook,
		advice: []Advice{
			{when: func(g Guard) bool { return strings.HasPrefix(g.PDB.Name, "rook-ceph-osd") },
				Fix: "Check ceph status. Rook allows the next drain once the drained OSDs are back and all placement groups are active+clean."},
			{Fix: "Check ceph status. Rook allows an eviction once the other daemons of this kind are up."}}},
	{Name: "Longhorn", pattern: lazyregexp.New(`^longhorn-system/instance-manager`), Source: "https://longhorn.io/docs/latest/high-availability/k8s-cluster-autoscaler/",
		app: "longhorn-manager", lift: liftOfLonghorn,
		advice: []Advice{
			{evictor: ByAutoscaler, alreadyFollowed: hasSafeToEvictPod, Fix: "Let Longhorn keep only the PodDisruptionBudgets that its volumes need. The setting is experimental.",
				Settings:    []Setting{{Location: "Longhorn's settings", Field: "kubernetes-cluster-autoscaler-enabled", Old: "false", Value: "true"}},
				Caution:     report.Caution{Kind: report.CautionSideEffect, Text: "Longhorn rebuilds the replicas of each removed node."},
				Alternative: "For this node alone, move the pods that use its volumes, then the replicas (in Longhorn, disable scheduling and set Eviction Requested)."},
			{Fix: "Move the pods that use Longhorn volumes on the node, then the replicas (in Longhorn, disable scheduling and set Eviction Requested). An attached volume or a last healthy replica blocks the drain, depending on Node Drain Policy."}}},
	{Name: "Strimzi", pattern: lazyregexp.New(`^kafka\.strimzi\.io/|^core\.strimzi\.io/`), Source: "https://github.com/strimzi/drain-cleaner#legacy-mode",
		lift: liftOfStrimzi,
		advice: []Advice{
			{evictor: ByAutoscaler, when: allOf(requiresAllPods, hasNameSuffix("-kafka"), hasLegacyDrainCleaner),
				Fix:      "Take Drain Cleaner out of its legacy mode, and allow one unavailable broker. The autoscaler tries no eviction under maxUnavailable: 0, so Drain Cleaner is never called.",
				Settings: []Setting{{Location: "the Deployment of Drain Cleaner", Field: "env " + denyEviction, Old: "false", Value: "true"}, strimziMaxUnavailable("kafka")}},
			{evictor: ByDrain, when: allOf(requiresAllPods, hasLegacyDrainCleaner), Fix: "Wait: Drain Cleaner has Strimzi roll each pod whose eviction is tried. If that takes long, read the log of Strimzi's operator."},
			{when: allOf(requiresAllPods, hasNameSuffix("-kafka")), Fix: "Allow one unavailable broker. If that is allowed already, a broker's pod is missing.", Settings: []Setting{strimziMaxUnavailable("kafka")},
				Caution: report.Caution{Kind: report.CautionAvailability, Text: "A topic whose min.insync.replicas equals its replication factor is unavailable while a broker moves."}},
			{when: allOf(requiresAllPods, hasNameSuffix("-zookeeper")), Fix: "Allow one unavailable ZooKeeper pod. If that is allowed already, a pod is missing.", Settings: []Setting{strimziMaxUnavailable("zookeeper")}},
			{when: requiresAllPods, Fix: "Set maxUnavailable: 1 in template.podDisruptionBudget of the Strimzi resource."}}},
	{Name: "OpenShift", pattern: lazyregexp.New(`^openshift-[\w-]+/[\w-]+-guard-pdb$`),
		Source: "https://github.com/openshift/library-go/blob/master/pkg/operator/staticpod/controller/guard/guard_controller.go",
		advice: []Advice{{Fix: "Find out why the control plane pod on another node is not ready. OpenShift allows one disruption at a time."}}},
}

const denyEviction = "STRIMZI_DENY_EVICTION"

// strimziMaxUnavailable returns the setting maxUnavailable: 1 for a Strimzi component. It has no old value: Strimzi turns it into a
// minAvailable, which a missing pod makes look like maxUnavailable: 0.
func strimziMaxUnavailable(component string) Setting {
	return Setting{Field: "spec." + component + ".template.podDisruptionBudget.maxUnavailable", Value: "1"}
}
