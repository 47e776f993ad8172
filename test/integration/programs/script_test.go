package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestOnlyChangesOfTheLabAreRun(t *testing.T) {
	const raise = "kubectl -n shop set resources statefulset/web -c app --requests=memory=768Mi --limits=memory=768Mi"
	for _, script := range []string{
		raise + "\nkubectl -n shop delete pod web-0",
		"kubectl -n shop set env deployment/web -c app '_JAVA_OPTIONS=-Xms112m -Xmx112m'",
		"kubectl -n shop set env deployment/web -c app NODE_OPTIONS=--max-old-space-size=152",
		`kubectl -n shop patch deployment/web --type=json -p '[{"op":"test","path":"/spec/template/spec/containers/0/args/1","value":"-s 1 | x"}]'`,
		`kubectl -n shop patch pod/web --subresource=resize -p '{"spec":{}}'`,
		"kubectl -n shop get job/web -o yaml |\nkubectl patch --local -f - -o yaml -p '{\"metadata\":{\"name\":\"web-2\"}}' |\nkubectl create -f -",
		"kubectl -n shop rollout restart deployment/web",
		"kubectl -n shop rollout undo deployment/web --to-revision=3",
		"kubectl -n shop create job web-1 --from=cronjob/web",
	} {
		if !changesLab(script) {
			t.Errorf("would not run: %s", script)
		}
	}
	for _, script := range []string{
		"", "ssh worker-1 true", raise + "\nssh worker-1 true", raise + "; true", raise + " $(true)", raise + " > file", raise + " '--server=x'", raise + " --context=x",
		raise + " -n default", raise + " 'open", "kubectl cordon worker-1", "kubectl -n default delete pod console", "helm upgrade web chart",
		"kubectl -n shop get pod/web", "kubectl -n shop logs web -c app --previous", "kubectl noderes verify deploy/web -n shop --for 3m",
	} {
		if changesLab(script) {
			t.Errorf("would run: %s", script)
		}
	}
}

func TestSkippedStepsAreReported(t *testing.T) {
	const inFile = `"settings":[{"name":"a","where":"f"},{"name":"b","where":"f"}]`
	for printed, want := range map[string][]string{
		`{` + inFile + `,"steps":[{"manual":"Set a and b in f."}]}`:                       nil,
		`{` + inFile + `,"steps":[{"manual":"Set a and b in f."},{"manual":"Rebuild."}]}`: {"Rebuild."},
		`{"steps":[{"manual":"Make the change."}],"edits":[{"kind":"Job"}]}`:              nil,
		`{"command":"ssh worker-1 true","edits":[{"kind":"Node"}]}`:                       {"ssh worker-1 true"},
	} {
		var f fix
		if err := json.Unmarshal([]byte(printed), &f); err != nil || !slices.Equal(f.skipped(), want) {
			t.Errorf("%s: skipped %q, %v", printed, f.skipped(), err)
		}
	}
}

func TestVerifyGetsTheJobThatItAsksFor(t *testing.T) {
	const create = "-n shop create job nightly-1 --from=cronjob/nightly"
	dir := t.TempDir()
	l := &lab{dir: dir, kubectl: filepath.Join(dir, "kubectl"), plugin: filepath.Join(dir, "plugin")}
	for path, script := range map[string]string{
		l.kubectl: `echo "$*" >> calls`,
		l.plugin:  "echo 'note: " + runNow + "kubectl " + create + "' >&2; echo 'note: " + runNow + "kubectl cordon worker-1' >&2; echo Failing; exit 2",
	} {
		if err := os.WriteFile(path, []byte("#!/bin/sh\n"+script+"\n"), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	screen, progress, err := l.follow(t.Context(), []string{"verify"})
	calls, _ := os.ReadFile(filepath.Join(dir, "calls"))
	if err != nil || string(screen) != "Failing\n" || !strings.Contains(string(progress), create) || string(calls) != create+"\n" {
		t.Errorf("screen %q, progress %q, calls %q, %v", screen, progress, calls, err)
	}
}
