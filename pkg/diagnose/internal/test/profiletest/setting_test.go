package profiletest

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/tables/program"
)

type edit = func(*bundletest.Bundle)

func list(b *bundletest.Bundle, file string, item any) {
	data, err := json.Marshal(map[string]any{"apiVersion": "v1", "kind": "List", "items": []any{item}})
	if err != nil {
		b.T.Fatal(err)
	}
	b.Files[file] = string(data)
}

// deployed makes the pod's spec the template of its Deployment.
func deployed(b *bundletest.Bundle) {
	list(b, "cluster/deployments.json", appsv1.Deployment{
		APIVersion: "apps/v1", Kind: "Deployment", Namespace: "shop", Name: "feed",
		Spec: appsv1.DeploymentSpec{Template: corev1.PodTemplateSpec{Spec: b.Pod().Spec}},
	})
}

// configMap has a secret beside its text, as a bundle that was made by hand would.
func configMap(b *bundletest.Bundle, key, text string) corev1.LocalObjectReference {
	list(b, program.ConfigMapsFile, corev1.ConfigMap{Namespace: "shop", Name: "config", Data: map[string]string{key: text, "password": "hush"}})
	return corev1.LocalObjectReference{Name: "config"}
}

func mounts(key, text string) edit {
	return func(b *bundletest.Bundle) {
		source := &corev1.ConfigMapVolumeSource{LocalObjectReference: configMap(b, key, "password hush\n"+text+" # hush\n")}
		b.Pod().Spec.Volumes = []corev1.Volume{{Name: "config", ConfigMap: source}}
		b.Container("app").VolumeMounts = []corev1.VolumeMount{{Name: "config", MountPath: "/etc/app"}}
	}
}

func envFrom(key, value string) edit {
	return func(b *bundletest.Bundle) {
		b.Container("app").EnvFrom = []corev1.EnvFromSource{{ConfigMapRef: &corev1.ConfigMapEnvSource{LocalObjectReference: configMap(b, key, value)}}}
	}
}

func args(words ...string) edit {
	return func(b *bundletest.Bundle) { b.Container("app").Args = words }
}

func env(name, value string) edit {
	return func(b *bundletest.Bundle) { b.Container("app").Env = []corev1.EnvVar{{Name: name, Value: value}} }
}

// noHigherLimit makes the node so small that a heap cap leads.
func noHigherLimit(b *bundletest.Bundle) {
	b.Nodes[0].Status.Allocatable = bundletest.Amounts("cpu", "2", "memory", "200Mi", "pods", "110")
}

// action is a fix in a few words: each setting with its source, then the kind of command.
func action(fix *report.Fix) string {
	var parts []string
	for _, s := range fix.Settings {
		parts = append(parts, fmt.Sprintf("%s: %s > %s", s.Source, s.Old, s.Argument))
	}
	for _, command := range []string{"set resources", "set env", "rollout restart", "--type=json"} {
		if strings.Contains(fix.Command, command) {
			parts = append(parts, command)
		}
	}
	return strings.Join(parts, "; ")
}

// Each program filled its limit of 192Mi.
func TestSettingIsEditedWhereItWasSeen(t *testing.T) {
	all := bundletest.InOrder
	for name, c := range map[string]struct {
		row        program.Name
		edit       edit
		want, says string
	}{
		"a file":                         {"MariaDB", mounts("my.cnf", "innodb_buffer_pool_size=1G"), "configMap: innodb_buffer_pool_size=1G > innodb_buffer_pool_size=96M; rollout restart", "key my.cnf"},
		"a file with a size that fits":   {"MariaDB", mounts("my.cnf", "innodb_buffer_pool_size=32M"), "set resources", ""},
		"the args override the file":     {"MariaDB", all(mounts("my.cnf", "innodb_buffer_pool_size=32M"), args("--innodb-buffer-pool-size=1G", "@2:--innodb-buffer-pool-size:1G")), "args: --innodb-buffer-pool-size=1G > --innodb-buffer-pool-size=96M; --type=json", `/args/2","value":"96M"`},
		"args without their places":      {"MariaDB", args("--innodb-buffer-pool-size=1G"), "args: --innodb-buffer-pool-size=1G > --innodb-buffer-pool-size=96M", ""},
		"the file of another program":    {"Memcached", mounts("redis.conf", "maxmemory 1gb"), "set resources", ""},
		"a start script's variable":      {"Varnish", env("VARNISH_SIZE", "1G"), "set env", "VARNISH_SIZE=96M"},
		"a store in the args":            {"Varnish", args("malloc,1G", "@2:malloc,:malloc,1G"), "args: -s malloc,1G > -s malloc,96m; --type=json", `"value":"malloc,96m"`},
		"a variable from a ConfigMap":    {"Kafka", all(envFrom("KAFKA_HEAP_OPTS", "-Dkey=hush -Xms1g -Xmx1g"), passes("java -Xms1g -Xmx1g kafka.Kafka"), noHigherLimit), "configMap: -Xms1g > -Xms112m; configMap: -Xmx1g > -Xmx112m; rollout restart", "key KAFKA_HEAP_OPTS"},
		"a cache that evicts":            {"Redis", mounts("redis.conf", "maxmemory-policy allkeys-lru\nmaxmemory 1gb"), "configMap: maxmemory 1gb > maxmemory 96mb; rollout restart", ""},
		"a cap that would refuse writes": {"Redis", mounts("redis.conf", "maxmemory 1gb"), "set resources", "rejects writes"},
		"a queue without a cap":          {"Mosquitto", mounts("mosquitto.conf", "max_queued_messages 0"), "configMap: max_queued_messages 0 > max_queued_messages 1000; rollout restart", "drops further messages"},
		"a buffer that was not seen":     {"Fluent Bit", all(), "set resources", "Mem_Buf_Limit"},
		"a buffer that is small":         {"Fluent Bit", mounts("fluent-bit.conf", "Mem_Buf_Limit 5MB"), "set resources", ""},
	} {
		t.Run(name, func(t *testing.T) {
			r := program.Lookup(c.row)
			b := killed(t, r, r.Memory)
			all(c.edit, deployed)(b)
			answer, screen := explain(t, b)
			if got := action(answer.Fix); got != c.want || !strings.Contains(screen+answer.Fix.Command, c.says) {
				t.Errorf("%q, want %q and %q: %s", got, c.want, c.says, screen)
			}
			if data, _ := json.Marshal(answer); strings.Contains(screen+string(data), "hush") || answer.Fix.Undo == nil {
				t.Errorf("a secret, or no undo: %s", data)
			}
		})
	}
}

func TestCompanionsFollowACount(t *testing.T) {
	b := bundletest.Recorded("memory/php-fpm-max-children/bundle", "shop", "storefront-66cdf85b47-nshng")(t)
	mounts("www.conf", "pm.max_children = 16\npm.max_spare_servers = 12")(b)
	const want = "configMap: pm.max_children = 16 > pm.max_children = 6; configMap: pm.max_spare_servers = 12 > pm.max_spare_servers = 6; rollout restart"
	if answer, screen := explain(t, b); action(answer.Fix) != want {
		t.Error(screen)
	}
}

func passes(command string) edit {
	return func(b *bundletest.Bundle) {
		b.Processes("app", bundletest.Process{Name: "java", Command: command, AnonMiB: 100})
	}
}

func TestUncheckedRowGivesNoValue(t *testing.T) {
	t.Cleanup(program.Extend(`
- name: Quince
  programs: [quince]
  memory: {name: --arena-size, role: CacheMax, atCap: Evicts, unit: 1, suffix: M, share: 50}
`))
	r := program.Lookup("Quince")
	b := killed(t, r, r.Memory)
	bundletest.InOrder(args("--arena-size=1G", "@0:--arena-size:--arena-size=1G"), deployed)(b)
	if answer, screen := explain(t, b); action(answer.Fix) != "set resources" || !strings.Contains(screen, "lower --arena-size") || strings.Contains(screen, "=96M") {
		t.Error(screen)
	}
}

func TestImageIsOnlyAHint(t *testing.T) {
	for name, c := range map[string]struct {
		edit edit
		want bool
	}{
		"the image's entrypoint": {bundletest.InOrder(), true},
		"another command":        {func(b *bundletest.Bundle) { b.Container("app").Command = []string{"pg_dumpall"} }, false},
		"a Job with arguments":   {bundletest.InOrder(args("pg_dumpall"), func(b *bundletest.Bundle) { b.Pod().Spec.RestartPolicy = corev1.RestartPolicyOnFailure }), false},
		"the server by name":     {func(b *bundletest.Bundle) { b.Container("app").Command = []string{"sh", "-c", "exec postgres"} }, true},
	} {
		b := bundletest.OOMPod(t)
		container := b.Container("app")
		container.Image = "postgres:17"
		container.Command = nil
		container.Args = nil
		bundletest.InOrder(bundletest.OnlyAPI, c.edit)(b)
		if _, screen := explain(t, b); strings.Contains(screen, "shared_buffers") != c.want {
			t.Errorf("%s: %s", name, screen)
		}
	}
}

func TestEditOfAConfigMap(t *testing.T) {
	fixAfter := func(change edit) *report.Fix {
		r := program.Lookup("MariaDB")
		b := killed(t, r, r.Memory)
		bundletest.InOrder(mounts("my.cnf", "innodb_buffer_pool_size=1G"), deployed, change)(b)
		answer, _ := explain(t, b)
		return answer.Fix
	}
	for namespace, named := range map[string]bool{"shop": true, "bank": false} {
		fix := fixAfter(func(b *bundletest.Bundle) {
			b.Pods = append(b.Pods, corev1.Pod{Namespace: namespace, Name: "ledger", UID: "ledger", Spec: b.Pod().Spec})
		})
		if !strings.Contains(fix.Cautions.String(), "ConfigMap") || strings.Contains(fix.Cautions.String(), "ledger") != named {
			t.Errorf("a pod in %s: %q", namespace, fix.Cautions.String())
		}
	}
	fix := fixAfter(func(b *bundletest.Bundle) {
		b.Files[program.ConfigMapsFile] = strings.Replace(b.Files[program.ConfigMapsFile], `"data"`, `"immutable":true,"data"`, 1)
	})
	if fix.Command != "" || len(fix.Settings) != 1 {
		t.Errorf("a restart cannot change an immutable ConfigMap: %+v", fix)
	}
}
