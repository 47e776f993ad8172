package dump

import (
	"errors"
	"fmt"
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
	if kind == "" && confidential().MatchString(f.path) {
		return skipError{errors.New("not read, because its name suggests credentials")}
	}
	added, err := r.builder.AddObjects(f, f.path, "")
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
		r.listed[kind] = true
		r.perNamespace = r.perNamespace || (kind == "Pod" && f.root != "")
		r.allNamespaces[kind] = r.allNamespaces[kind] || strings.HasSuffix("/"+f.root, "/"+allNamespacesMarker)
	}
	return err
}

// finishSavedFiles runs after all saved files are read. It decides whether they came from kubectl cluster-info dump, and assigns the
// buffered cAdvisor metrics to their nodes.
func finishSavedFiles(r *reading) {
	if r.perNamespace && r.listed["Node"] {
		r.summary.Layout = snapshot.ClusterInfoDump
		r.markPartialLists()
	} else {
		r.builder.SavedByHand()
	}
	for _, name := range r.bufferedPaths() {
		if root, ok := strings.CutSuffix(name, "kubelet/metrics/cadvisor"); ok {
			if node := string(r.buffered[scrapedPrefix+strings.TrimSuffix(root, "/")]); node != "" {
				r.addNodeFile(node, "metrics-cadvisor.txt", r.buffered[name])
			} else {
				r.warnSkipped(name, errors.New("no stats summary beside it names the node"))
			}
		}
	}
}
