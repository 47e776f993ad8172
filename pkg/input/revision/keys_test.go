package revision_test

import (
	"math/rand/v2"
	"reflect"
	"strconv"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/input/mask"
	"github.com/noderes/kubectl-noderes/pkg/input/revision"
	"github.com/noderes/kubectl-noderes/pkg/input/safeyaml"
)

func fieldsOf(t *testing.T, text string) (fields map[string]any) {
	t.Helper()
	if err := safeyaml.Unmarshal([]byte(text), &fields); err != nil {
		t.Fatal(err)
	}
	return fields
}

func TestCompare(t *testing.T) {
	aliased := "{a: &a " + strings.Repeat("x", 2000) + ", b: [" + strings.Repeat("*a,", 100) + "]}"
	for name, test := range map[string]struct{ old, next, want string }{
		"another spelling of a quantity": {"limits: {memory: 1Gi}", "limits: {memory: 1024Mi}", ""},
		"another spelling of a duration": {"expireAfter: 1h", "expireAfter: 60m", ""},
		"named items in another order":   {"l: [{name: a, v: 1}, {name: b}]", "l: [{name: b}, {name: a, v: 2}]", "l[a].v"},
		"an added map":                   {"{}", "a: {b: 1, c: 2}", "a.b a.c"},
		"values as text":                 {"helm: {values: 'a: {b: 1}'}", "helm: {values: 'a: {b: 2} # new'}", "helm.values.a.b"},
		"a second document of values":    {"helm: {values: 'a: 1'}", `helm: {values: "a: 1\n---\nb: 2"}`, "helm.values"},
		"values that aliases inflate":    {"helm: {values: 'a: 1'}", "helm: {values: '" + aliased + "'}", "helm.values"},
		"other text":                     {"config: 'a: 1'", "config: 'a: 2'", "config"},
		"a credential in a key":          {"{}", "'amqp://app:plumtiger@mq': 1", mask.Text("amqp://app:plumtiger@mq")},
	} {
		var paths []string
		for _, key := range revision.Compare(fieldsOf(t, test.old), fieldsOf(t, test.next)) {
			paths = append(paths, key.Path.String())
		}
		if got := strings.Join(paths, " "); got != test.want || strings.Contains(got, "plumtiger") {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func TestADeepValueIsComparedWhole(t *testing.T) {
	nested := func(leaf string) map[string]any {
		return revision.Decode([]byte(strings.Repeat(`{"a":`, 9000) + leaf + strings.Repeat("}", 9000)))
	}
	if keys := revision.Compare(nested("1"), nested("2")); len(keys) != 1 || len(keys[0].Path) > 100 {
		t.Errorf("got %d keys, want one with a path of at most 100 steps", len(keys))
	}
}

func randomFields(random *rand.Rand, depth int) map[string]any {
	fields := map[string]any{}
	for _, name := range []string{"a", "b", "c"} {
		switch random.IntN(2 + depth) {
		case 1:
			fields[name] = float64(random.IntN(2))
		case 2:
			fields[name] = randomFields(random, depth-1)
		case 3:
			item := randomFields(random, depth-1)
			item["name"] = strconv.Itoa(random.IntN(2))
			fields[name] = []any{item}
		}
	}
	return fields
}

func TestMergeAppliesExactlyWhatCompareFinds(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for range 2000 {
		base := randomFields(random, 2)
		head := randomFields(random, 2)
		if keys := revision.Compare(base, head); (len(keys) == 0) != reflect.DeepEqual(base, head) {
			t.Fatalf("%v and %v differ in %v", base, head, keys)
		}
		if got := revision.Merge(base, head, base); !reflect.DeepEqual(got, head) {
			t.Fatalf("the change of %v gives %v, want %v", base, got, head)
		}
		if got := revision.Merge(base, base, head); !reflect.DeepEqual(got, head) {
			t.Fatalf("no change of %v gives %v, want the stored %v", base, got, head)
		}
	}
}
