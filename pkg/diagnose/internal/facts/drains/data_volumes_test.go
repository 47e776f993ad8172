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

func TestContentsOf(t *testing.T) {
	const (
		emptyDir = "emptyDir: {}"
		scratch  = drains.ScratchFiles
		unknown  = drains.UnknownFiles
		data     = drains.DataFiles
	)
	for name, test := range map[string]struct {
		kind, image, volume, source, mount string
		want                               drains.Contents
	}{
		"a database by its volume's name":   {"ReplicaSet", "postgres:17", "pgdata", emptyDir, "", data},
		"a database by its mount":           {"ReplicaSet", "mysql:8", "files", emptyDir, "mountPath: /var/lib/mysql", data},
		"a database's socket":               {"StatefulSet", "postgres:17", "files", emptyDir, "mountPath: /var/run/postgresql", scratch},
		"a dump by a Job":                   {"Job", "postgres:17", "data", emptyDir, "mountPath: /data", scratch},
		"a StatefulSet":                     {"StatefulSet", "ledger", "files", emptyDir, "mountPath: /srv/data", data},
		"a StatefulSet's cache":             {"StatefulSet", "ledger", "cache-data", emptyDir, "", scratch},
		"a StatefulSet's home":              {"StatefulSet", "vault", "home", emptyDir, "mountPath: /home/vault", unknown},
		"a StatefulSet of a cache":          {"StatefulSet", "memcached", "data", emptyDir, "", scratch},
		"one volume for all scratch":        {"StatefulSet", "keycloak", "files", emptyDir, "mountPath: /opt/data}, {name: files, mountPath: /tmp", scratch},
		"memory":                            {"StatefulSet", "ledger", "data", "emptyDir: {medium: Memory}", "", unknown},
		"a database in memory":              {"StatefulSet", "postgres:17", "files", "emptyDir: {medium: Memory}", "mountPath: /var/lib/postgresql/data", data},
		"a database's shared memory":        {"StatefulSet", "postgres:17", "files", "emptyDir: {medium: Memory}", "mountPath: /dev/shm", scratch},
		"a database's logs":                 {"StatefulSet", "postgres:17", "files", emptyDir, "mountPath: /var/lib/postgresql/logs", scratch},
		"data in a volume named tmp":        {"ReplicaSet", "postgres:17", "tmp", emptyDir, "mountPath: /var/lib/postgresql/data", data},
		"Kafka's own messages":              {"StatefulSet", "bitnami/kafka", "logs", emptyDir, "mountPath: /opt/bitnami/kafka/logs", scratch},
		"Kafka's configuration":             {"StatefulSet", "apache/kafka", "files", emptyDir, "mountPath: /var/lib/kafka/config", unknown},
		"Kafka below /var/log":              {"StatefulSet", "apache/kafka", "files", emptyDir, "mountPath: /var/log/kafka/data", scratch},
		"a database's scratch files":        {"StatefulSet", "postgres:17", "files", emptyDir, "mountPath: /opt/data}, {name: files, mountPath: /tmp", scratch},
		"a database without a row":          {"ReplicaSet", "influxdb:2", "files", emptyDir, "mountPath: /var/lib/influxdb2", data},
		"an edition of it":                  {"ReplicaSet", "influxdb3-core", "data", emptyDir, "mountPath: /var/lib/influxdb3", data},
		"a database without db in its name": {"ReplicaSet", "qdrant/qdrant", "files", emptyDir, "mountPath: /qdrant/storage", data},
		"a team's own database":             {"ReplicaSet", "shop/orders-db:3", "data", emptyDir, "mountPath: /data", data},
		"an edition with a row":             {"ReplicaSet", "timescale/timescaledb-ha", "data", emptyDir, "mountPath: /data", data},
		"Redis":                             {"ReplicaSet", "redis:8", "data", emptyDir, "mountPath: /data", data},

		"a private image":                 {"ReplicaSet", "platform/pg:16", "files", emptyDir, "mountPath: /var/lib/postgresql", data},
		"any program's data":              {"ReplicaSet", "shop", "cache", emptyDir, "mountPath: /app/sqlite-db", data},
		"Prometheus from a mirror":        {"ReplicaSet", "mirror/tsdb-2", "files", emptyDir, "mountPath: /prometheus", data},
		"Kafka from a mirror":             {"ReplicaSet", "mirror/broker", "files", emptyDir, "mountPath: /var/lib/kafka/kafka-logs", data},
		"the only volume of a store":      {"ReplicaSet", "minio/minio", "export", emptyDir, "mountPath: /export", data},
		"another program in /var/lib":     {"ReplicaSet", "nginx", "files", emptyDir, "mountPath: /var/lib/nginx", unknown},
		"a home":                          {"StatefulSet", "jenkins", "tmp", emptyDir, "mountPath: /var/jenkins_home", unknown},
		"settings that a program keeps":   {"ReplicaSet", "home-assistant", "config", emptyDir, "mountPath: /config", unknown},
		"settings in /etc":                {"ReplicaSet", "nginx", "files", emptyDir, "mountPath: /etc/nginx/conf.d", scratch},
		"an old bundle without the paths": {"ReplicaSet", "shop", "cache", emptyDir, "readOnly: false", scratch},
		"a name without the mounts":       {"ReplicaSet", "shop", "data", emptyDir, "", unknown},

		"a database beside /tmp":    {"ReplicaSet", "postgres:17", "files", emptyDir, "mountPath: /var/lib/postgresql/data}, {name: files, mountPath: /tmp", data},
		"a store of secrets":        {"StatefulSet", "keystore", "files", emptyDir, "mountPath: /opt/secrets/data", data},
		"memory without the mounts": {"ReplicaSet", "shop", "identity", "emptyDir: {medium: Memory}", "", scratch},
		"a lock without the mounts": {"ReplicaSet", "shop", "xtables-lock", emptyDir, "", scratch},

		"a hostPath with the word lock": {"ReplicaSet", "doors", "files", "hostPath: {path: /srv/smart-lock}", "mountPath: /files", data},
		"a hostPath named config":       {"ReplicaSet", "home-assistant", "config", "hostPath: {path: /srv/hass}", "mountPath: /config", data},
		"below /usr/local":              {"StatefulSet", "ledger", "files", "hostPath: {path: /usr/local/ledger}", "mountPath: /ledger", data},
		"local programs":                {"ReplicaSet", "shop", "data", "hostPath: {path: /usr/local/bin}", "mountPath: /data", scratch},
		"a writable hostPath":           {"ReplicaSet", "shop", "uploads", "hostPath: {path: /srv/uploads}", "mountPath: /uploads", data},
		"a read-only hostPath":          {"ReplicaSet", "shop", "data", "hostPath: {path: /srv/data}", "mountPath: /data, readOnly: true", scratch},
		"without the mounts":            {"ReplicaSet", "shop", "tools", "hostPath: {path: /srv/tools}", "", data},
		"a database below /tmp":         {"ReplicaSet", "postgres:17", "files", "hostPath: {path: /tmp/orders}", "mountPath: /var/lib/postgresql/data", data},
		"installed software":            {"ReplicaSet", "shop", "tools", "hostPath: {path: /opt/tools}", "mountPath: /tools", data},
		"a StatefulSet in /opt":         {"StatefulSet", "jenkins", "home", "hostPath: {path: /opt/jenkins}", "mountPath: /var/jenkins_home", data},
		"Kafka's logs by their name":    {"StatefulSet", "apache/kafka", "kafka-logs", "hostPath: {path: /mnt/kafka}", "mountPath: /var/lib/kafka/data", data},
		"Kafka's logs by their path":    {"StatefulSet", "apache/kafka", "data", "hostPath: {path: /mnt/kafka}", "mountPath: /var/lib/kafka/kafka-logs", data},
		"a static pod":                  {"Node", "etcd", "etcd-data", "hostPath: {path: /var/lib/etcd}", "mountPath: /var/lib/etcd", scratch},
		"a DaemonSet":                   {"DaemonSet", "postgres:17", "data", "hostPath: {path: /srv/data}", "mountPath: /data", scratch},
		"logs":                          {"ReplicaSet", "shop", "files", "hostPath: {path: /srv/shop-logs}", "mountPath: /out", scratch},
		"a mount named cache":           {"ReplicaSet", "shop", "files", "hostPath: {path: /mnt/ssd}", "mountPath: /var/cache/shop", data},
		"a socket":                      {"ReplicaSet", "shop", "docker", "hostPath: {path: /srv/docker.sock}", "mountPath: /docker", scratch},
		"the node's root":               {"ReplicaSet", "shop", "host", "hostPath: {path: /}", "mountPath: /host", scratch},
		"a directory of the runtime":    {"ReplicaSet", "shop", "data", "hostPath: {path: /var/lib/docker}", "mountPath: /data", scratch},
	} {
		mounts := ""
		if test.mount != "" {
			mounts = "{name: " + test.volume + ", " + test.mount + "}"
		}
		var pod corev1.Pod
		require(t, yaml.Unmarshal(fmt.Appendf(nil, `{metadata: {ownerReferences: [{kind: %s, controller: true}]}, spec: {containers: [{image: %q, volumeMounts: [%s]}], volumes: [{name: %s, %s}]}}`,
			test.kind, test.image, mounts, test.volume, test.source), &pod))
		if got := drains.ContentsOf(&pod, &pod.Spec.Volumes[0]); got != test.want || (drains.DataDirOf(&pod) != nil) != (got == data) {
			t.Errorf("%s: got %d, want %d", name, got, test.want)
		}
	}
}

func TestContentsAmongOtherMounts(t *testing.T) {
	for spec, want := range map[string]drains.Contents{
		`initContainers: [{name: agent, volumeMounts: [{name: files, mountPath: /vault/secrets}]}], containers: [{name: app}],
		 volumes: [{name: files, emptyDir: {medium: Memory}}]`: drains.ScratchFiles,
		`initContainers: [{name: setup, volumeMounts: [{name: files, mountPath: /var/jenkins_home}]}], containers: [{name: app}],
		 volumes: [{name: files, emptyDir: {}}]`: drains.UnknownFiles,
		`containers: [{image: postgres, volumeMounts: [{name: tmp, mountPath: /tmp}]}], volumes: [{name: pgdata, ephemeral: {}}]`: drains.DataFiles,
	} {
		var pod corev1.Pod
		require(t, yaml.Unmarshal([]byte("{spec: {"+spec+"}}"), &pod))
		if got := drains.ContentsOf(&pod, &pod.Spec.Volumes[0]); got != want {
			t.Errorf("%s: got %d, want %d", spec, got, want)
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
