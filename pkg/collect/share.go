package collect

import (
	"bytes"
	"cmp"
	"encoding/json"
	"io"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/cgroup/kubeletstats"
	"github.com/noderes/kubectl-noderes/pkg/collect/reader"
	"github.com/noderes/kubectl-noderes/pkg/input/intake"
	"github.com/noderes/kubectl-noderes/pkg/input/machinefile"
	"github.com/noderes/kubectl-noderes/pkg/input/manifest"
	"github.com/noderes/kubectl-noderes/pkg/input/mask"
	"github.com/noderes/kubectl-noderes/pkg/input/safeyaml"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/deviceplugin"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/dryrun"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/inputs"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/podscope"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/runs"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/values"
	"github.com/noderes/kubectl-noderes/pkg/tables/program"
	"github.com/noderes/kubectl-noderes/pkg/tables/trace"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// ToolName is the prefix of the tool field in this plugin's bundles.
const ToolName = "kubectl-noderes"

// WriteRedacted writes a bundle for sharing. A bundle made by hand, by kubectl or by an older release may contain secrets, so only
// the files that reports read are kept, with the same redaction as for a live cluster.
func WriteRedacted(w io.Writer, s *snapshot.Snapshot) error {
	return s.WriteArchiveOf(w, redactorOf(s, func(string) bool { return true }))
}

// redactorOf returns a function that redacts a file of the snapshot, or omits it by returning nil.
func redactorOf(s *snapshot.Snapshot, inScope func(namespace string) bool) func(name string, data []byte) []byte {
	return func(name string, data []byte) []byte {
		top, rest, _ := strings.Cut(name, "/")
		switch {
		case name == inputs.UnreadFile, name == inputs.VariantsFile, name == inputs.PastedCgroupFile, name == inputs.PastedCheckpointsFile:
			return intake.Mask(data)
		case top == inputs.VariantsFolder:
			number, file, _ := strings.Cut(rest, "/")
			variants, _ := s.Variants()
			if i, err := strconv.Atoi(number); err == nil && i >= 0 && i < len(variants) {
				return redactorOf(variants[i].Snapshot, inScope)(file, data)
			}
		case name == program.ConfigMapsFile:
			pods, _ := s.Pods() // without them, fewer keys are kept
			templates, _ := s.Templates()
			return redactConfigMaps(data, slices.Concat(pods, templates), inScope)
		case top == "cluster":
			return redactClusterFile(name, data, inScope)
		case top == "nodes":
			_, file, _ := strings.Cut(rest, "/")
			return redactNodeFile(file, data)
		case name == "bundle.json", name == "gaps.json":
			return intake.Mask(data)
		}
		return nil
	}
}

// redactClusterFile returns the redacted content of a bundle file in cluster/, or nil to omit the file. inScope selects the namespaces that
// the report is about.
func redactClusterFile(name string, data []byte, inScope func(string) bool) []byte {
	switch {
	case name == karpenterMetrics, name == workload.SlowedFile, strings.HasPrefix(name, prometheus.Folder+"/"):
		return data
	case strings.HasPrefix(name, program.LogsFolder+"/"):
		return redactLog(name, data, inScope)
	case name == workload.WatchFile:
		return intake.Mask(data)
	case name == dryrun.File:
		return dryrun.Decode(data).Encode()
	case name == podscope.File:
		return podscope.Decode(data).Encode()
	case name == runs.File:
		return redactRuns(data, inScope)
	case name == values.GivenFile, name == values.ManagersFile, name == values.ReadersFile:
		return redactValues(data)
	case name == statusFile:
		return mask.Log(data)
	}
	resource := strings.TrimSuffix(path.Base(name), path.Ext(name))
	if resource == snapshot.OtherWorkloadsResource {
		return redactOtherWorkloads(data)
	}
	if !isSharedResource(resource) {
		return nil
	}
	if holdsRevisions(resource) {
		return redactRevisions(data, resource, inScope)
	}
	return redactList(data, resource, inScope)
}

// isSharedResource reports whether a shared bundle keeps the list of a resource.
func isSharedResource(resource string) bool {
	_, known := kinds[resource]
	return known || slices.Contains([]string{NodePools, "nodeclaims.karpenter.sh", provisioners, ec2NodeClasses, aksNodeClasses,
		kubeletstats.PodMetrics, helmReleases, fluxKustomizations, argoApplications}, resource)
}

// redactList redacts each item of a list. It is idempotent, so that sharing a bundle again does not change its bytes.
func redactList(data []byte, resource string, inScope func(string) bool) []byte {
	return mapListItems(data, func(item json.RawMessage) json.RawMessage { return redactItem(item, resource, inScope) })
}

// mapListItems applies transform to each object of a JSON list or manifest, and returns the non-nil results as a JSON List.
// It returns "{}" if data cannot be parsed.
func mapListItems(data []byte, transform func(json.RawMessage) json.RawMessage) []byte {
	var list struct {
		Kind  string            `json:"kind"`
		Items []json.RawMessage `json:"items"`
	}
	isList := json.Unmarshal(data, &list) == nil && (list.Items != nil || strings.HasSuffix(list.Kind, "List"))
	if !isList {
		objects, err := manifest.Parse(data, "the list")
		if err != nil {
			return []byte("{}\n") // stays unreadable, like the input
		}
		list.Items = nil
		for _, o := range objects {
			list.Items = append(list.Items, o.JSON)
		}
	}
	var kept [][]byte
	for _, item := range list.Items {
		if object := transform(item); object != nil {
			kept = append(kept, object)
		}
	}
	return slices.Concat([]byte(listStart), bytes.Join(kept, []byte(",")), []byte(`],"kind":"List"}`+"\n"))
}

// listStart begins each list that mapListItems writes.
const listStart = `{"apiVersion":"v1","items":[`

// redactItem redacts one object of a list of the given resource. Pods and pod events outside the namespaces that inScope selects keep fewer
// fields. It returns nil for an object that is invalid or of another kind.
func redactItem(item json.RawMessage, resource string, inScope func(string) bool) json.RawMessage {
	o, err := decodeObject(item)
	if err != nil {
		return nil
	}
	if expected, known := kinds[resource]; known && o["kind"] != nil && o["kind"] != expected.Kind {
		return nil
	}
	level := own
	if isOutOfScope(o, resource, inScope) {
		level = ofNode
	}
	if level == own {
		recordArgumentPositions(o, isUnredacted)
	}
	object, _, _ := redactObject(o, resource, level)
	return intake.Mask(object) // masks secrets in the fields that are kept whole
}

// isOutOfScope reports whether an object is a pod outside the namespaces that inScope selects, or an event about such a pod.
// Autoscaler events are always in scope, because they explain nodes.
func isOutOfScope(o map[string]any, resource string, inScope func(string) bool) bool {
	if resource == "events" {
		reporter, _ := o["reportingComponent"].(string)
		source := cmp.Or(textAt(o, "source", "component"), reporter)
		fromAutoscaler := trace.IsKarpenter(source) || source == autoscalerSource
		return textAt(o, "involvedObject", "kind") == "Pod" && !inScope(textAt(o, "involvedObject", "namespace")) && !fromAutoscaler
	}
	return resource == "pods" && !inScope(textAt(o, "metadata", "namespace"))
}

// redactNodeFile returns the redacted content of a file in a node's folder, or nil to omit the file.
func redactNodeFile(name string, data []byte) []byte {
	if sample, ok := strings.CutPrefix(name, "samples/"); ok {
		_, name, _ = strings.Cut(sample, "/")
	}
	if file, ok := strings.CutPrefix(name, "root/"); ok && isCollectedFile(file, data) {
		return maskNodeFile(name, data)
	}
	switch name {
	case machinefile.NotesPath:
		return intake.Mask(data)
	case "configz.json":
		if !bytes.Contains(data, []byte("staticPodURL")) {
			return data
		}
		kept, _ := redactKubelet(data)
		return kept
	case reader.KernelLog, "kubelet.log", "at.json", "lscpu.txt", "podresources.json", "stats-summary.json", metricsFile:
		return maskNodeFile(name, data)
	}
	return nil
}

// isCollectedFile reports whether a live run would have collected this file of a node.
func isCollectedFile(file string, data []byte) bool {
	return reader.Reads(file) || isContainerProcFile(file) || isKubeletConfig(data)
}

// maskNodeFile removes possible secrets from a node's logs, command lines and device plugin checkpoint. Other files are returned unchanged.
func maskNodeFile(name string, data []byte) []byte {
	switch {
	case path.Ext(name) == ".log":
		return mask.Log(data)
	case name == "root/"+deviceplugin.CheckpointPath:
		return deviceplugin.Reduce(data)
	case name == "root/proc/cmdline":
		return []byte(mask.KernelParameters(string(data)) + "\n")
	case path.Base(name) == "cmdline":
		return []byte(strings.Join(program.Parse(string(data)).Words(), " ") + "\n")
	}
	return data
}

// isKubeletConfig reports whether data is a single KubeletConfiguration without staticPodURL. This excludes files that may hold secrets:
// a kubeconfig that some distributions keep under the same name, and user data or kubeadm files that embed the configuration.
func isKubeletConfig(data []byte) bool {
	var config struct {
		Kind string `json:"kind"`
	}
	mayHoldSecrets := bytes.Contains(data, []byte("staticPodURL")) || bytes.Contains(data, []byte("\n---"))
	if mayHoldSecrets || !bytes.Contains(data, []byte("KubeletConfiguration")) {
		return false
	}
	return safeyaml.Unmarshal(data, &config) == nil && config.Kind == "KubeletConfiguration"
}

// redactRuns removes from a bundle's recorded container runs those whose namespace inScope rejects. It returns nil if data is invalid.
func redactRuns(data []byte, inScope func(namespace string) bool) []byte {
	record, err := runs.Parse(data)
	if err != nil {
		return nil
	}
	record.Runs = slices.DeleteFunc(record.Runs, func(r runs.Run) bool { return !inScope(r.Namespace) })
	return record.JSON()
}
