package fileset

import (
	"errors"
	"os"
	"slices"
	"testing"
	"time"

	"sigs.k8s.io/kustomize/api/resmap"
)

func TestWhichKustomizationsAreBuilt(t *testing.T) {
	const app = "resources: [../app.yaml]\n"
	for name, test := range map[string]struct {
		kustomizations map[string]string
		want           []string
	}{
		"a namespace of its own": {map[string]string{"eu": app + "namespace: eu", "us": "namespace: us\nresources: [../eu]"}, []string{"eu", "us"}},
		"a namespace that stays": {map[string]string{"app": app + "namespace: shop", "us": "resources: [../app]"}, []string{"us"}},
		"an environment's name":  {map[string]string{"prod": app, "us": "resources: [../prod]"}, []string{"prod", "us"}},
		"no sign":                {map[string]string{"web": app, "us": "resources: [../web]"}, []string{"us"}},
		"a base's name":          {map[string]string{"base": app + "namespace: eu", "us": "resources: [../base]"}, []string{"us"}},
		"a list of applications": {map[string]string{"a": app + "namespace: a", "b": app + "namespace: b", "all": "resources: [../a, ../b]"}, []string{"all"}},
		"a failed build":         {map[string]string{"a": "resources: [missing.yaml]", "b": app}, []string{"b"}},
	} {
		files := tree{"app.yaml": replicasPatch}
		for dir, text := range test.kustomizations {
			files[dir+"/kustomization.yaml"] = text
		}
		dir := t.TempDir()
		files.write(t, dir)
		root, err := os.OpenRoot(dir)
		if err != nil {
			t.Fatal(err)
		}
		folder := NewFolder(dir, root)
		folder.Search(".")
		contents, err := folder.Build()
		var built []string
		for _, output := range contents.Outputs {
			built = append(built, output.Dir)
		}
		slices.Sort(built)
		if err := errors.Join(err, root.Close()); err != nil || !slices.Equal(built, test.want) {
			t.Errorf("%s: built %q, want %q: %v", name, built, test.want, err)
		}
	}
}

func TestASlowBuildLosesOnlyItself(t *testing.T) {
	release := make(chan struct{})
	defer close(release)
	slow := kustomizeCall{timeLimit: time.Millisecond, run: func() (resmap.ResMap, error) {
		<-release
		return resmap.New(), nil
	}}
	if _, err := slow.do(); !errors.Is(err, errOutOfTime) {
		t.Errorf("the slow build: %v", err)
	}
	if _, err := callKustomize(func() (resmap.ResMap, error) { return resmap.New(), nil }); err != nil {
		t.Errorf("the next build: %v", err)
	}
}
