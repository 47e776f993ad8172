package dump

import (
	"bytes"
	"cmp"
	"errors"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/internal/input/fragment"
)

var sosreport = layout{
	name: "sosreport",
	rules: []rule{
		{pattern: "sos_commands/kubernetes/**", wants: func(parts []string) bool { return sosKind(parts) != "" }, read: readSosList},
		{pattern: "sos_commands/kubernetes/**", wants: isSosDescription, read: hold},
		{pattern: "sos_commands/kubernetes/journalctl_*_kubelet", read: holdLog},
		{pattern: "sos_commands/openshift/journalctl_*_kubelet", read: holdLog},
		{pattern: "sos_commands/kernel/dmesg", read: holdLog},
		{pattern: "sos_commands/processor/lscpu_-ae", read: hold},
		{pattern: "sos_commands/date/date", read: hold},
		{pattern: "sos_commands/date/date_--utc", read: hold},
		{pattern: "sos_commands/host/hostname", read: hold},
		{pattern: "proc/sys/kernel/hostname", read: hold, common: true},
		{pattern: "proc/**", wants: isHostFile, read: hold, common: true},
		{pattern: "sys/**", wants: isHostFile, read: hold, common: true},
		{pattern: "var/lib/kubelet/*", wants: isHostFile, read: hold, common: true},
	},
	finish: finishSosreport,
}

func isHostFile(parts []string) bool {
	name := path.Join(parts...)
	return isNodeFile(name) || slices.Contains(kubeletFiles, name)
}

// kubeletFiles are all that is opened of the kubelet's directory, which also holds Secrets and its kubeconfig.
var kubeletFiles = []string{"var/lib/kubelet/cpu_manager_state", "var/lib/kubelet/memory_manager_state", "var/lib/kubelet/config.yaml"}

// sosKind is the kind in a file that is named after its command, such as kubectl_get_-o_json_--namespace_shop_pods.
func sosKind(parts []string) string {
	name := parts[len(parts)-1]
	if !strings.Contains(name, "_get_") || !strings.Contains(name, "_-o_json") {
		return ""
	}
	words := strings.Split(strings.NewReplacer("_-o_json", "", "_--all-namespaces=true", "", "_--all-namespaces", "").Replace(name), "_")
	if n := len(words); n < 2 || words[n-2] == "--namespace" || strings.Contains(name, "_get_secret") {
		return ""
	}
	return kinds[words[len(words)-1]]
}

func readSosList(r *reading, f file) error {
	kind := sosKind(f.parts)
	if name := path.Base(f.path); strings.Contains(name, "_--all-namespaces") || strings.Contains(name, "_"+everyNamespace+"_") {
		r.everywhere[kind] = true
	}
	return r.objects(f, kind)
}

func isSosDescription(parts []string) bool { return describedKind(parts[len(parts)-1]) != "" }

func describedKind(name string) string {
	_, rest, _ := strings.Cut(name, "_describe_")
	switch resource, _, _ := strings.Cut(rest, "_"); resource {
	case "pod", "pods":
		return "Pod"
	case "node", "nodes":
		return "Node"
	}
	return ""
}

func finishSosreport(r *reading) {
	own := func(name string) string { return strings.TrimSpace(string(r.held[path.Join(r.root, name)])) }
	r.takenAt(parseDate(cmp.Or(own("sos_commands/date/date_--utc"), own("sos_commands/date/date"))), "its output of date")
	r.someNamespaces()

	var described bytes.Buffer // of the kinds that there is no JSON of
	for _, name := range r.heldPaths() {
		if kind := describedKind(path.Base(name)); kind != "" && !r.listed[kind] {
			described.Write(r.held[name])
			described.WriteByte('\n')
		}
	}
	if described.Len() > 0 {
		if err := r.described(&described, "kubectl describe", r.manifest.CapturedAt); err != nil {
			r.warn("the output of kubectl describe", err)
		}
	}

	host := cmp.Or(own("sos_commands/host/hostname"), own("proc/sys/kernel/hostname"))
	node := cmp.Or(r.nodeOfHost(host), host)
	if node == "" && len(r.listed) == 0 {
		node = fragment.Unknown
	}
	for _, name := range r.heldPaths() {
		below, ok := strings.CutPrefix(name, strings.TrimPrefix(r.root+"/", "/"))
		switch to := sosNodeFile(below); {
		case !ok || to == "":
		case node == "":
			r.warn("the host's own files", errors.New("the report does not name its host"))
			return
		default:
			r.addLog(node, to, r.held[name], r.cut[name])
		}
	}
}

// sosNodeFile is the name in a bundle of one of the host's files.
func sosNodeFile(name string) string {
	switch {
	case isNodeFile(name), slices.Contains(kubeletFiles, name):
		return "root/" + name
	case name == "sos_commands/kernel/dmesg":
		return "kernel.log"
	case name == "sos_commands/processor/lscpu_-ae":
		return "lscpu.txt"
	case strings.HasPrefix(name, "sos_commands/") && strings.HasPrefix(path.Base(name), "journalctl_"):
		return "kubelet.log"
	}
	return ""
}

// parseDate reads the output of date in UTC. The names of other zones are ambiguous.
func parseDate(text string) time.Time {
	text = strings.Replace(strings.Join(strings.Fields(text), " "), "GMT", "UTC", 1)
	for _, form := range []string{"Mon Jan 2 15:04:05 UTC 2006", "Mon Jan 2 03:04:05 PM UTC 2006", "Mon 2 Jan 2006 03:04:05 PM UTC", "Mon 2 Jan 15:04:05 UTC 2006"} {
		if at, err := time.Parse(form, text); err == nil {
			return at
		}
	}
	return time.Time{}
}
