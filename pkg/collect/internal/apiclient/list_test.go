package apiclient

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// A page in protobuf has the objects of one in JSON; what is cut off is no list.
func TestEachItem(t *testing.T) {
	list := corev1.PodList{ListMeta: metav1.ListMeta{Continue: "more"}, Items: []corev1.Pod{{ObjectMeta: metav1.ObjectMeta{Name: "a"}}, {ObjectMeta: metav1.ObjectMeta{Name: "b"}}}}
	inJSON := `{"kind":"PodList","metadata":{"continue":"more"},"items":[{"metadata":{"name":"a"}},{"metadata":{"name":"b"}}]}`
	for _, page := range [][]byte{enveloped(t, &list), []byte(inJSON)} {
		read := func(page []byte) (names []string, next string, err error) {
			next, err = EachItem(page, func(l ListItem) error {
				var pod corev1.Pod
				err := l.Decode(&pod)
				names = append(names, pod.Name)
				return err
			})
			return names, next, err
		}
		if names, next, err := read(page); err != nil || next != "more" || !slices.Equal(names, []string{"a", "b"}) {
			t.Errorf("%v, %q, %v", names, next, err)
		}
		if _, _, err := read(page[:len(page)-1]); err == nil {
			t.Error("a page that was cut off is taken for whole")
		}
	}
	for _, page := range []string{"", "null", "[]", `{"items":{}}`, `{"items":5}`, `{"metadata":[]}`, "k8s\x00\xff", "k8s\x00\x12\x03\x12\xff\x01", "k8s\x00\x12\x01\x12"} {
		if next, err := EachItem([]byte(page), func(ListItem) error { return nil }); err == nil {
			t.Errorf("%q is a list, and %q the next page", page, next)
		}
	}
	for _, empty := range []string{"{}", `{"items":null}`, "k8s\x00"} {
		if _, err := EachItem([]byte(empty), func(ListItem) error { return errors.New("an item") }); err != nil {
			t.Errorf("%q: %v", empty, err)
		}
	}
}

// Of a few bytes decoding may make a thousand times as many: an answer that holds
// more than any cluster has is refused before.
func TestSparseAnswers(t *testing.T) {
	for name, c := range map[string]struct {
		answer string
		want   error
	}{
		"objects":             {`{"items":[` + strings.Repeat("{},", maxListed) + "{}]}", errEndless},
		"objects in protobuf": {"k8s\x00\x12" + string(binary.AppendUvarint(nil, 2*(maxListed+1))) + strings.Repeat("\x12\x00", maxListed+1), errEndless},
		"values":              {`{"items":[{"spec":{"containers":[` + strings.Repeat("{},", maxValues/2) + "{}]}}]}", errTooDense},
		"bytes":               {`{"items":[{"a":"` + strings.Repeat("a", MaxObject) + `"}]}`, errTooLarge},
	} {
		t.Run(name, func(t *testing.T) {
			client := answering(t, c.answer)
			if err := client.Each(t.Context(), "/api/v1/pods", nil, Protobuf, func(ListItem) error { return nil }); !errors.Is(err, c.want) {
				t.Errorf("%v, want %v", err, c.want)
			}
			if _, err := client.Get(t.Context(), "/api/v1/nodes/n1/proxy/configz", nil); strings.HasPrefix(c.answer, "{") && name != "bytes" && !errors.Is(err, errTooDense) {
				t.Errorf("as one object: %v", err)
			}
		})
	}
}

// Time that is over ends the decoding of what has arrived.
func TestListEndsInTime(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	n := 0
	err := answering(t, `{"items":[{},{}]}`).Each(ctx, "/api/v1/pods", nil, WholeObjects, func(ListItem) error {
		n++
		cancel()
		return nil
	})
	if n != 1 || !errors.Is(err, context.Canceled) {
		t.Errorf("%d objects, %v", n, err)
	}
}
