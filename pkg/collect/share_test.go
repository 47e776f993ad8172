package collect

import (
	"bytes"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// TestWriteRedacted has a bundle by hand with all that must not be passed on: each of it
// says "hidden".
func TestWriteRedacted(t *testing.T) {
	const pods = `{"kind":"List","items":[
		{"kind":"Pod","apiVersion":"v1","metadata":{"name":"web","namespace":"shop","annotations":{"kubectl.kubernetes.io/last-applied-configuration":"hidden"}},
		 "spec":{"containers":[{"name":"app","command":["run","--token=hidden","-Xmx64m"],"env":[{"name":"PASSWORD","value":"hidden"},{"name":"GOMAXPROCS","value":"2"}]}]}},
		{"kind":"Secret","apiVersion":"v1","metadata":{"name":"s"},"data":{"key":"hidden"}}]}`
	file := func(text string) *fstest.MapFile { return &fstest.MapFile{Data: []byte(text)} }
	files := fstest.MapFS{
		"bundle.json":                                         file(`{"formatVersion":1,"tool":"by hand"}`),
		"notes/hidden.txt":                                    file("hidden"),
		"cluster/pods.json":                                   file(pods),
		"cluster/secrets.json":                                file(`{"items":[{"data":{"key":"hidden"}}]}`),
		"cluster/services.yaml":                               file("hidden: true"),
		"cluster/deployments.yaml":                            file("kind: Deployment\napiVersion: apps/v1\nmetadata: {name: web}\nspec: {template: {spec: {containers: [{name: app, args: [hidden]}]}}}\n"),
		"nodes/n1/configz.json":                               file(`{"kubeletconfig":{"staticPodURLHeader":{"Authorization":["hidden"]},"maxPods":7}}`),
		"nodes/n1/root/proc/12/environ":                       file("KEY=hidden"),
		"nodes/n1/root/proc/12/cmdline":                       file("run hidden -Xmx1g"),
		"nodes/n1/root/proc/12/cgroup":                        file("0::/kubepods.slice\n"),
		"nodes/n1/root/etc/kubernetes/kubelet.conf":           file("kind: Config\nusers: [{user: {client-key-data: hidden}}]"),
		"nodes/n1/root/var/lib/kubelet/config.yaml":           file("kind: KubeletConfiguration\nmaxPods: 9\n"),
		"nodes/n1/root/var/lib/k0s/kubelet/cpu_manager_state": file(`{"policyName":"none"}`),
		"nodes/n1/root/var/lib/kubelet/pods/x/volumes/kubernetes.io~secret/t/token": file("hidden"),
		"nodes/n1/samples/0/root/sys/fs/cgroup/kubepods.slice/cpu.max":              file("max 100000\n"),
		"nodes/n1/samples/0/at.json":                                                file(`{"time":"2026-01-01T00:00:00Z"}`),
	}
	s, err := snapshot.FromFS(files)
	if err != nil {
		t.Fatal(err)
	}
	var archive bytes.Buffer
	if err := WriteRedacted(&archive, s); err != nil {
		t.Fatal(err)
	}
	first := bytes.Clone(archive.Bytes())
	passed, err := snapshot.ReadArchive(&archive)
	if err != nil {
		t.Fatal(err)
	}
	kept := map[string]string{
		"cluster/pods.json":                                            `"-Xmx64m"`,
		"cluster/deployments.yaml":                                     `"web"`,
		"nodes/n1/configz.json":                                        `"maxPods":7`,
		"nodes/n1/root/proc/12/cgroup":                                 "kubepods",
		"nodes/n1/root/proc/12/cmdline":                                "-Xmx1g",
		"nodes/n1/root/var/lib/kubelet/config.yaml":                    "maxPods: 9",
		"nodes/n1/root/var/lib/k0s/kubelet/cpu_manager_state":          "none",
		"nodes/n1/samples/0/root/sys/fs/cgroup/kubepods.slice/cpu.max": "max",
		"nodes/n1/samples/0/at.json":                                   "2026",
	}
	for name := range files {
		data, err := passed.File(name)
		if strings.Contains(string(data), "hidden") {
			t.Errorf("%s is passed on: %s", name, data)
		}
		if want := kept[name]; (err != nil && want != "") || !strings.Contains(string(data), want) {
			t.Errorf("%s: %q, %v, want %s", name, data, err, want)
		} else if want == "" && err == nil && name != "bundle.json" {
			t.Errorf("%s is kept: %q", name, data)
		}
	}
	if pods, err := passed.Pods(); err != nil || len(pods) != 1 || pods[0].Spec.Containers[0].Env[1].Value != "2" {
		t.Errorf("pods %+v, %v", pods, err)
	}

	var again bytes.Buffer
	if err := WriteRedacted(&again, passed); err != nil || !bytes.Equal(again.Bytes(), first) {
		t.Errorf("passed on once more it is another bundle: %v", err)
	}
}
