package collect

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/collect/nodepod"
)

// Plan is what a run would make.
type Plan struct {
	// Notes are lines to be commented out: the rights that the pods take, and what is
	// special about a node. The API server may have had a say in them.
	Notes []string
	// Pods are the objects of the node pods, of which the same is true.
	Pods []map[string]any
}

// DryRun is what a run would make: the node pods, with the rights that they take, or
// which pods it would read in. With server the API server is asked what it would make
// of them, and which of the rights it grants; nothing is made either way. Without it,
// nothing is asked but on which nodes the pods are, and what these have room for.
func DryRun(ctx context.Context, client *Client, want Request, server bool) (Plan, error) {
	if want.Access != AccessNode {
		return Plan{Notes: []string{fmt.Sprintf("--access=%s creates no pod.", want.Access)}}, nil
	}
	there := map[string]bool{}
	for _, name := range want.Nodes {
		there[name] = true
	}
	c := newCollector(ctx, client, want)
	if want.Census != nil { // resolve waits for its pods
		c.counting.setKeepAll(false)
		countPods(ctx, c)
	}
	if _, err := c.resolve(ctx, want, there); err != nil {
		return Plan{}, err
	}
	for _, pod := range want.Pods {
		node, err := readNamedPod(ctx, c, pod)
		if err != nil {
			return Plan{}, err
		}
		if node != "" {
			there[node] = true
		}
	}
	if server { // which admits a pod for a node that is not there, too
		c.nodeObjects(ctx, there, want.Nodes)
	}
	want.Whole = true
	if err := missingSubjects(ctx, c, want); err != nil {
		return Plan{}, err
	}
	if len(there) == 0 {
		return Plan{Notes: []string{"No pod would be created: nothing selected is on a node."}}, nil
	}
	nodes := slices.Sorted(maps.Keys(there))
	for _, node := range nodes {
		if err := validatePathSegments(node); err != nil {
			return Plan{}, err
		}
	}
	if want.NodePods.Via != (nodepod.Via{}) {
		return Plan{Notes: client.viaNotes(ctx, nodes, want.NodePods.Via, server)}, nil
	}
	rights, denied := client.rightsNotes(ctx, nodepod.Rights, want.NodePods.Namespace, server)
	plan := Plan{Notes: append([]string{fmt.Sprintf("These pods would be created, then deleted within %d s at most.", int(nodepod.MaxLife.Seconds()))}, rights...)}
	if slices.Contains(denied, nodepod.Right{Verb: "create", Resource: "pods"}) {
		server = false
		plan.Notes = append(plan.Notes, "Checking admission requires permission to create pods.")
	}
	for _, node := range nodes {
		found, err := client.fetchNodeCapacity(ctx, node)
		note, none := roomNote(node, found, err)
		if note != "" {
			plan.Notes = append(plan.Notes, note)
		}
		if none {
			continue
		}
		pod := nodepod.Pod(want.NodePods.Options, nodepod.Run{Node: node, ID: want.NodePods.RunID(), Life: nodepod.MaxLife, AsksNothing: !found.room.Fits(),
			SELinuxType: found.platform.SELinuxType, Kubelet: nodepod.Kubelet{Dir: found.kubelet, Devices: found.devices}})
		if server {
			made, err := client.createDry(ctx, want.NodePods.Options, pod)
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
		return fmt.Sprintf("On node %s no pod would be created: %s.", node, noDebugPod(found.platform)), true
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
func (c *Client) rightsNotes(ctx context.Context, rights []nodepod.Right, namespace string, server bool) (notes []string, denied []nodepod.Right) {
	if server {
		denied = c.denied(ctx, namespace, rights)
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
func (c *Client) viaNotes(ctx context.Context, nodes []string, via nodepod.Via, server bool) []string {
	notes := []string{fmt.Sprintf("No pod would be created: a read-only shell script would run in the pods of --via=%s.", via)}
	namespaces := map[string]bool{}
	for _, node := range nodes {
		pod, views, err := c.findViaPod(ctx, node, via)
		if err != nil {
			_, why := failureOf(err)
			notes = append(notes, fmt.Sprintf("Node %s: no pod can be used: %s.", node, why))
			continue
		}
		namespaces[pod.Namespace] = true
		notes = append(notes, fmt.Sprintf("Node %s: in container %s of pod %s/%s, which has the node's / at %s.",
			node, views[0].Container, pod.Namespace, pod.Name, cmp.Or(views[0].Root, "/")))
	}
	for _, namespace := range slices.Sorted(maps.Keys(namespaces)) {
		rights, _ := c.rightsNotes(ctx, nodepod.ExecRights, namespace, server)
		notes = append(notes, rights...)
	}
	return notes
}

// planned leaves out what only a pod that exists has.
func planned(pod *corev1.Pod) (map[string]any, error) {
	pod = pod.DeepCopy()
	pod.ManagedFields, pod.UID, pod.ResourceVersion = nil, "", ""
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
