package architecture

import (
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/go/packages"
)

// layers has the directories of pkg, lowest first. A package belongs to the longest directory that contains it.
var layers = [][]string{
	{"internal/imagepull", "internal/lazyregexp", "internal/rejection", "internal/requirement"},
	{"alloc", "kubeletdir", "prometheus", "promtext", "workload", "internal/debugpod", "internal/input/safeyaml", "internal/objectref", "internal/podfit", "internal/screen"},
	{"cgroup", "change", "internal/input"},
	{"kubeletstats", "manifest", "report"},
	{"cgroup/eviction", "internal/screen/compose", "internal/support", "internal/tables"},
	{"disruption", "internal/dryrun", "internal/records", "internal/runs"},
	{"snapshot", "internal/week"},
	{"internal/nodepoolfile", "internal/revision"},
	{"collect", "demo", "diagnose", "render"},
	{"cli"},
}

// layerOf returns an empty directory for a package that is in no layer.
func layerOf(path string) (dir string, layer int) {
	for i, dirs := range layers {
		for _, candidate := range dirs {
			if strings.HasPrefix(path+"/", module+"pkg/"+candidate+"/") && len(candidate) > len(dir) {
				dir = candidate
				layer = i
			}
		}
	}
	return dir, layer
}

func TestImportsRunDownward(t *testing.T) {
	all, err := packages.Load(&packages.Config{Mode: packages.NeedName | packages.NeedImports}, module+"pkg/...")
	if err != nil || len(all) < len(slices.Concat(layers...)) {
		t.Fatalf("%d packages loaded: %v", len(all), err)
	}
	for _, p := range all {
		dir, layer := layerOf(p.PkgPath)
		if dir == "" {
			t.Errorf("%s is in no layer", p.PkgPath)
			continue
		}
		for path := range p.Imports {
			if imported, importedLayer := layerOf(path); imported != "" && imported != dir && importedLayer >= layer {
				t.Errorf("%s imports %s, which is not in a lower layer", p.PkgPath, path)
			}
		}
	}
}
