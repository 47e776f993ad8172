package report_test

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/format"
	"go/parser"
	"go/token"
	"os"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// spellings are the words of codes that Go names do not simply capitalize.
var spellings = strings.Fields("BackOff CA CPU CPUSet CPUs HPA NodeClaim NodePool NUMA OOM OOMD PDB PDBs PIDs SIGKILL SMT")

// releasedNames are constants that were released under a name that does not follow from their code.
var releasedNames = map[report.Code]string{
	"node-reservation-weight-only":  "NodeReservationByWeight",
	"shared-pool-not-guaranteed":    "SharedNotGuaranteed",
	"shared-pool-fractional-cpu":    "SharedFractionalCPU",
	"shared-pool-no-limit":          "SharedNoLimit",
	"shared-pool-pod-level":         "SharedPodLevel",
	"shared-pool-policy-none":       "SharedPolicyNone",
	"placement-differs-from-replay": "PlacementDiffers",
	"reserved-cpus-in-shared-pool":  "ReservedInSharedPool",
}

func constantName(code report.Code) string {
	var name string
	for word := range strings.SplitSeq(string(code), "-") {
		spelled := strings.ToUpper(word[:1]) + word[1:]
		for _, s := range spellings {
			if strings.EqualFold(s, word) {
				spelled = s
			}
		}
		name += spelled
	}
	return cmp.Or(releasedNames[code], name)
}

// codes.go has a constant for each row of the catalogue.
func TestCodeConstants(t *testing.T) {
	var source strings.Builder
	source.WriteString("// Code generated from the catalogue by `make update-golden`. DO NOT EDIT.\n\npackage report\n")
	for _, group := range groupConstants(t) {
		fmt.Fprintf(&source, "\n// Codes of the group %q.\nconst (\n", group)
		for _, e := range report.Catalogue() {
			if e.Group == group {
				fmt.Fprintf(&source, "%s Code = %q\n", constantName(e.Code), e.Code)
			}
		}
		source.WriteString(")\n")
	}
	want, err := format.Source([]byte(source.String()))
	if err != nil {
		t.Fatal(err)
	}
	if *update {
		if err := os.WriteFile("codes.go", want, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile("codes.go"); err != nil || string(got) != string(want) {
		t.Errorf("codes.go does not match the catalogue; run make update-golden (%v)", err)
	}
}

// A trait of one code would only be another name for that code.
func TestTraitsAreShared(t *testing.T) {
	// Released traits that have a single code. They are exported, so they cannot be removed.
	single := map[report.Traits]bool{report.Churn: true}
	for bit, name := range traitNames(t) {
		trait := report.Traits(1) << bit
		var codes []report.Code
		for _, e := range report.Catalogue() {
			if e.Code.Has(trait) {
				codes = append(codes, e.Code)
			}
		}
		switch {
		case single[trait] && len(codes) != 1:
			t.Errorf("trait %s is listed as having a single code, but has %v", name, codes)
		case !single[trait] && len(codes) < 2:
			t.Errorf("trait %s belongs to %v only", name, codes)
		}
	}
}

// traitNames reads the constants of traits.go in the order of their bits, so that no new trait is missed.
func traitNames(t *testing.T) (names []string) {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), "traits.go", nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	for _, decl := range file.Decls {
		if block, ok := decl.(*ast.GenDecl); ok && block.Tok == token.CONST {
			for _, spec := range block.Specs {
				names = append(names, spec.(*ast.ValueSpec).Names[0].Name)
			}
			break
		}
	}
	for _, e := range report.Catalogue() {
		if e.Traits>>len(names) != 0 {
			t.Fatalf("%s has a trait beyond the %d in traits.go", e.Code, len(names))
		}
	}
	return names
}

func TestTraitsThatImplyOthers(t *testing.T) {
	for _, e := range report.Catalogue() {
		if e.Code.Has(report.Need|report.Liftable|report.PoolWide|report.BlocksEviction|report.ConsolidationOnly) && !e.Code.Has(report.Blocker) {
			t.Errorf("%s is a kind of blocker, but no Blocker", e.Code)
		}
		if e.Code.Has(report.Blocker) && (e.Group != report.GroupShrinking || e.Role != report.RoleCause) {
			t.Errorf("%s is a Blocker, but no cause of scale-down", e.Code)
		}
	}
}
