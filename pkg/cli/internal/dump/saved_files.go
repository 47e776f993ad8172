package dump

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/cli/internal/fileset"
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
		{pattern: "*", wants: func(parts []string) bool { return fileset.IsYAMLOrJSON(parts[0]) }, read: readSavedObjects},
		{pattern: "*dump*.txt", read: readSavedObjects},
		{pattern: "*", wants: isOtherFileOfInterest, read: readOtherFile, common: true},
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

// isConfidential reports whether a file of this name is not opened, unless it can hold objects.
func isConfidential(name string) bool {
	name = strings.ToLower(name)
	has := func(word string) bool { return strings.Contains(name, word) }
	return strings.HasPrefix(name, ".") || slices.ContainsFunc([]string{"secret", "kubeconfig", "credential", "token"}, has)
}

func isOtherFileOfInterest(parts []string) bool {
	name := parts[0]
	return (mayDescribeMachine(name) || fileset.NeedsRendering(name)) && !isConfidential(name)
}

// readOtherFile searches a file that cannot hold objects for a machine, and for workloads that a tool would render.
func readOtherFile(r *reading, f file) error {
	start, hasMachine := r.extractMachine(f)
	if fileset.NeedsRendering(f.path) && !r.repo.IsInChart(f.path) {
		r.addUnread(r.repo.Shown(f.path), fileset.WhyUnread(f.path, start))
	}
	if !hasMachine {
		r.countSkipped()
	}
	return nil
}

// countSkipped corrects the counts for a file that was opened, and turned out to have nothing of use.
func (r *reading) countSkipped() {
	r.summary.Files--
	r.summary.Skipped++
}

// readSavedObjects adds the API objects in a saved file, and records which kinds and namespaces it lists.
func readSavedObjects(r *reading, f file) error {
	name := f.parts[0]
	kind := kinds[trimObjectExt(name)]
	if strings.Contains(name, autoscalerStatus) {
		return readAutoscalerStatus(r, f)
	}
	if fileset.IsKustomization(name) {
		return nil
	}
	start, hasMachine := r.extractMachine(f)
	if r.repo.IsConsumed(f.path) {
		return nil
	}
	if r.repo.IsChartTemplate(f.path) && bytes.Contains(start, []byte("{{")) { // Helm renders any other file as it stands
		r.countSkipped()
		return nil
	}
	whole := io.MultiReader(bytes.NewReader(start), f)
	if r.repo.IsInChart(f.path) { // the chart is listed as a whole
		start = nil
	}
	added, err := r.addManifests(whole, r.repo.Shown(f.path), start)
	if errors.Is(err, snapshot.ErrNoObjects) {
		if kind != "" && !hasMachine { // the list of this kind is unreadable, not empty
			return r.addObjectList(file{Reader: failingReader{errors.New("no objects")}, path: f.path}, kind)
		}
		if !hasMachine {
			r.countSkipped()
		}
		return nil
	}
	if skipped, _ := errors.AsType[skipError](err); errors.Is(skipped.error, fs.ErrPermission) {
		r.addUnread(r.repo.Shown(f.path), fs.ErrPermission.Error())
		r.addDropped(r.repo.Shown(f.path), fs.ErrPermission.Error())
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
