package bundletest

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/change"
)

// Changes formats edits as one line for each value that they set, such as "Pod shop/web delete" or "NodePool default
// spec.disruption.budgets.1=null". A list item is named by its name field, as in "containers[app]", or else by its index. A removed value
// is null.
func Changes(edits []change.Edit) []string {
	var lines []string
	for _, e := range edits {
		if e.Type == change.TypeDelete || e.Type == change.TypeCreate {
			lines = append(lines, fmt.Sprint(e.Object, " ", e.Type))
		}
		for _, field := range patchedFields(e) {
			lines = append(lines, fmt.Sprint(e.Object, " ", field))
		}
	}
	return lines
}

// HasChange reports whether a line of [Changes] ends with want, which starts at a word or a field.
func HasChange(lines []string, want string) bool {
	return slices.ContainsFunc(lines, func(line string) bool {
		return line == want || strings.HasSuffix(line, "."+want) || strings.HasSuffix(line, " "+want)
	})
}

// patchedFields returns "PATH=VALUE" for each value that an edit's patch sets.
func patchedFields(e change.Edit) (fields []string) {
	if len(e.Patch) == 0 {
		return nil
	}
	var patch any
	var ops []change.Op
	// A JSON patch is a list of operations. Any other patch has the shape of the object.
	target := any(&patch)
	if e.Type == change.TypeJSON {
		target = &ops
	}
	d := json.NewDecoder(strings.NewReader(string(e.Patch)))
	d.UseNumber()
	if err := d.Decode(target); err != nil {
		return []string{"invalid patch: " + err.Error()}
	}
	if e.Type != change.TypeJSON {
		return flatten("", patch)
	}
	pointerToPath := strings.NewReplacer("/", ".", "~1", "/", "~0", "~")
	for _, op := range ops {
		if op.Op != "test" {
			fields = append(fields, flatten(pointerToPath.Replace(op.Path), op.Value)...)
		}
	}
	return fields
}

// flatten returns "PATH=VALUE" for each leaf of a decoded JSON value. A list item is named by its name field, or else by its index.
func flatten(path string, value any) (fields []string) {
	switch v := value.(type) {
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(v)) {
			fields = append(fields, flatten(path+"."+key, v[key])...)
		}
	case []any:
		for i, item := range v {
			object, _ := item.(map[string]any)
			if name, named := object["name"].(string); named {
				delete(object, "name")
				fields = append(fields, flatten(path+"["+name+"]", object)...)
			} else {
				fields = append(fields, flatten(fmt.Sprint(path, ".", i), item)...)
			}
		}
	case nil:
		value = "null"
	}
	if len(fields) == 0 { // a scalar, or an empty map or list
		return []string{fmt.Sprint(strings.TrimPrefix(path, "."), "=", value)}
	}
	return fields
}
