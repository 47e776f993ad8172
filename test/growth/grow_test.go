package growth

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/test/cases"
)

// lists are those of a situation. What moves with the nodes comes first.
var lists = []string{"nodes", "nodeclaims.karpenter.sh", "pods", "nodepools.karpenter.sh", "deployments", "replicasets", "poddisruptionbudgets", "events"}

const moving = 3

const metricsFile = "cluster/karpenter-metrics.txt"

// object is one of a list, with what names it.
type object struct {
	raw      json.RawMessage
	Metadata struct {
		Name string `json:"name"`
		UID  string `json:"uid"`
	} `json:"metadata"`
	InvolvedObject struct {
		Kind string `json:"kind"`
		Name string `json:"name"`
	} `json:"involvedObject"`
}

// situations are the recorded ones of the repository's testdata.
func situations(t *testing.T) []*snapshot.Snapshot {
	t.Helper()
	var out []*snapshot.Snapshot
	for _, c := range cases.All() {
		if !strings.HasPrefix(c.Name, "recordings/karpenter-") {
			continue
		}
		s, err := snapshot.Open(cases.Path(t, c.Name+"/bundle"))
		if err != nil {
			t.Fatal(err)
		}
		out = append(out, s)
	}
	if len(out) < 5 {
		t.Fatalf("%d situations of Karpenter", len(out))
	}
	return out
}

// grow writes a bundle that holds every situation so many times, under other
// names. Of nodes only their NodeClaims and pods are copied with them, of pools
// everything is.
func grow(t *testing.T, from []*snapshot.Snapshot, copies int, nodesAlone bool) (dir string, pools, nodes []string) {
	t.Helper()
	all := map[string][]json.RawMessage{}
	var metrics bytes.Buffer
	manifest := from[0].Manifest()
	for k, s := range from {
		if s.Manifest().CapturedAt.After(manifest.CapturedAt) {
			manifest.CapturedAt = s.Manifest().CapturedAt
		}
		objects := map[string][]object{}
		copied := map[string]bool{}
		single := map[string]bool{}
		for i, resource := range lists {
			objects[resource] = read(t, s, resource)
			for _, o := range objects[resource] {
				switch {
				case resource == "events" && slices.Contains([]string{"Pod", "Node", "NodeClaim"}, o.InvolvedObject.Kind) && !single[o.InvolvedObject.Name]:
					copied[o.InvolvedObject.Name] = true // some are gone
				case resource == "events":
					continue
				case nodesAlone && i >= moving:
					single[o.Metadata.Name] = true
				default:
					copied[o.Metadata.Name] = true
					copied[o.Metadata.UID] = true
				}
			}
		}
		told, _ := s.File(metricsFile)
		names := regexp.MustCompile(`[A-Za-z0-9][A-Za-z0-9-]*[A-Za-z0-9]`)
		for n := range copies {
			rename := func(data []byte) []byte {
				return names.ReplaceAllFunc(data, func(name []byte) []byte {
					switch {
					case copied[string(name)]:
						return fmt.Appendf(nil, "%s-%d-%d", name, k, n)
					case single[string(name)]:
						return fmt.Appendf(nil, "%s-%d", name, k)
					}
					return name
				})
			}
			for i, resource := range lists {
				for _, o := range objects[resource] {
					if n > 0 && nodesAlone && i >= moving && !(resource == "events" && copied[o.InvolvedObject.Name]) {
						continue
					}
					raw := rename(o.raw)
					all[resource] = append(all[resource], raw)
					var named object
					if err := json.Unmarshal(raw, &named); err != nil {
						t.Fatal(err)
					}
					switch resource {
					case "nodepools.karpenter.sh":
						pools = append(pools, named.Metadata.Name)
					case "nodes":
						nodes = append(nodes, named.Metadata.Name)
					}
				}
			}
			metrics.Write(rename(told))
		}
	}
	dir = t.TempDir()
	write := func(name string, data []byte) {
		if err := os.WriteFile(filepath.Join(dir, name), data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Mkdir(filepath.Join(dir, "cluster"), 0o700); err != nil {
		t.Fatal(err)
	}
	for _, resource := range append(slices.Clone(lists), "daemonsets") {
		data, err := json.Marshal(map[string]any{"apiVersion": "v1", "kind": "List", "items": append([]json.RawMessage{}, all[resource]...)})
		if err != nil {
			t.Fatal(err)
		}
		write("cluster/"+resource+".json", data)
	}
	write(metricsFile, metrics.Bytes())
	data, err := json.Marshal(manifest)
	if err != nil {
		t.Fatal(err)
	}
	write("bundle.json", data)
	return dir, pools, nodes
}

func read(t *testing.T, s *snapshot.Snapshot, resource string) []object {
	t.Helper()
	data, err := s.File("cluster/" + resource + ".json")
	if err != nil {
		return nil
	}
	var list struct {
		Items []json.RawMessage `json:"items"`
	}
	if err := json.Unmarshal(data, &list); err != nil {
		t.Fatal(err)
	}
	out := make([]object, len(list.Items))
	for i, raw := range list.Items {
		if err := json.Unmarshal(raw, &out[i]); err != nil {
			t.Fatal(err)
		}
		out[i].raw = raw
	}
	return out
}
