package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/test/cases"
)

const (
	noHeaders = "-no-headers"
	failOn    = "fail-on-"
)

var (
	scanFormats = []string{"csv", "jsonl", "prometheus"}
	// rowFormats are the tables of scan and top without their headers.
	rowFormats = []string{"text" + noHeaders, "wide" + noHeaders}
	// gates are the command as it is, with each level of --fail-on.
	gates      = []string{failOn + "critical", failOn + "warning", failOn + "info"}
	allFormats = slices.Concat([]string{"json", "text", "wide", "markdown", "html", "name", "patch", "diff", "kustomize", "values", "junit", "yaml"}, scanFormats, rowFormats, gates)
)

// run is one command line, without its output format. Paths in args are relative to dir.
type run struct {
	name, dir string
	args      []string
}

func (r run) supports(format string) bool {
	if slices.Contains(rowFormats, format) {
		return r.args[0] == "top" || (r.args[0] == "scan" && format == rowFormats[0]) // scan's -o wide is no table
	}
	if format == "diff" {
		return slices.Contains(r.args, "--repo")
	}
	return r.args[0] == "scan" || !slices.Contains(scanFormats, format)
}

func (r run) argsFor(format string) []string {
	if level, isGate := strings.CutPrefix(format, failOn); isGate {
		return append(slices.Clone(r.args), "--fail-on", level)
	}
	output, onlyRows := strings.CutSuffix(format, noHeaders)
	args := append(slices.Clone(r.args), "-o", output)
	if onlyRows {
		return append(args, "--no-headers")
	}
	if format == "html" {
		return append(args, "--no-bundle")
	}
	return args
}

// inputHash covers the files that the command reads.
func (r run) inputHash() (string, error) {
	var parts []string
	for i, arg := range r.args[:len(r.args)-1] {
		path := r.args[i+1]
		namesInput := slices.Contains([]string{"--from", "-f", "-k", "--base", "--prices", "--values", "--repo"}, arg)
		if _, err := os.Stat(filepath.Join(r.dir, path)); !namesInput || err != nil { // a built-in recording is no file
			continue
		}
		err := filepath.WalkDir(filepath.Join(r.dir, path), func(file string, entry fs.DirEntry, err error) error {
			if err != nil || !entry.Type().IsRegular() {
				return err
			}
			data, err := os.ReadFile(file)
			parts = append(parts, strings.TrimPrefix(file, r.dir), string(data))
			return err
		})
		if err != nil {
			return "", err
		}
	}
	return hash(parts...), nil
}

// runs lists the selected runs.
func (o options) runs(work string) ([]run, error) {
	var all []run
	var errs []error
	add := func(runs []run, err error) {
		all = append(all, runs...)
		errs = append(errs, err)
	}
	testdata := filepath.Join(o.root, "pkg", "diagnose", "testdata")
	for _, set := range o.sets {
		switch set {
		case "cases":
			add(caseRuns("", cases.DirOf(o.root), work))
		case "programs":
			add(programRuns(filepath.Join(testdata, "programs")))
		case "inputs":
			add(inputRuns(filepath.Join(work, "inputs")))
		case "demo":
			add(demoRuns(work), nil)
		case "rules":
			add(o.ruleRuns(work))
		}
	}
	for _, dir := range o.caseDirs {
		add(caseRuns("extra/", dir, work))
	}
	all = slices.DeleteFunc(all, func(r run) bool { return o.only != nil && !o.only.MatchString(r.name) })
	if len(all) == 0 {
		errs = append(errs, errors.New("no run is selected"))
	}
	return all, errors.Join(errs...)
}

// caseRuns extracts the cases of a directory below work, and returns their runs.
func caseRuns(prefix, dir, work string) (runs []run, err error) {
	all, err := cases.Load(dir)
	if err != nil {
		return nil, err
	}
	for _, c := range all {
		input, err := os.MkdirTemp(work, "case")
		if err != nil {
			return nil, err
		}
		if err := c.Extract(input); err != nil {
			return nil, err
		}
		for _, r := range c.Runs {
			runs = append(runs, run{prefix + r.Name(), input, r.Args})
		}
	}
	return runs, nil
}

func programRuns(dir string) (runs []run, err error) {
	files, err := filepath.Glob(filepath.Join(dir, "*.tar.gz"))
	for _, file := range files {
		bundle := filepath.Base(file)
		name := "programs/" + strings.TrimSuffix(bundle, ".tar.gz")
		runs = append(runs,
			run{name + "#explain", dir, []string{"explain", "pods", "-A", "--max-pods", "50", "--from", bundle}},
			run{name + "#scan", dir, []string{"scan", "-A", "--from", bundle}})
	}
	return runs, err
}

// demoRuns cover the commands that the cases have few runs of, or none.
func demoRuns(dir string) (runs []run) {
	for _, demo := range []string{"smt2", "numa4", "karpenter", "fleet"} {
		for _, question := range []string{"scan -A", "top pods -A", "top pods --containers", "top nodes", "top nodepools", "top workloads -A", "plan"} {
			name := "demo/" + demo + "#" + strings.ReplaceAll(strings.TrimSuffix(question, " -A"), " ", "-")
			runs = append(runs, run{name, dir, append(strings.Fields(question), "--from", "demo/"+demo)})
		}
	}
	return runs
}

// ruleRuns exports the RuleCase bundles of the working tree. A package is exported again only when its tests or bundletest change.
func (o options) ruleRuns(work string) (runs []run, err error) {
	found, err := exec.Command("git", "-C", o.root, "grep", "--untracked", "-lF", "bundletest.Run(", "--", "pkg/*_test.go").Output()
	if err != nil {
		return nil, fmt.Errorf("finding the tests of rules: %w", err)
	}
	helpers, _ := filepath.Glob(filepath.Join(o.root, "pkg", "diagnose", "internal", "test", "bundletest", "*.go"))
	for test := range strings.FieldsSeq(string(found)) {
		pkg := filepath.Dir(test)
		tests, _ := filepath.Glob(filepath.Join(o.root, pkg, "*_test.go"))
		var sources []string
		for _, file := range slices.Concat(tests, helpers) {
			data, err := os.ReadFile(file)
			if err != nil {
				return nil, err
			}
			sources = append(sources, string(data))
		}
		dir := filepath.Join(o.cache, "compare-rules-"+hash(sources...))
		if _, err := os.Stat(dir); err != nil {
			fresh := filepath.Join(work, filepath.Base(dir))
			if err := command(o.root, "go", "test", "-vet=off", "-count=1", "-run=^TestRules$", "./"+pkg, "-export-cases="+fresh); err != nil {
				return nil, err
			}
			_ = os.Rename(fresh, dir) // fails if a concurrent comparison was faster; caseRuns reports any other failure
		}
		more, err := caseRuns("rules/"+filepath.Base(pkg)+"/", dir, work)
		if err != nil {
			return nil, err
		}
		runs = append(runs, more...)
	}
	return runs, nil
}
