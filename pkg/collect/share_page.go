package collect

import (
	"bytes"
	"encoding/json"
	"io"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// Excerpts reduces the messages that may hold a program's own text.
type Excerpts interface {
	// Termination reduces the message of a container that terminated with this reason.
	Termination(reason, message string) string
	// Message reduces any other message.
	Message(message string) string
}

// WriteForPage is like [WriteRedacted], for a report on the namespaces that inScope selects. Pods in other namespaces keep only a reduced
// set of fields, and messages keep only their excerpts.
func WriteForPage(w io.Writer, s *snapshot.Snapshot, inScope func(namespace string) bool, excerpts Excerpts) error {
	redact := redactorOf(s, inScope)
	return s.WriteArchiveOf(w, func(name string, data []byte) []byte {
		if !isRedactedFor(s, name, inScope) {
			data = redact(name, data)
		}
		hasMessages := bytes.HasPrefix(data, []byte(listStart)) && bytes.Contains(data, []byte(`"message"`))
		if !hasMessages || !strings.Contains(name, "cluster/") {
			return data
		}
		return mapListItems(data, func(item json.RawMessage) json.RawMessage { return withExcerpts(item, excerpts) })
	})
}

// redactedKey marks a snapshot that [Redacted] returned.
type redactedKey struct{}

// Redacted returns a copy of the snapshot with what [WriteRedacted] keeps.
func Redacted(s *snapshot.Snapshot) (*snapshot.Snapshot, error) {
	var archive bytes.Buffer
	if err := WriteRedacted(&archive, s); err != nil {
		return nil, err
	}
	redacted, err := snapshot.ReadArchive(&archive)
	if err != nil {
		return nil, err
	}
	redacted.Derived(redactedKey{}, func() bool { return true })
	return redacted, nil
}

// isRedactedFor reports whether a file is one of the two largest lists, and another redaction would not change it.
func isRedactedFor(s *snapshot.Snapshot, name string, inScope func(namespace string) bool) bool {
	if isRedacted := s.Derived(redactedKey{}, func() bool { return false }); !isRedacted {
		return false
	}
	if len(s.Unreadable()) > 0 { // the typed lists lack those objects
		return false
	}
	switch name {
	case "cluster/pods.json":
		pods, err := s.Pods()
		return err == nil && !slices.ContainsFunc(pods, func(pod corev1.Pod) bool { return !inScope(pod.Namespace) })
	case "cluster/events.json":
		events, err := s.Events()
		return err == nil && !slices.ContainsFunc(events, func(event corev1.Event) bool { return !inScope(event.InvolvedObject.Namespace) })
	}
	return false
}

// withExcerpts returns an object with its messages reduced, or nil if it is invalid.
func withExcerpts(item json.RawMessage, excerpts Excerpts) json.RawMessage {
	if !bytes.Contains(item, []byte(`"message"`)) {
		return item
	}
	object, err := decodeObject(item)
	if err != nil {
		return nil
	}
	reduceMessages("", object, excerpts)
	item, _ = json.Marshal(object) // it was decoded from JSON
	return item
}

// reduceMessages replaces each message below the value of a key with its excerpt.
func reduceMessages(key string, value any, excerpts Excerpts) {
	switch value := value.(type) {
	case []any:
		for _, item := range value {
			reduceMessages(key, item, excerpts)
		}
	case map[string]any:
		message, hasMessage := value["message"].(string)
		if hasMessage && key == "terminated" {
			reason, _ := value["reason"].(string)
			value["message"] = excerpts.Termination(reason, message)
		} else if hasMessage {
			value["message"] = excerpts.Message(message)
		}
		for key, field := range value {
			reduceMessages(key, field, excerpts)
		}
	}
}
