package values

import (
	"slices"
	"strconv"
	"time"
)

// The rules in this file are those of Argo CD 3.6: autoSync and canProcessApp in controller/appcontroller.go.

// argoInterval is the default of timeout.reconciliation with its jitter. An Application does not show the setting.
const argoInterval = 3 * time.Minute

func applicationSync(annotations map[string]string, spec, status Tree) Sync {
	automated := at(spec, "syncPolicy", "automated")
	sync := Sync{Interval: argoInterval, Manual: automated == nil || at(automated, "enabled") == false}
	sync.Repository, sync.Directory = applicationRepository(spec)
	types, _ := status["sourceTypes"].([]any)
	sync.Kustomize = slices.Contains(append(types, status["sourceType"]), any("Kustomize"))

	outOfSync := textAt(status, "sync", "status") == "OutOfSync"
	if outOfSync {
		sync.OutOfSync = objectsToSync(status)
	}
	skipped, _ := strconv.ParseBool(annotations["argocd.argoproj.io/skip-reconcile"])
	phase := textAt(status, "operationState", "phase")
	syncFailed := phase == "Failed" || phase == "Error"
	switch renderError := renderErrorOf(status); {
	case skipped, at(automated, "enabled") == false:
		sync.State = Suspended
	case renderError != "":
		sync.State = Blocked
		sync.Reason = renderError
	case syncFailed && len(sync.OutOfSync) > 0:
		sync.State = Blocked
		sync.Reason = "SyncFailed"
	case syncFailed:
		sync.State = Unhealthy
		sync.Reason = "SyncFailed"
	case len(sync.OutOfSync) > 0:
		sync.State = Behind
	}
	return sync
}

// renderErrorOf returns the type of the condition with which Argo CD cannot compute the manifests, or "".
func renderErrorOf(status Tree) string {
	for _, conditionType := range []string{"InvalidSpecError", "ComparisonError"} {
		if condition(status, conditionType) != nil {
			return conditionType
		}
	}
	return ""
}

// objectsToSync names the objects that differ from Git. One that only awaits pruning starts no sync, and a sync keeps it by default.
func objectsToSync(status Tree) (names []string) {
	resources, _ := status["resources"].([]any)
	for _, resource := range resources {
		if textAt(resource, "status") == "OutOfSync" && at(resource, "requiresPruning") != true {
			names = append(names, textAt(resource, "kind")+" "+textAt(resource, "name"))
		}
	}
	if len(resources) == 0 {
		return []string{"the objects that are OutOfSync"}
	}
	return names
}

// applicationRepository returns the Git source of an Application, if it has exactly one.
func applicationRepository(spec Tree) (repository, directory string) {
	sources, _ := spec["sources"].([]any)
	if len(sources) == 0 {
		sources = []any{spec["source"]}
	}
	inGit := slices.DeleteFunc(slices.Clone(sources), func(source any) bool { return textAt(source, "chart") != "" })
	if len(inGit) != 1 {
		return "", ""
	}
	return repositoryName(textAt(inGit[0], "repoURL")), directoryName(textAt(inGit[0], "path"))
}
