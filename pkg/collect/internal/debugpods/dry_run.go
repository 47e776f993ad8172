package debugpods

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/collect/nodepod"
)

// Plan is the debug pods that a run would create, with notes about their permissions and nodes.
type Plan struct {
	Notes []string
	Pods  []map[string]any
}

// DryRun returns the plan for these nodes, and creates nothing. With server, the API server checks the permissions and admits the pods.
func DryRun(ctx context.Context, client *apiclient.Client, config Config, nodes []string, server bool) (Plan, error) {
	if config.Via != (nodepod.Via{}) {
		return Plan{Notes: viaNotes(ctx, client, nodes, config.Via, server)}, nil
	}
	rights, denied := rightsNotes(ctx, client, nodepod.Rights, config.Namespace, server)
	plan := Plan{Notes: append([]string{fmt.Sprintf("These pods would be created, then deleted within %d s at most.", int(nodepod.MaxLife.Seconds()))}, rights...)}
	if slices.Contains(denied, nodepod.Right{Verb: "create", Resource: "pods"}) {
		server = false
		plan.Notes = append(plan.Notes, "Checking admission requires permission to create pods.")
	}
	for _, node := range nodes {
		found, err := fetchNodeCapacity(ctx, client, node)
		note, none := roomNote(node, found, err)
		if note != "" {
			plan.Notes = append(plan.Notes, note)
		}
		if none {
			continue
		}
		run := found.fit(singleReading(node, nodepod.MaxLife))
		run.ID = config.RunID()
		pod := nodepod.Pod(config.Options, run)
		if server {
			made, err := createDry(ctx, client, config.Options, pod)
			if rejectsExtraCPU(run, err) {
				run.ExtraMilliCPU = 0
				made, err = createDry(ctx, client, config.Options, nodepod.Pod(config.Options, run))
			}
			if err != nil {
				return Plan{}, fmt.Errorf("node %s: %w", node, err)
			}
			made.TypeMeta = pod.TypeMeta
			pod = made
		}
		object, err := planned(pod)
		if err != nil {
			return Plan{}, err
		}
		plan.Pods = append(plan.Pods, object)
	}
	return plan, nil
}

// roomNote tells what a node without room does to its node pod; none says that it has
// none. Err is why that is not known.
func roomNote(node string, found nodeCapacity, err error) (note string, none bool) {
	switch {
	case found.platform.NoDebugPod:
		return fmt.Sprintf("On node %s no pod would be created: %s.", node, PlatformRefusal(found.platform)), true
	case err != nil:
		return fmt.Sprintf("The free capacity of node %s is unknown; if the pod does not fit, it is recreated without requests.", node), false
	case found.room.Full():
		return fmt.Sprintf("On node %s no pod would be created: %v.", node, found.podLimitError()), true
	case !found.room.Fits():
		return fmt.Sprintf("Node %s has only %s left, so the debug pod has no requests and is killed first if the node runs out of memory.", node, found.room.Left()), false
	}
	return "", false
}

// rightsNotes names rights in a namespace, with server also whether they are granted.
func rightsNotes(ctx context.Context, client *apiclient.Client, rights []nodepod.Right, namespace string, server bool) (notes []string, denied []nodepod.Right) {
	if server {
		denied = deniedRights(ctx, client, namespace, rights)
	}
	notes = []string{"Required permissions in namespace " + namespace + ":"}
	for _, right := range rights {
		answer := ""
		switch {
		case slices.Contains(denied, right):
			answer = ": denied"
		case server:
			answer = ": granted"
		}
		notes = append(notes, "  "+right.String()+answer)
	}
	return notes, denied
}

// viaNotes tells in which pods the files of nodes would be read.
func viaNotes(ctx context.Context, client *apiclient.Client, nodes []string, via nodepod.Via, server bool) []string {
	notes := []string{fmt.Sprintf("No pod would be created: a read-only shell script would run in the pods of --via=%s.", via)}
	namespaces := map[string]bool{}
	for _, node := range nodes {
		pod, views, err := findViaPod(ctx, client, node, via)
		if err != nil {
			_, why := FailureOf(err)
			notes = append(notes, fmt.Sprintf("Node %s: no pod can be used: %s.", node, why))
			continue
		}
		namespaces[pod.Namespace] = true
		notes = append(notes, fmt.Sprintf("Node %s: in container %s of pod %s/%s, which has the node's / at %s.",
			node, views[0].Container, pod.Namespace, pod.Name, cmp.Or(views[0].Root, "/")))
	}
	for _, namespace := range slices.Sorted(maps.Keys(namespaces)) {
		rights, _ := rightsNotes(ctx, client, nodepod.ExecRights, namespace, server)
		notes = append(notes, rights...)
	}
	return notes
}

// planned leaves out what only a pod that exists has.
func planned(pod *corev1.Pod) (map[string]any, error) {
	pod = pod.DeepCopy()
	pod.ManagedFields = nil
	pod.UID = ""
	pod.ResourceVersion = ""
	data, err := json.Marshal(pod)
	if err != nil {
		return nil, err
	}
	var object map[string]any
	if err := json.Unmarshal(data, &object); err != nil {
		return nil, err
	}
	delete(object, "status")
	if meta, ok := object["metadata"].(map[string]any); ok {
		delete(meta, "creationTimestamp")
	}
	return object, nil
}

// createDry asks the API server what it would make of a pod.
func createDry(ctx context.Context, client *apiclient.Client, o nodepod.Options, pod *corev1.Pod) (*corev1.Pod, error) {
	data, err := client.Send(ctx, http.MethodPost, apiclient.PodsPath(pod.Namespace), url.Values{"dryRun": {"All"}}, pod)
	return decodePod(data, refusal(o, err))
}
