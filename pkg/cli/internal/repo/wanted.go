package repo

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/cli/internal/yamledit"
	"github.com/noderes/kubectl-noderes/pkg/input/revision"
	"github.com/noderes/kubectl-noderes/pkg/internal/apijson"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/values"
)

// storedChange returns an object as the cluster has it, and the fields that the edits change in it.
func (c *Cluster) storedChange(id change.Object, edits []change.Edit) (stored document, keys []revision.Key, err error) {
	edits = slices.DeleteFunc(slices.Clone(edits), func(edit change.Edit) bool { return edit.Object != id })
	for i, edit := range edits {
		if addsOrRemovesObject(edit) {
			return nil, nil, fmt.Errorf("a diff cannot %s %s", edit.Type, title(id))
		}
		edits[i] = withoutArguments(edit)
	}
	before, after, err := c.beforeAndAfter(id, edits)
	if err != nil {
		return nil, nil, fmt.Errorf("%s was not read from the cluster, or only in part", title(id))
	}
	stored = revision.Decode(before)
	keys = revision.Compare(stored, revision.Decode(after))
	return stored, slices.DeleteFunc(keys, func(key revision.Key) bool {
		_, inItem := yamledit.ItemName(key.Path[max(len(key.Path)-2, 0)])
		namesNewItem := inItem && key.Path.Last() == "name" && key.Old == nil // the path of its other fields has the name
		return namesNewItem || key.Path[0] == "status" || key.Path.String() == "metadata.generation"
	}), nil
}

func addsOrRemovesObject(edit change.Edit) bool {
	return edit.Type == change.TypeCreate || edit.Type == change.TypeDelete
}

func (c *Cluster) beforeAndAfter(id change.Object, edits []change.Edit) (before, after []byte, err error) {
	before, err = c.snap.ObjectJSON(id)
	if err == nil {
		edited, err := c.snap.With(edits...)
		if err != nil {
			return nil, nil, err
		}
		after, err = edited.ObjectJSON(id)
		return before, after, err
	}
	i := slices.IndexFunc(c.sources, func(source values.Source) bool { return source.Is(id) && source.Unread == "" })
	if i < 0 {
		return nil, nil, err
	}
	before = revision.Encode(outlineDocument(&c.sources[i]))
	after = before
	for _, edit := range edits {
		after, err = edit.Apply(after, nil)
		if err != nil {
			return nil, nil, err
		}
	}
	return before, after, nil
}

// withoutArguments removes the changes of a command line from an edit. A snapshot has only a part of that list, and the fix's settings
// say what changes in it.
func withoutArguments(edit change.Edit) change.Edit {
	var operations []change.Op
	if edit.Opaque && json.Unmarshal(edit.Patch, &operations) == nil {
		edit.Opaque = false
		edit.Patch = revision.Encode(slices.DeleteFunc(operations, func(operation change.Op) bool {
			return strings.Contains(operation.Path, "/args") || strings.Contains(operation.Path, "/command")
		}))
	}
	return edit
}

// settingKey returns the one variable or argument of a built container that has a setting, with the setting changed.
func settingKey(object document, container string, setting report.Setting) (revision.Key, bool) {
	var keys []revision.Key
	for _, at := range containerPaths(object) {
		if at.Last() != itemStep(container) {
			continue
		}
		paths := []revision.Path{below(at, "env", itemStep(setting.In), "value")}
		if setting.Source == "args" {
			paths = slices.Concat(itemPaths(object, below(at, "command")), itemPaths(object, below(at, "args")))
		}
		keys = append(keys, keysWithSetting(object, paths, values.Setting{Name: setting.Name, Value: setting.Was}, setting.Value)...)
	}
	if len(keys) != 1 {
		return revision.Key{}, false
	}
	return keys[0], true
}

// itemPaths returns the paths of the items of a list, or the path itself if it has none.
func itemPaths(tree document, path revision.Path) (paths []revision.Path) {
	for i := range revision.ListAt(valueAt(tree, path)) {
		paths = append(paths, below(path, itemStep(strconv.Itoa(i))))
	}
	if paths == nil {
		return []revision.Path{path}
	}
	return paths
}

// keysWithSetting returns the change of each scalar that has a setting once. A flag's value may also be the scalar after it.
func keysWithSetting(tree document, paths []revision.Path, old values.Setting, value string) (keys []revision.Key) {
	previous := old.Name // a single scalar can be the bare value
	if len(paths) > 1 {
		previous = ""
	}
	for _, path := range paths {
		present := valueAt(tree, path)
		text := yamledit.TextOf(present)
		if replaced, found := withSetting(previous, text, old, value); found && present != nil {
			keys = append(keys, revision.Key{Path: path, Old: present, New: replaced})
		}
		previous = text
	}
	return keys
}

// withSetting replaces the one occurrence of a setting's value that makes the text set the new value.
func withSetting(previous, text string, old values.Setting, value string) (replaced string, found bool) {
	count := func(text, value string) (times int) {
		for _, setting := range values.SettingsOf("", previous+" "+text) {
			if setting.Is(old.Name) && setting.Value == value {
				times++
			}
		}
		return times
	}
	if text == old.Value && previous == old.Name {
		return value, true
	}
	if old.Value == "" || count(text, old.Value) != 1 {
		return "", false
	}
	for offset := range len(text) {
		if rest, isHere := strings.CutPrefix(text[offset:], old.Value); isHere {
			replaced = text[:offset] + value + rest
			if count(replaced, old.Value) == 0 && count(replaced, value) > 0 {
				return replaced, true
			}
		}
	}
	return "", false
}

// unplacedSetting is the error for a setting that no scalar of the checkout has.
func unplacedSetting(setting report.Setting) error {
	return fmt.Errorf("no single value in the checkout sets %s", cmp.Or(setting.Old, setting.Name))
}

// amountOf returns the side and the resource of a key such as limits.memory. Both are "" for any other key.
func amountOf(key revision.Key) (side, name string) {
	if last := len(key.Path) - 1; last > 1 && slices.Contains([]string{"limits", "requests"}, key.Path[last-1]) && key.Path[last-2] == "resources" {
		return key.Path[last-1], key.Path[last]
	}
	return "", ""
}

// leaveOut drops a request that has no place from a fix that raises its limit, which helps alone. For any other key, it returns the reason
// as an error.
func (e *editor) leaveOut(key revision.Key, reason string) error {
	side, name := amountOf(key)
	isRaisedLimit := func(other revision.Key) bool {
		order, areAmounts := compareAmounts(other.Old, other.New)
		return areAmounts && order < 0 && slices.Equal(other.Path, below(key.Path[:len(key.Path)-2], "limits", name))
	}
	if side != "requests" || !slices.ContainsFunc(e.keys, isRaisedLimit) {
		return errors.New(reason)
	}
	e.warn("The diff changes only the limit, because %s.", reason)
	return nil
}

// settingChange gives a setting of the program a new value.
type settingChange struct {
	old   values.Setting
	value string
}

// changedSettings returns those that a key changes in an environment variable. It is an error if it adds one.
func changedSettings(key revision.Key, variable string) (changed []settingChange, err error) {
	before := values.SettingsOf(variable, revision.TextAt(key.Old))
	after := values.SettingsOf(variable, revision.TextAt(key.New))
	if len(before) == 0 || !slices.EqualFunc(before, after, func(left, right values.Setting) bool { return left.Name == right.Name }) {
		return nil, fmt.Errorf("the key that adds to %s depends on the chart", variable)
	}
	for i, old := range before {
		if old != after[i] {
			changed = append(changed, settingChange{old, after[i].Value})
		}
	}
	return changed, nil
}

// storedMetadata is empty for an object that was not read.
func (c *Cluster) storedMetadata(id change.Object) *metav1.ObjectMeta {
	stored, _ := c.snap.ObjectJSON(id)
	var object metav1.PartialObjectMetadata
	_ = apijson.Decode(stored, &object) // the snapshot has validated it
	return &object.ObjectMeta
}
