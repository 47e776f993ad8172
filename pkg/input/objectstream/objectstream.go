// Package objectstream splits saved Kubernetes objects into items, in memory that is bounded by one item. It reads JSON and YAML,
// single objects and lists, one after the other, and skips the container logs of kubectl cluster-info dump.
// Whatever it cannot read is passed on as an item with an error.
package objectstream

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/input/unwrap"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

const (
	// MaxBytes bounds a stream. 150,000 pods as kubectl indents them are 1.4 GB.
	MaxBytes int64 = 4 << 30
	// MaxItemBytes bounds an object. The API server stores none above 1.5 MiB by default.
	MaxItemBytes = 4 << 20
	// MaxItems bounds the objects of a stream, of all kinds.
	MaxItems = 1_000_000

	// maxHeldBytes bounds items without a kind whose list names its kind after them.
	maxHeldBytes = 256 << 20
	// maxMisses is how many unreadable parts a stream may begin with before it is taken for other text.
	maxMisses = 100
)

// Errors that end a stream, or cost one item.
var (
	ErrTooLarge     = fmt.Errorf("more than %d GiB of objects", MaxBytes>>30)
	ErrTooManyItems = fmt.Errorf("more than %d objects", MaxItems)
	ErrItemTooLarge = fmt.Errorf("larger than %d MiB", MaxItemBytes>>20)

	errHeld      = fmt.Errorf("more than %d MiB of items without a kind", maxHeldBytes>>20)
	errCutOff    = errors.New("the text ends inside an object or a list; what followed is missing")
	errNotObject = errors.New("not an object")
	errNoKind    = errors.New("no kind")
	errOtherText = errors.New("not objects")
)

// Type is the apiVersion and kind of an object.
type Type struct{ APIVersion, Kind string }

// Item is an object, or with Err a part of the stream that could not be read.
type Item struct {
	// Type is the item's own, else that of its list, else the assumed one. Its Kind is empty only with Err.
	Type
	Namespace, Name string
	// JSON is valid until the next item. It is split by its brackets only, so it may not be valid JSON.
	JSON []byte
	// Line is where the item begins, or the YAML document that holds it.
	Line int
	Err  error
}

// Read calls yield for each item in r. An object gets the assumed type if neither it nor its list names a kind. Read returns the item type
// of each list, including empty ones; a plain List has the assumed type. It returns errors from r and yield, and for exceeded limits.
func Read(r io.Reader, assumed Type, yield func(Item) error) ([]Type, error) {
	in := bufio.NewReaderSize(&limited{r, MaxBytes}, 32<<10)
	s := &stream{assumed: assumed, yield: yield}
	t := &text{in: in, line: 1}
	s.readAll(t)
	if errors.Is(s.err, errOtherText) {
		s.err = nil
	}
	return s.lists, cmp.Or(t.err, s.err)
}

type stream struct {
	assumed     Type
	yield       func(Item) error
	lists       []Type
	items       int
	foundObject bool // an object or a list
	err         error
	item        []byte // reused
}

const (
	logsStart = "==== START logs for "
	dumpEnd   = "Cluster info dumped to "
)

// jsonStart distinguishes JSON from YAML's flow style and from a kernel log's time stamp.
var jsonStart = lazyregexp.New(`^(?:\{\s*["}]|\[\s*[{\]])`)

// readAll reads the top-level JSON values and YAML documents until the input ends or an error occurs. It skips separators, comments, and
// the logs of containers and of kubectl.
func (s *stream) readAll(t *text) {
	for s.err == nil {
		indent, more := t.skipSpace()
		start := t.peek(256)
		switch {
		case !more:
			return
		case bytes.HasPrefix(start, []byte("\ufeff")): // of a file that was appended to another
			t.discard(len("\ufeff"))
		case isSeparator(start):
			t.discard(len("---"))
		case !s.foundObject && bytes.IndexByte(start, 0) >= 0:
			s.emit(Item{Line: t.line, Err: errors.New("not text: it holds a zero byte")})
			return
		case start[0] == '#', bytes.HasPrefix(start, []byte(dumpEnd)), unwrap.IsClientLog(start):
			t.readLine()
		case bytes.HasPrefix(start, []byte(logsStart)):
			s.skipLogs(t)
		case jsonStart().Match(start):
			s.readJSON(t, false)
		default:
			s.readYAML(t, indent)
		}
	}
}

func isSeparator(line []byte) bool {
	marker := bytes.HasPrefix(line, []byte("---")) || bytes.HasPrefix(line, []byte("..."))
	return marker && (len(line) == 3 || isSpace(line[3]))
}

// skipLogs skips a container's log, which may hold anything and may lack its last line break.
func (s *stream) skipLogs(t *text) {
	at := t.line
	end := bytes.Replace(bytes.TrimSpace(t.readLine()), []byte("START"), []byte("END"), 1)
	for {
		line := t.readLine()
		if len(line) == 0 {
			s.emit(Item{Line: at, Err: errors.New("a container's log has no END line; what followed is missing")})
			return
		}
		if bytes.HasSuffix(bytes.TrimSpace(line), end) {
			return
		}
	}
}

// emit passes an item to yield, unless a limit is exceeded or the input does not seem to contain objects.
func (s *stream) emit(item Item) {
	s.items++
	s.foundObject = s.foundObject || item.Err == nil
	switch {
	case s.err != nil:
		return
	case s.items > MaxItems:
		s.err = ErrTooManyItems
	case s.items > maxMisses && !s.foundObject && item.Kind == "":
		s.err = errOtherText
	default:
		s.err = s.yield(item)
	}
}

// newItem returns an item with the apiVersion, kind, namespace and name that a JSON object has.
func newItem(object []byte, line int, err error) Item {
	item := Item{JSON: object, Line: line, Err: err}
	if len(object) == 0 || object[0] != '{' {
		item.Err = cmp.Or(err, errNotObject)
		return item
	}
	seen := 0
	for key, value := range fields(object) {
		switch string(key) {
		case "apiVersion":
			item.APIVersion = stringOf(value)
		case "kind":
			item.Kind = stringOf(value)
		case "metadata":
			item.Namespace = String(value, "namespace")
			item.Name = String(value, "name")
		default:
			continue
		}
		seen++
		if seen == 3 { // apiVersion, kind and metadata
			break
		}
	}
	return item
}

// withDefaultType fills in the kind and API version that an item lacks. It sets the item's error if the kind is still unknown.
func withDefaultType(item Item, defaults Type) Item {
	if item.Kind == "" || item.Kind == defaults.Kind {
		item.Type = Type{cmp.Or(item.APIVersion, defaults.APIVersion), defaults.Kind}
	}
	if item.Kind == "" {
		item.Err = cmp.Or(item.Err, errNoKind)
	}
	return item
}

// list passes on the items of one list.
type list struct {
	s        *stream
	itemType Type // of its items, as far as known
	untyped  []Item
	size     int
}

// itemType returns the type of a list's items, such as Pod for a PodList. For a plain List, it returns the assumed type.
func (s *stream) itemType(head Type) Type {
	if kind, ok := strings.CutSuffix(head.Kind, "List"); ok && kind != "" {
		return Type{head.APIVersion, kind}
	}
	return s.assumed
}

// add emits an item, or buffers it until the end of the list if its kind is not known yet.
func (l *list) add(item Item) {
	if l.itemType.Kind != "" || item.Kind != "" {
		l.s.emit(withDefaultType(item, l.itemType))
		return
	}
	item.JSON = bytes.Clone(item.JSON)
	l.untyped = append(l.untyped, item)
	l.size += len(item.JSON)
	switch {
	case l.size > maxHeldBytes:
		l.s.err = errHeld
	case len(l.untyped) > MaxItems:
		l.s.err = ErrTooManyItems
	}
}

// finish emits the items that were waiting for the list's kind. head is the list's own type. If err is set, the list was not read
// completely, and the error is emitted too.
func (l *list) finish(head Type, line int, err error) {
	itemType := l.s.itemType(head)
	if err == nil {
		l.s.foundObject = true
		if len(l.s.lists) < MaxItems {
			l.s.lists = append(l.s.lists, itemType)
		}
	}
	for _, item := range l.untyped {
		l.s.emit(withDefaultType(item, itemType))
	}
	if err != nil {
		l.s.emit(Item{Line: line, Err: err}) // without a kind: lists of any kind may have followed
	}
}

// limited fails where io.LimitReader would end silently.
type limited struct {
	r    io.Reader
	left int64
}

func (l *limited) Read(p []byte) (int, error) {
	n, err := l.r.Read(p)
	l.left -= int64(n)
	if l.left < 0 {
		return 0, ErrTooLarge
	}
	return n, err
}
