package dump

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// savedFiles is any folder with files of objects. That of kubectl cluster-info dump is one: nodes.json and NAMESPACE/pods.json.
var savedFiles = layout{
	name: "folder of saved objects",
	rules: []rule{
		{pattern: "nodes/*/root/**", read: rejectBundleFile},
		{pattern: "nodes/*/samples/**", read: rejectBundleFile},
		{pattern: "kubelet/stats/summary", read: readScrapedSummary},
		{pattern: "kubelet/metrics/cadvisor", read: bufferFile},
		{pattern: "*", wants: func(parts []string) bool { return isObjectFile(parts[0]) }, read: readSavedObjects},
		{pattern: "*dump*.txt", read: readSavedObjects},
		{pattern: "*", wants: func(parts []string) bool { return mayDescribeMachine(parts[0]) }, read: readMachineFile, common: true},
	},
	finish: finishSavedFiles,
}

// rejectBundleFile is the read function for files that belong to a bundle without a bundle.json. It always returns an error.
func rejectBundleFile(*reading, file) error {
	return fmt.Errorf(`a file of a bundle, but %w; create it with {"formatVersion": 1}`, snapshot.ErrNoManifest)
}

// scrapedPrefix starts the key under which the node name of a folder of kubelet scrapes is buffered.
const scrapedPrefix = "/node/"

// readScrapedSummary adds a saved kubelet stats summary, and remembers its node name for the cAdvisor metrics in the same folder.
func readScrapedSummary(r *reading, f file) error {
	node, err := r.addStatsSummary(f)
	r.buffered[scrapedPrefix+f.root] = []byte(node)
	return err
}

var confidential = lazyregexp.New(`(?i)secret|kubeconfig|configmap|credential|token`)

// readSavedObjects adds the API objects in a saved file, and records which kinds and namespaces it lists.
// It skips files whose path suggests credentials.
func readSavedObjects(r *reading, f file) error {
	name := f.parts[0]
	kind := kinds[trimObjectExt(name)]
	if strings.Contains(name, autoscalerStatus) {
		return readAutoscalerStatus(r, f)
	}
	if kind == "" && confidential().MatchString(f.path) {
		return skipError{errors.New("not read, because its name suggests credentials")}
	}
	rest, hasMachine := r.extractMachine(f)
	added, err := r.builder.AddObjects(rest, f.path, "")
	if hasMachine && errors.Is(err, snapshot.ErrNoObjects) {
		return nil
	}
	if errors.Is(err, snapshot.ErrNoObjects) {
		if kind != "" { // the list of this kind is unreadable, not empty
			return r.addObjectList(file{Reader: failingReader{errors.New("no objects")}, path: f.path}, kind)
		}
		return skipError{err}
	}
	for kind := range added.Kept {
		r.listed[kind] = true
	}
	r.perNamespace = r.perNamespace || added.IsClusterInfoDump()
	if kind != "" && slices.Contains(added.Lists, kind) {
		r.recordListNamedAfterKind(f, kind)
	}
	return err
}

const autoscalerStatus = "cluster-autoscaler-status"

// readAutoscalerStatus adds a file that is named after Cluster Autoscaler's status. It holds the ConfigMap, or only its text.
func readAutoscalerStatus(r *reading, f file) error {
	text, err := io.ReadAll(io.LimitReader(f, snapshot.MaxFileBytes))
	if err != nil {
		return err
	}
	if _, err := r.builder.AddObjects(bytes.NewReader(text), f.path, ""); !errors.Is(err, snapshot.ErrNoObjects) {
		return err
	}
	configMap, _ := json.Marshal(map[string]any{ // cannot fail
		"apiVersion": "v1", "kind": "ConfigMap", "metadata": map[string]string{"name": autoscalerStatus}, "data": map[string]string{"status": string(text)},
	})
	_, err = r.builder.AddObjects(bytes.NewReader(configMap), f.path, "")
	return err
}

// recordListNamedAfterKind records that f, a file such as pods.json, lists the objects of a kind. Its folder shows which namespaces the
// list covers: kubectl cluster-info dump writes the pods of each namespace to a subfolder.
func (r *reading) recordListNamedAfterKind(f file, kind string) {
	r.listed[kind] = true
	if kind == "Pod" && f.root != "" {
		r.perNamespace = true
	}
	inAllNamespacesFolder := strings.HasSuffix("/"+f.root, "/"+allNamespacesMarker)
	r.allNamespaces[kind] = r.allNamespaces[kind] || inAllNamespacesFolder
}

// finishSavedFiles runs after all saved files are read. It decides whether they came from kubectl cluster-info dump, and assigns the
// buffered cAdvisor metrics to their nodes.
func finishSavedFiles(r *reading) {
	if r.isClusterInfoDump() {
		r.summary.Layout = snapshot.ClusterInfoDump
		r.markPartialLists()
	} else {
		r.builder.SavedByHand()
	}
	r.addScrapedCadvisorMetrics()
}

func (r *reading) isClusterInfoDump() bool { return r.perNamespace && r.listed["Node"] }

// addScrapedCadvisorMetrics adds each buffered cAdvisor scrape to the node that the stats summary in the same folder names.
func (r *reading) addScrapedCadvisorMetrics() {
	for _, name := range r.bufferedPaths() {
		folder, ok := strings.CutSuffix(name, "kubelet/metrics/cadvisor")
		if !ok {
			continue
		}
		node := string(r.buffered[scrapedPrefix+strings.TrimSuffix(folder, "/")]) // stored by readScrapedSummary
		if node == "" {
			r.warnSkipped(name, errors.New("no stats summary beside it names the node"))
			continue
		}
		r.addNodeFile(node, "metrics-cadvisor.txt", r.buffered[name])
	}
}
