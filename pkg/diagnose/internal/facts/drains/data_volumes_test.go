package drains_test

import (
	"fmt"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/drains"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func TestDataDirOf(t *testing.T) {
	const emptyDir = "emptyDir: {}"
	for name, test := range map[string]struct {
		kind, image, volume, source, mount string
		isData                             bool
	}{
		"a database by its volume's name":    {"ReplicaSet", "postgres:17", "pgdata", emptyDir, "", true},
		"a database by its mount":            {"ReplicaSet", "mysql:8", "files", emptyDir, "mountPath: /var/lib/mysql", true},
		"a database's socket":                {"StatefulSet", "postgres:17", "files", emptyDir, "mountPath: /var/run/postgresql", false},
		"a database's exporter":              {"ReplicaSet", "postgres-exporter", "data", emptyDir, "mountPath: /data", false},
		"a dump by a Job":                    {"Job", "postgres:17", "data", emptyDir, "mountPath: /data", false},
		"a StatefulSet":                      {"StatefulSet", "ledger", "files", emptyDir, "mountPath: /srv/data", true},
		"a StatefulSet's cache":              {"StatefulSet", "ledger", "cache-data", emptyDir, "", false},
		"a StatefulSet's home":               {"StatefulSet", "vault", "home", emptyDir, "mountPath: /home/vault", false},
		"a StatefulSet of a cache":           {"StatefulSet", "memcached", "data", emptyDir, "", false},
		"one volume for all scratch":         {"StatefulSet", "keycloak", "files", emptyDir, "mountPath: /opt/data}, {name: files, mountPath: /tmp", false},
		"memory":                             {"StatefulSet", "ledger", "data", "emptyDir: {medium: Memory}", "", false},
		"a database in memory":               {"StatefulSet", "postgres:17", "files", "emptyDir: {medium: Memory}", "mountPath: /var/lib/postgresql/data", true},
		"a database's shared memory":         {"StatefulSet", "postgres:17", "files", "emptyDir: {medium: Memory}", "mountPath: /dev/shm", false},
		"a database's logs":                  {"StatefulSet", "postgres:17", "files", emptyDir, "mountPath: /var/lib/postgresql/logs", false},
		"data in a volume named tmp":         {"ReplicaSet", "postgres:17", "tmp", emptyDir, "mountPath: /var/lib/postgresql/data", true},
		"Kafka's own messages":               {"StatefulSet", "bitnami/kafka", "logs", emptyDir, "mountPath: /opt/bitnami/kafka/logs", false},
		"Kafka's configuration":              {"StatefulSet", "apache/kafka", "files", emptyDir, "mountPath: /var/lib/kafka/config", false},
		"Kafka below /var/log":               {"StatefulSet", "apache/kafka", "files", emptyDir, "mountPath: /var/log/kafka/data", false},
		"a database's scratch files":         {"StatefulSet", "postgres:17", "files", emptyDir, "mountPath: /opt/data}, {name: files, mountPath: /tmp", false},
		"a database without a row":           {"ReplicaSet", "influxdb:2", "files", emptyDir, "mountPath: /var/lib/influxdb2", true},
		"an edition of it":                   {"ReplicaSet", "influxdb3-core", "data", emptyDir, "", true},
		"its exporter":                       {"ReplicaSet", "influxdb-exporter", "data", emptyDir, "mountPath: /data", false},
		"its migrations":                     {"ReplicaSet", "orders-db-migrate", "data", emptyDir, "mountPath: /data", false},
		"a database without db in its name":  {"ReplicaSet", "qdrant/qdrant", "files", emptyDir, "mountPath: /qdrant/storage", true},
		"an application with db in its name": {"ReplicaSet", "movie-db-frontend", "data", emptyDir, "mountPath: /data", false},
		"a name that only ends in db":        {"ReplicaSet", "imdb", "data", emptyDir, "mountPath: /data", false},
		"a team's own database":              {"ReplicaSet", "shop/orders-db:3", "data", emptyDir, "mountPath: /data", true},
		"a task for it":                      {"ReplicaSet", "shop/seed-orders-db", "data", emptyDir, "mountPath: /data", false},
		"an edition with a row":              {"ReplicaSet", "timescale/timescaledb-ha", "data", emptyDir, "mountPath: /data", true},
		"a cache with db in its name":        {"ReplicaSet", "keydb", "data", emptyDir, "mountPath: /data", false},
		"a Deployment":                       {"ReplicaSet", "redis:8", "data", emptyDir, "mountPath: /data", false},

		"a writable hostPath":        {"ReplicaSet", "shop", "uploads", "hostPath: {path: /srv/uploads}", "mountPath: /uploads", true},
		"a read-only hostPath":       {"ReplicaSet", "shop", "data", "hostPath: {path: /srv/data}", "mountPath: /data, readOnly: true", false},
		"without the mounts":         {"ReplicaSet", "shop", "tools", "hostPath: {path: /srv/tools}", "", false},
		"a database below /tmp":      {"ReplicaSet", "postgres:17", "files", "hostPath: {path: /tmp/orders}", "mountPath: /var/lib/postgresql/data", true},
		"installed software":         {"ReplicaSet", "shop", "tools", "hostPath: {path: /opt/tools}", "mountPath: /tools", false},
		"a StatefulSet in /opt":      {"StatefulSet", "jenkins", "home", "hostPath: {path: /opt/jenkins}", "mountPath: /var/jenkins_home", true},
		"Kafka's logs by their name": {"StatefulSet", "apache/kafka", "kafka-logs", "hostPath: {path: /mnt/kafka}", "mountPath: /var/lib/kafka/data", true},
		"Kafka's logs by their path": {"StatefulSet", "apache/kafka", "data", "hostPath: {path: /mnt/kafka}", "mountPath: /var/lib/kafka/kafka-logs", true},
		"a static pod":               {"Node", "etcd", "etcd-data", "hostPath: {path: /var/lib/etcd}", "mountPath: /var/lib/etcd", false},
		"a DaemonSet":                {"DaemonSet", "postgres:17", "data", "hostPath: {path: /srv/data}", "mountPath: /data", false},
		"logs":                       {"ReplicaSet", "shop", "files", "hostPath: {path: /srv/shop-logs}", "mountPath: /out", false},
		"a cache":                    {"ReplicaSet", "shop", "files", "hostPath: {path: /mnt/ssd}", "mountPath: /var/cache/shop", false},
		"a socket":                   {"ReplicaSet", "shop", "docker", "hostPath: {path: /srv/docker.sock}", "mountPath: /docker", false},
		"the node's root":            {"ReplicaSet", "shop", "host", "hostPath: {path: /}", "mountPath: /host", false},
		"a directory of the runtime": {"ReplicaSet", "shop", "data", "hostPath: {path: /var/lib/docker}", "mountPath: /data", false},
	} {
		mounts := ""
		if test.mount != "" {
			mounts = "{name: " + test.volume + ", " + test.mount + "}"
		}
		var pod corev1.Pod
		require(t, yaml.Unmarshal(fmt.Appendf(nil, `{metadata: {ownerReferences: [{kind: %s, controller: true}]}, spec: {containers: [{image: %q, volumeMounts: [%s]}], volumes: [{name: %s, %s}]}}`,
			test.kind, test.image, mounts, test.volume, test.source), &pod))
		if got := drains.DataDirOf(&pod); (got != nil) != test.isData {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestUpgradeDeletesData(t *testing.T) {
	nodes := func(labels string) []object { return []object{node("a", labels), node("b", labels)} }
	const gardener = "worker.gardener.cloud/pool: main"
	store := pod("StatefulSet", "db-0", "a", "1")
	inHostPath := []object{store.withVolume("hostPath: {path: /srv/orders}")}
	instance := func(name, node string) []object {
		labels := "postgres-operator.crunchydata.com/cluster: orders, postgres-operator.crunchydata.com/instance: " + name
		return []object{pod("StatefulSet", name+"-0", node, "1").withLabels(labels).mounting(name), claim(name), disk(name, corev1.LabelHostname, node)}
	}
	for name, test := range map[string]struct {
		base, added []object
		want        string
	}{
		"an emptyDir, even in place":   {nodes(""), []object{store.withVolume("emptyDir: {}")}, "db lost DataDirLost"},
		"a hostPath stays in place":    {nodes(""), inHostPath, "db interrupted HostPathLeft"},
		"EKS deletes it":               {nodes(onEKS), inHostPath, "db lost DataDirLost"},
		"so does kOps, without surge":  {nodes("kops.k8s.io/instancegroup: main"), inHostPath, "db lost DataDirLost"},
		"Gardener usually does":        {nodes(gardener), inHostPath, "db unknown MachineMayBeDeleted"},
		"Gardener without local data":  {nodes(gardener), []object{web, otherWeb, pdb("maxUnavailable: 1", "")}, ""},
		"a StatefulSet for each copy":  {nodes(""), slices.Concat(instance("one", "a"), instance("two", "b")), "one waits Unschedulable, two waits Unschedulable"},
		"such a database has one copy": {nodes(""), instance("one", "a"), "one down Unschedulable"},
	} {
		if got := effectsText(upgradeOf(t, sceneOf(t, slices.Concat(test.base, test.added)), false)); got != test.want {
			t.Errorf("%s:\ngot  %s\nwant %s", name, got, test.want)
		}
	}
}

func TestAcceptedLossHidesNoDoubt(t *testing.T) {
	store := pod("StatefulSet", "db-0", "a", "1").withVolume("emptyDir: {}")
	cluster := drains.Of(sceneOf(t, []object{node("a", ""), node("b", ""), store, unreadPDBs}))
	for acceptsLoss, want := range map[bool]report.DrainOutcome{false: report.DrainLost, true: report.DrainUnknown} {
		if got := cluster.Simulate(drains.Request{Nodes: []string{"a"}, AcceptsLoss: acceptsLoss}).Outcome(); got != want {
			t.Errorf("loss accepted: %t: got %s, want %s", acceptsLoss, got, want)
		}
	}
}
