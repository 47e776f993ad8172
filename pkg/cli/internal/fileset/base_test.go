package fileset

import (
	"slices"
	"strings"
	"testing"
)

func TestAMissingBaseIsNoNewDirectory(t *testing.T) {
	inTree(t, tree{
		"head/.git": "", "head/clusters/new/web.yaml": deployment, "plain/new/web.yaml": deployment,
		"base/.git": "", "base/clusters/old/web.yaml": deployment, "archive/clusters/old/web.yaml": deployment,
		"kept/.git": "", "kept/clusters/new/README.md": "", "rendered/clusters/new/web.yaml": "# nothing",
		"failed/web.yaml": "Error: failed", "braces.yaml": "{}", "cut/web.yaml": "kind: Deployment\nspec: [",
		"buckets/main.tf": `resource "aws_s3_bucket" "logs" {}`,
	})
	for _, test := range []struct {
		head, base string
		missing    bool
	}{
		{"head/clusters/new", "base/clusters/new", false},
		{"head/clusters/new", "archive/clusters/new", false},
		{"head/clusters/new", "kept/clusters/new", false},
		{"head/clusters/new", "buckets", false},
		{"head/clusters/new/web.yaml", "base/clusters/new/web.yaml", false},
		{"head/clusters/new/*.yaml", "base/clusters/new/*.yaml", false},
		{"plain/new", "archive/new", false},
		{"plain/new", "new", true},
		{"head/clusters/new", "gone/clusters/new", true},
		{"head/clusters/new", "base/clusters/mistyped", true},
		{"head/clusters/new", "base/new", true},
		{"head/clusters/new", "clusters/new", true},
		{"head/clusters/new", "rendered/clusters/new", true},
		{"head/clusters/new/web.yaml", "rendered/clusters/new/web.yaml", true},
		{"head/clusters/new", "-", true},
		{"head/clusters/new", "failed", true},
		{"head/clusters/new", "cut", true},
		{"head/clusters/new/web.yaml", "failed/web.yaml", true},
		{"head/clusters/new/web.yaml", "braces.yaml", true},
	} {
		head, err := readAll(test.head)
		if err != nil {
			t.Fatal(err)
		}
		base, err := Read(Options{Names: []string{"base/clusters/old", test.base}, In: strings.NewReader(""), Recursive: true, Head: head})
		if err != nil {
			t.Fatal(err)
		}
		if slices.Contains(base.Missing, test.base) != test.missing {
			t.Errorf("%s for %s: got the missing bases %q, want %v", test.base, test.head, base.Missing, test.missing)
		}
	}
}
