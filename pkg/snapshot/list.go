package snapshot

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"reflect"
	"runtime/debug"
	"slices"
	"strings"
	"sync"

	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/input/intake"
	"github.com/noderes/kubectl-noderes/pkg/input/objectstream"
	"github.com/noderes/kubectl-noderes/pkg/internal/apijson"
)

// object is a pointer to an API type.
type object[T any] interface {
	*T
	runtime.Object
	metav1.Object
}

// lazyList returns a function that decodes the list of a resource on its first call and caches the result. Unreadable items are skipped,
// and recorded in s as missing data.
func lazyList[T any, P object[T]](s *Snapshot, resource string, gv schema.GroupVersion, kind string) func() ([]T, error) {
	var lost skippedItems
	decode := func() ([]T, error) {
		switch decoded := s.decoded[resource].(type) { // a Builder may have decoded the list already
		case []T:
			return decoded, nil
		case error:
			return nil, decoded
		}
		r, name, err := s.openList(resource)
		if err != nil {
			return nil, err
		}
		defer r.Close()
		items, err := decodeList[T, P](r, gv.WithKind(kind), &lost, s.estimateItemCount(name))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		return items, nil
	}
	read := sync.OnceValues(func() ([]T, error) {
		items, err := decode()
		if gap, ok := lost.gapAfterRead(listPath(resource), err); ok {
			s.seenLosses.Store(gap.Path, gap)
		}
		return items, err
	})
	s.losses[listPath(resource)] = func() (*skippedItems, error) {
		_, err := read()
		return &lost, err
	}
	return read
}

// estimateItemCount estimates the number of items in a list file. It returns 0 unless a Builder made the snapshot, because other
// snapshots stream their files.
func (s *Snapshot) estimateItemCount(name string) int {
	if s.decoded == nil {
		return 0
	}
	data, _ := s.read(name)
	return min(bytes.Count(data, []byte(`"metadata":{"`)), maxListItems)
}

func listPath(resource string) string { return "cluster/" + resource + ".json" }

// openList opens the list of a resource from a .json, .yaml or .yml file, and also returns the file's path.
func (s *Snapshot) openList(resource string) (io.ReadCloser, string, error) {
	for _, name := range []string{listPath(resource), "cluster/" + resource + ".yaml", "cluster/" + resource + ".yml"} {
		r, err := s.openStream(name, objectstream.MaxBytes, objectstream.ErrTooLarge)
		switch {
		case err == nil:
			return r, name, nil
		case !errors.Is(err, fs.ErrNotExist):
			return nil, name, pathError("open", name, err)
		}
	}
	return nil, "", pathError("open", listPath(resource), s.absence(listPath(resource)))
}

// decodeList decodes the items of kind want, and records unreadable ones in lost. expected is a capacity hint. Input with nothing readable
// or with only other kinds, such as an API error, is an error: neither proves that there are no such objects.
func decodeList[T any, P object[T]](r io.Reader, want schema.GroupVersionKind, lost *skippedItems, expected int) ([]T, error) {
	d := &decoder[T, P]{want: want, chunks: [][]T{make([]T, 0, expected)}}
	assumed := objectstream.Type{APIVersion: want.GroupVersion().String(), Kind: want.Kind}
	otherKind := ""
	lists, err := objectstream.Read(r, assumed, func(item objectstream.Item) error {
		if isOtherType(item.APIVersion, item.Kind, want) {
			otherKind = item.Kind
			return nil
		}
		err := item.Err
		if err == nil {
			_, err = d.add(item.JSON)
		}
		if errors.Is(err, ErrTooManyEntries) {
			return err
		}
		return lost.add("", item, err)
	})
	switch {
	case err != nil:
		return nil, err
	case d.count > 0:
		return d.takeItems(), nil
	case lost.count > 0:
		return nil, errors.New(lost.String())
	case slices.ContainsFunc(lists, func(t objectstream.Type) bool { return !isOtherType(t.APIVersion, t.Kind, want) }):
		return d.takeItems(), nil // an empty list of the wanted kind
	case otherKind != "":
		return nil, fmt.Errorf("a %s, not a List of %ss", quote(otherKind), want.Kind)
	default:
		return nil, fmt.Errorf("no List of %ss", want.Kind)
	}
}

// listDecoder is implemented by every [decoder], whatever the type of its items.
type listDecoder interface {
	add(item []byte) ([]byte, error)
	drop(indexes map[int]bool)
	result(without map[int]bool) any
}

// decoder collects the items of one list.
type decoder[T any, P object[T]] struct {
	want   schema.GroupVersionKind
	chunks [][]T // a single slice would be copied each time it grows
	count  int
	memory int64
	last   *T
	byUID  map[types.UID]*T // the last item of each controller
}

const (
	chunkItems = 256
	// freeEvery is the number of copied items after which their chunks are released to the OS, so that a huge list is not in memory
	// twice.
	freeEvery = 40_000
	// shareFrom is the list length above which items share the memory of equal fields.
	shareFrom = 1000
)

var errListMemory = &textError{fmt.Sprintf("a list that needs more than %d MiB of memory", maxListMemory>>20), ErrTooManyEntries}

// add decodes an item and returns its JSON, repaired if necessary. ErrTooManyEntries fails the whole list; other errors only this
// item.
func (d *decoder[T, P]) add(raw []byte) ([]byte, error) {
	if d.count == maxListItems {
		return nil, ErrTooManyEntries
	}
	var decoded T
	raw, err := decodeItem[T, P](raw, &decoded, d.want)
	if err != nil {
		return nil, err
	}
	item := d.store(&decoded)
	var similar reflect.Value // items of a long list share their equal parts, to save memory
	d.count++
	if d.count > shareFrom {
		similar = reflect.ValueOf(d.similarItem(item)).Elem()
	}
	size, _ := shareMemory(reflect.ValueOf(item).Elem(), similar)
	d.memory += size + int64(reflect.TypeFor[T]().Size())
	if d.memory > maxListMemory {
		return nil, errListMemory
	}
	d.last = item
	return raw, nil
}

// store copies an item into the last chunk, or into a new one if that is full, and returns a pointer to the copy.
func (d *decoder[T, P]) store(item *T) *T {
	if n := len(d.chunks); n == 0 || len(d.chunks[n-1]) == cap(d.chunks[n-1]) {
		d.chunks = append(d.chunks, make([]T, 0, min(max(d.count, 1), chunkItems)))
	}
	chunk := &d.chunks[len(d.chunks)-1]
	*chunk = append(*chunk, *item)
	return &(*chunk)[len(*chunk)-1]
}

// similarItem returns the earlier item that most likely has fields in common with this one: the last of the same controller, or else the
// previous one. It remembers item for the next call.
func (d *decoder[T, P]) similarItem(item *T) *T {
	owner := metav1.GetControllerOfNoCopy(P(item))
	if owner == nil {
		return d.last
	}
	if d.byUID == nil {
		d.byUID = map[types.UID]*T{}
	}
	sibling := cmp.Or(d.byUID[owner.UID], d.last)
	d.byUID[owner.UID] = item
	return sibling
}

// takeItems returns the decoded items as one slice, and resets the decoder. It releases copied chunks to the OS as it goes, so that a huge
// list is not in memory twice.
func (d *decoder[T, P]) takeItems() []T {
	chunks := d.chunks
	count := d.count
	*d = decoder[T, P]{}
	if len(chunks) == 1 {
		return slices.Clip(chunks[0])
	}
	items := make([]T, 0, count)
	freed := 0 // the number of items whose chunks were released
	for i := range chunks {
		if len(items)-freed >= freeEvery {
			debug.FreeOSMemory()
			freed = len(items)
		}
		items = append(items, chunks[i]...)
		chunks[i] = nil
	}
	return items
}

// drop removes some items, and takes the rest to need as much memory as the average one.
func (d *decoder[T, P]) drop(indexes map[int]bool) {
	want := d.want
	perItem := d.memory / int64(d.count)
	kept := withoutIndexes(d.takeItems(), indexes)
	*d = decoder[T, P]{want: want, chunks: [][]T{kept}, count: len(kept), memory: perItem * int64(len(kept)), last: new(T)}
}

func (d *decoder[T, P]) result(without map[int]bool) any {
	return withoutIndexes(d.takeItems(), without)
}

// decodeItem sanitizes and decodes one object, converts an old API version, and sets defaults. It returns the JSON, with missing quotes
// repaired.
func decodeItem[T any, P object[T]](raw []byte, item *T, want schema.GroupVersionKind) ([]byte, error) {
	const maxRepairs = 20
	for repairs := 0; ; repairs++ {
		if err := checkDecodeLimits(raw); err != nil {
			return nil, err
		}
		var err error
		raw, err = intake.JSON(raw)
		if err != nil {
			return nil, err
		}
		if err = apijson.Decode(raw, item); err == nil {
			break
		}
		raw = repairQuotes(raw, err)
		if raw == nil || repairs == maxRepairs {
			return nil, err
		}
		*item = *new(T)
	}
	convertOldAPIVersion(P(item), want)
	setDefaults(item)
	return raw, nil
}

// convertOldAPIVersion converts an object of an old API version to want, which has the same fields.
func convertOldAPIVersion(item runtime.Object, want schema.GroupVersionKind) {
	apiVersion, _ := item.GetObjectKind().GroupVersionKind().ToAPIVersionAndKind()
	if apiVersion == "" || apiVersion == want.GroupVersion().String() {
		return
	}
	item.GetObjectKind().SetGroupVersionKind(want)
	pdb, ok := item.(*policyv1.PodDisruptionBudget)
	if ok && pdb.Spec.Selector != nil && len(pdb.Spec.Selector.MatchLabels)+len(pdb.Spec.Selector.MatchExpressions) == 0 {
		pdb.Spec.Selector = nil // an empty one selected no pods in v1beta1, and selects all in v1
	}
}

// checkDecodeLimits returns an error if an object's JSON would take too much memory or time to decode.
func checkDecodeLimits(raw []byte) error {
	if len(raw) > maxItemValues && bytes.Count(raw, []byte(",")) > maxItemValues {
		return fmt.Errorf("more than %d values", maxItemValues)
	}
	return CheckQuantities(raw)
}

// repairQuotes quotes the number or boolean that err reports in a string field, because editing or redacting YAML by hand loses
// quotes. It returns nil for any other error.
func repairQuotes(raw []byte, err error) []byte {
	var typeErr *json.UnmarshalTypeError
	if !errors.As(err, &typeErr) || typeErr.Offset > int64(len(raw)) {
		return nil
	}
	if scalar := typeErr.Value == "number" || typeErr.Value == "bool"; !scalar || typeErr.Type.Kind() != reflect.String {
		return nil
	}
	end := int(typeErr.Offset)
	start := end
	for start > 0 && isWord(raw[start-1]) {
		start--
	}
	// The offset is of no use if the error comes from a type that decodes itself.
	beginsValue := start > 0 && strings.ContainsRune(":,[", rune(raw[start-1]))
	endsValue := end < len(raw) && strings.ContainsRune(",]} ", rune(raw[end]))
	if !beginsValue || !endsValue || !json.Valid(raw[start:end]) {
		return nil
	}
	return slices.Concat(raw[:start], []byte(`"`), raw[start:end], []byte(`"`), raw[end:])
}

// sameFields maps old API versions to the current version with the same fields.
var sameFields = map[string]string{
	"policy/v1beta1": "policy/v1", "extensions/v1beta1": "apps/v1", "apps/v1beta1": "apps/v1", "apps/v1beta2": "apps/v1",
}

// isOtherType reports whether an item's kind or version differs from want. An empty kind or version counts as a match.
func isOtherType(apiVersion, kind string, want schema.GroupVersionKind) bool {
	otherKind := kind != "" && kind != want.Kind
	otherVersion := apiVersion != "" && cmp.Or(sameFields[apiVersion], apiVersion) != want.GroupVersion().String()
	return otherKind || otherVersion
}
