package change

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	"k8s.io/apimachinery/pkg/util/strategicpatch"
)

// Apply returns the JSON of an object after a patch, as the API server would store it before defaulting.
// A strategic patch needs a value of the object's Go type, whose field tags hold the merge keys.
func (e Edit) Apply(object []byte, goType any) (patched []byte, err error) {
	// The patch library panics on some malformed objects, and objects come from untrusted bundles.
	defer func() {
		if r := recover(); r != nil {
			patched = nil
			err = fmt.Errorf("cannot patch %s: %v", e.Object, r)
		}
	}()
	switch {
	case e.Type == TypeMerge:
		return jsonpatch.MergePatch(object, e.Patch)
	case e.Type == TypeJSON:
		ops, err := jsonpatch.DecodePatch(e.Patch)
		if err != nil {
			return nil, err
		}
		return ops.Apply(object)
	case e.Type == TypeStrategic && goType != nil:
		return strategicpatch.StrategicMergePatch(object, e.Patch, goType)
	}
	return nil, fmt.Errorf("a %s edit cannot be applied to %s", e.Type, e.Object)
}

// Resolved returns the edit with AsMerge set to the merge patch that has the same effect on the object. Edits that are not JSON patches, or
// that append an argument, are returned unchanged.
func (e Edit) Resolved(object []byte) (Edit, error) {
	if e.Type != TypeJSON || e.appendsArgument() {
		return e, nil
	}
	patched, err := e.Apply(object, nil)
	if err != nil {
		return e, err
	}
	e.AsMerge, err = jsonpatch.CreateMergePatch(object, patched)
	return e, err
}

// appendsArgument reports whether a JSON patch appends to a container's command line. No merge patch can stand for that: it would
// replace the containers by their collected form, which lacks most arguments.
func (e Edit) appendsArgument() bool {
	var ops []Op
	return json.Unmarshal(e.Patch, &ops) == nil && slices.ContainsFunc(ops, func(op Op) bool {
		return strings.HasSuffix(op.Path, "/args/-") || strings.HasSuffix(op.Path, "/command/-")
	})
}
