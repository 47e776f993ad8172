package dump

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// savedFiles is any folder with files of objects. That of kubectl cluster-info dump is one: nodes.json and NAMESPACE/pods.json.
var savedFiles = layout{
	name: "folder of saved objects",
	rules: []rule{
		{pattern: "nodes/*/root/**", read: lacksManifest},
		{pattern: "nodes/*/samples/**", read: lacksManifest},
		{pattern: "kubelet/stats/summary", read: readScrapedSummary},
		{pattern: "kubelet/metrics/cadvisor", read: hold},
		{pattern: "*", wants: func(parts []string) bool { return isObjectFile(parts[0]) }, read: readSaved},
		{pattern: "*dump*.txt", read: readSaved},
	},
	finish: finishSavedFiles,
}

func lacksManifest(*reading, file) error {
	return fmt.Errorf(`a file of a bundle, but %w; create it with {"formatVersion": 1}`, snapshot.ErrNoManifest)
}

// scrapedPrefix marks the held name of the node of a folder with scrapes.
const scrapedPrefix = "/node/"

func readScrapedSummary(r *reading, f file) error {
	node, err := r.statsSummary(f)
	r.held[scrapedPrefix+f.root] = []byte(node)
	return err
}

var confidential = regexp.MustCompile(`(?i)secret|kubeconfig|configmap|credential|token`)

func readSaved(r *reading, f file) error {
	name := f.parts[0]
	kind := kinds[stem(name)]
	if kind == "" && confidential.MatchString(f.path) {
		return skipError{errors.New("not read, because its name suggests credentials")}
	}
	added, err := r.builder.AddObjects(f, f.path, "")
	if errors.Is(err, snapshot.ErrNoObjects) {
		if kind != "" { // the list of this kind is unreadable, not empty
			return r.objects(file{Reader: unopened{errors.New("no objects")}, path: f.path}, kind)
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
		r.everywhere[kind] = r.everywhere[kind] || strings.HasSuffix("/"+f.root, "/"+everyNamespace)
	}
	return err
}

func finishSavedFiles(r *reading) {
	if r.perNamespace && r.listed["Node"] {
		r.summary.Layout = snapshot.ClusterInfoDump
		r.someNamespaces()
	} else {
		r.builder.SavedByHand()
	}
	for _, name := range r.heldPaths() {
		if root, ok := strings.CutSuffix(name, "kubelet/metrics/cadvisor"); ok {
			if node := string(r.held[scrapedPrefix+strings.TrimSuffix(root, "/")]); node != "" {
				r.addNodeFile(node, "metrics-cadvisor.txt", r.held[name])
			} else {
				r.warn(name, errors.New("no stats summary beside it names the node"))
			}
		}
	}
}
