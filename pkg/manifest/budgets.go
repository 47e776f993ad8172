package manifest

import (
	"cmp"
	"encoding/json"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	kjson "sigs.k8s.io/json"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

// Unnamed is the name of a NodePool that was made from a block without one.
const Unnamed = "unnamed"

// valuesKeyField carries [Object.ValuesKey] from a block to its object.
const valuesKeyField = "noderes.dev/values-key"

// ReadWithBudgets is [Read] that also accepts a document without a kind if it has budgets: a bare budgets or disruption block, the
// list itself, or Helm values with such blocks at any depth. Each block becomes a NodePool.
func ReadWithBudgets(in io.Reader, names []string, recursive bool) ([]Object, error) {
	return read(in, names, recursive, asNodePools)
}

// DecodeWithBudgets is [Decode] that also accepts what [ReadWithBudgets] does.
func DecodeWithBudgets(data []byte, file string) ([]Object, error) {
	return decode(data, file, asNodePools)
}

// asNodePools returns a list of NodePools for the blocks in a document, or the document itself if it has none or is an object.
func asNodePools(document []byte) []byte {
	var root any
	if kjson.UnmarshalCaseSensitivePreserveInts(document, &root) != nil {
		return document
	}
	if items, isList := root.([]any); isList && len(items) > 0 {
		if first, _ := items[0].(map[string]any); first["kind"] == nil && (first["nodes"] != nil || first["schedule"] != nil) {
			root = map[string]any{"budgets": items}
		}
	}
	found := blocks{values: !isExcerpt(root)}
	found.find(root, "", "")
	if len(found.pools) == 0 {
		return document
	}
	list, err := json.Marshal(map[string]any{"kind": "List", "items": found.pools})
	if err != nil {
		return document
	}
	return list
}

// poolFields are the keys of a NodePool, of its spec and of its disruption block.
var poolFields = []string{"apiVersion", "metadata", "spec", "template", "limits", "weight", "replicas", "disruption", "budgets", "consolidationPolicy", "consolidateAfter", "expireAfter"}

// isExcerpt reports whether a document is cut from a NodePool, so that its list of budgets is the whole list.
func isExcerpt(root any) bool {
	fields, isMap := root.(map[string]any)
	return isMap && !slices.ContainsFunc(slices.Collect(maps.Keys(fields)), func(key string) bool { return !slices.Contains(poolFields, key) })
}

type blocks struct {
	pools  []any
	names  map[string]int
	values bool
}

// find walks a document. name is the nearest key or name field above, which is what values call a pool.
func (b *blocks) find(value any, name, path string) {
	switch value := value.(type) {
	case []any:
		for i, item := range value {
			b.find(item, name, path+"["+strconv.Itoa(i)+"]")
		}
	case map[string]any:
		metadata, _ := value["metadata"].(map[string]any)
		own, _ := value["name"].(string)
		inMetadata, _ := metadata["name"].(string)
		name = cmp.Or(own, inMetadata, name)
		if value["kind"] == nil {
			b.addOwn(value, name, path)
			b.findBelow(value, name, path)
		}
	}
}

// addOwn adds the blocks that are fields of a map. A list of budgets belongs to the disruption block beside it, unless that has its own.
func (b *blocks) addOwn(value map[string]any, name, path string) {
	disruption, hasDisruption := value["disruption"].(map[string]any)
	budgets, hasBudgets := value["budgets"].([]any)
	if hasDisruption && hasBudgets && disruption["budgets"] == nil {
		disruption["budgets"] = budgets
		hasBudgets = false
	}
	if hasDisruption {
		b.add(disruption, name, below(path, "disruption"))
	}
	if hasBudgets {
		b.add(map[string]any{"budgets": budgets, "consolidationPolicy": value["consolidationPolicy"], "consolidateAfter": value["consolidateAfter"]}, name, below(path, "budgets"))
	}
}

func (b *blocks) findBelow(value map[string]any, name, path string) {
	for _, key := range slices.Sorted(maps.Keys(value)) {
		switch disruption, isMap := value[key].(map[string]any); {
		case key == "disruption" && isMap: // its own budgets have been added
			b.findBelow(disruption, name, below(path, key))
		case key == "spec", key == "consolidation": // sections of a pool
			b.find(value[key], name, below(path, key))
		default:
			b.find(value[key], key, below(path, key))
		}
	}
}

// below bounds the path, which would otherwise grow with the depth of a document.
func below(path, key string) string {
	const maxPath = 200
	path = strings.TrimPrefix(path+"."+key, ".")
	return path[:min(len(path), maxPath)]
}

var notInName = lazyregexp.New(`[^a-z0-9]+`)

func (b *blocks) add(disruption map[string]any, name, path string) {
	const maxName = 50
	name = notInName().ReplaceAllString(strings.ToLower(name), "-")
	name = cmp.Or(strings.Trim(name[:min(len(name), maxName)], "-"), Unnamed)
	if b.names == nil {
		b.names = map[string]int{}
	}
	b.names[name]++
	if b.names[name] > 1 {
		name += "-" + strconv.Itoa(b.names[name])
	}
	if disruption["consolidateAfter"] == nil {
		disruption["consolidateAfter"] = "0s"
	}
	// A block does not show expireAfter, so nothing must be concluded from its default.
	template := map[string]any{"spec": map[string]any{"expireAfter": "Never"}}
	pool := map[string]any{"apiVersion": "karpenter.sh/v1", "kind": "NodePool", "metadata": map[string]any{"name": name},
		"spec": map[string]any{"disruption": disruption, "template": template}}
	if b.values {
		pool[valuesKeyField] = path
		if budgets, isList := disruption["budgets"].([]any); isList && len(budgets) == 0 {
			delete(disruption, "budgets") // in Helm values, an empty list means "not set"
		}
	}
	b.pools = append(b.pools, pool)
}
