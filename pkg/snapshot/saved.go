package snapshot

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/input/manifest"
	"github.com/noderes/kubectl-noderes/pkg/input/objectstream"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/inputs"
)

// Objects saved by hand come as YAML, as a single object, or as one object per line. CustomList always
// returns a JSON list, which is what `collect` writes and the API server returns.

// maxSavedValues limits non-JSON input, whose parsed values take a few hundred times their size in memory.
const maxSavedValues = 10_000_000

// toJSONList converts a hand-saved file to a JSON list. A file with only other kinds, such as an API error, is rejected: it does not
// prove that the resource has no objects.
func toJSONList(data []byte, resource string) ([]byte, error) {
	if n := bytes.Count(data, []byte("\n")) + bytes.Count(data, []byte(",")); n > maxSavedValues {
		return nil, fmt.Errorf("a text of %d values: %w", n, ErrTooManyEntries)
	}
	objects, err := manifest.Parse(data, "the list")
	if err != nil {
		return nil, err
	}
	belongsToResource := func(o manifest.Object) bool { return savedKinds[o.Kind].resource == resource }
	isKindOfResource := func(k savedKind) bool { return k.resource == resource }
	hasOnlyOtherKinds := len(objects) > 0 && !slices.ContainsFunc(objects, belongsToResource)
	if hasOnlyOtherKinds && slices.ContainsFunc(slices.Collect(maps.Values(savedKinds)), isKindOfResource) {
		return nil, fmt.Errorf("none of %s, but %s", resource, manifest.Kinds(objects))
	}
	return marshalList(objects)
}

func marshalList(objects []manifest.Object) ([]byte, error) {
	list := struct {
		Items []json.RawMessage `json:"items"`
	}{Items: []json.RawMessage{}}
	for _, o := range objects {
		list.Items = append(list.Items, o.JSON)
	}
	return json.Marshal(list)
}

// findListFile returns the content and path of a resource's .json file or, if that is missing, of its .yaml or .yml file.
func (s *Snapshot) findListFile(resource string) (data []byte, name string, err error) {
	name = "cluster/" + resource + ".json"
	data, err = s.file(name)
	for _, end := range []string{".yaml", ".yml"} {
		if !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, ErrNotCollected) {
			break
		}
		if saved, savedErr := s.file("cluster/" + resource + end); savedErr == nil {
			data = saved
			name = "cluster/" + resource + end
			err = nil
		}
	}
	return data, name, err
}

// readListFile reads the list of a resource from a .json, .yaml or .yml file, and converts it to a JSON list if necessary. A failed
// conversion is recorded as a gap. If the file looks like JSON, it is then returned unchanged, because the caller's JSON error is more
// useful.
func (s *Snapshot) readListFile(resource string) (data []byte, name string, err error) {
	data, name, err = s.findListFile(resource)
	if err != nil {
		return nil, name, err
	}
	if _, err := listItems(data); err == nil {
		return data, name, nil
	}
	converted, err := toJSONList(data, resource)
	if err == nil {
		return converted, name, nil
	}
	// An existing gap is kept, because the decoder of a typed list has the more exact message.
	s.seenLosses.LoadOrStore(listPath(resource), Gap{Path: listPath(resource), Reason: ReasonUnreadable, Detail: harmless(err).Error()})
	if bytes.HasPrefix(bytes.TrimSpace(data), []byte("{")) {
		return data, name, nil
	}
	return nil, name, fmt.Errorf("%s: %w", name, err)
}

// ClusterInfoDump is the [Manifest] Tool of a snapshot that was read from the output of that command.
const ClusterInfoDump = "kubectl cluster-info dump"

// readObjects builds a snapshot from a single file that holds either Kubernetes objects or a log. name identifies the file in messages.
func readObjects(r io.Reader, name string) (*Snapshot, error) {
	b := NewBuilder()
	// Until an object is found, the input is buffered so that it can be read again as a log.
	start := &replayBuffer{needed: func() bool { return len(b.objects.lists) == 0 }}
	added, err := b.AddObjects(io.TeeReader(r, start), name, "")
	if errors.Is(err, ErrNoObjects) {
		return readNonObjectText(io.MultiReader(bytes.NewReader(bytes.Join(start.parts, nil)), r), name, start.size > MaxFileBytes, err)
	}
	start.parts = nil
	if err != nil {
		return nil, err
	}
	if len(b.objects.lists) == 0 {
		// kubectl get of a namespace without pods prints a List that names no kind.
		emptyNamespace := len(added.Other) == 0 && slices.Contains(added.Lists, "")
		if !emptyNamespace {
			return nil, &textError{"no pods, nodes or other supported objects, only " + cmp.Or(formatKindCounts(added.Other), "empty lists of other kinds"), ErrNoObjects}
		}
		b.objects.ensureList("Pod")
	}
	if added.Unchecked != "" {
		unread, _ := json.Marshal([]map[string]string{{"file": name, "reason": added.WhyUnchecked()}}) // cannot fail
		if err := b.Add(inputs.UnreadFile, unread); err != nil {
			return nil, err
		}
	}
	var m Manifest
	if added.IsClusterInfoDump() {
		m.Tool = ClusterInfoDump
		b.Incomplete(ClusterInfoDump+" does not say which namespaces it covers", NamespacedKinds()...)
	} else {
		b.SavedByHand()
	}
	for _, path := range []string{"cluster", "nodes"} {
		b.Gap(Gap{Path: path, Reason: ReasonNotCollected, Detail: "the input has only API objects; kubectl noderes collect also reads the node"})
	}
	return b.Build(m)
}

// replayBuffer buffers the input, up to the file size limit, for as long as it may turn out to be a log.
type replayBuffer struct {
	needed func() bool
	parts  [][]byte
	size   int64
}

func (r *replayBuffer) Write(p []byte) (int, error) {
	r.size += int64(len(p))
	if r.size > MaxFileBytes || !r.needed() {
		r.parts = nil
	} else {
		r.parts = append(r.parts, bytes.Clone(p))
	}
	return len(p), nil
}

// readNonObjectText builds a snapshot from a kubelet or kernel log. For any other text it returns an error based on noObjects, the error
// from parsing it as objects. tooLarge is true if the input is already known to exceed the file size limit.
func readNonObjectText(r io.Reader, name string, tooLarge bool, noObjects error) (*Snapshot, error) {
	data, err := io.ReadAll(io.LimitReader(r, MaxFileBytes+1))
	switch {
	case err != nil:
		return nil, err
	case tooLarge || len(data) > MaxFileBytes:
		return nil, fmt.Errorf("it has no Kubernetes objects, and as a log it is a %w", ErrFileTooLarge)
	}
	if log, err := readLog(data); log != nil || err != nil {
		return log, err
	}
	if len(data) <= objectstream.MaxItemBytes {
		if _, err := manifest.Parse(data, name); err != nil { // its errors name common copy-and-paste mistakes
			noObjects = fmt.Errorf("%w: %w", ErrNoObjects, harmless(err))
		}
	}
	return nil, &textError{noObjects.Error(), errors.Join(noObjects, ErrDamaged)}
}

// isArchive reports whether the input starts with the gzip magic number, 1f 8b. Empty input counts too.
func isArchive(r *bufio.Reader) bool {
	start, _ := r.Peek(2)
	return len(start) == 0 || strings.HasPrefix("\x1f\x8b", string(start))
}
