package top

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

func TestReorder(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for length := range 40 {
		want := random.Perm(length)
		rows := slices.Sorted(slices.Values(want))
		reorder(rows, slices.Clone(want))
		if !slices.Equal(rows, want) {
			t.Errorf("got %v, want %v", rows, want)
		}
	}
}

// A live snapshot of a large cluster is read in parts, and its bundle as a whole.
func TestTableOfPartsEqualsThatOfTheWhole(t *testing.T) {
	items := make([]string, 2500)
	for i := range items {
		items[i] = fmt.Sprintf(`{"metadata":{"namespace":"team-%d","name":"pod-%d"},"spec":{"nodeName":"node-%d"},"status":{"phase":"Running"}}`, i%7, i, i%90)
	}
	builder := snapshot.NewBuilder()
	if err := builder.Add("cluster/pods.json", []byte(`{"kind":"List","items":[`+strings.Join(items, ",")+`]}`)); err != nil {
		t.Fatal(err)
	}
	live, err := builder.Build(snapshot.Manifest{CapturedAt: time.Date(2026, 7, 14, 12, 0, 0, 0, time.UTC)})
	if err != nil {
		t.Fatal(err)
	}
	if parts := slices.Collect(live.SplitByNode()); len(parts) < 2 {
		t.Fatalf("got %d parts, want several", len(parts))
	}
	var packed strings.Builder
	if err := live.WritePacked(&packed); err != nil {
		t.Fatal(err)
	}
	whole, err := snapshot.ReadPacked([]byte(packed.String()))
	if err != nil {
		t.Fatal(err)
	}
	for _, options := range []Options{{}, {Namespace: "team-3", SortBy: "name"}, {Names: []string{"pod-2499", "pod-3"}}} {
		got, gotErr := Pods(live, options)
		want, wantErr := Pods(whole, options)
		if gotErr != nil || wantErr != nil || len(want.Pods) == 0 || !reflect.DeepEqual(got, want) {
			t.Errorf("%+v: got %d rows, the gaps %v and the error %v; want %d rows, %v and %v", options, len(got.Pods), got.Gaps, gotErr, len(want.Pods), want.Gaps, wantErr)
		}
	}
}
