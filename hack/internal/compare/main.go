// Command compare runs two builds of the plugin on the same inputs and lists how their output differs.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
)

const usage = `Usage: hack/compare [flags] OLD [NEW]

OLD and NEW are git revisions or binaries. NEW defaults to the working tree. Output is cached by the
hash of the binary and of the input. The exit status is 1 for a changed exit status, state, key, code,
patch or diff, a lost field or a changed shape that -corrections does not list,
and 2 for an error.

`

type options struct {
	root, cache   string
	corrections   string
	sets, formats []string
	caseDirs      []string
	only          *regexp.Regexp
	diff, all     bool
	jobs          int
}

func main() {
	userCache, _ := os.UserCacheDir()
	o := options{sets: []string{"cases", "programs", "inputs", "demo", "rules"}, formats: allFormats}
	list := func(to *[]string) func(string) error {
		allowed := *to
		return func(value string) error {
			*to = strings.FieldsFunc(value, func(r rune) bool { return r == ',' })
			if slices.ContainsFunc(*to, func(item string) bool { return !slices.Contains(allowed, item) }) {
				return fmt.Errorf("must be among %s", strings.Join(allowed, ","))
			}
			return nil
		}
	}
	flag.StringVar(&o.root, "root", ".", "the repository")
	flag.StringVar(&o.cache, "cache", filepath.Join(userCache, "kubectl-noderes-compare"), "directory for builds, RuleCase bundles and output")
	flag.StringVar(&o.corrections, "corrections", "", "a `file` that lists the intended changes")
	flag.Func("sets", "`list` of inputs (default cases,programs,inputs,demo,rules); rules compiles the tests of the rule packages", list(&o.sets))
	flag.Func("o", "`list` of output formats, such as json,text,fail-on-warning (default all)", list(&o.formats))
	flag.Func("cases", "a further `directory` of cases; can be repeated", func(dir string) error {
		o.caseDirs = append(o.caseDirs, dir)
		return nil
	})
	flag.Func("run", "only the runs whose name matches this `regexp`", func(value string) (err error) {
		o.only, err = regexp.Compile(value)
		return err
	})
	flag.BoolVar(&o.diff, "diff", false, "print the full diff of each output; use it with -run and -o")
	flag.BoolVar(&o.all, "v", false, "name every run of a difference, not only the first")
	flag.IntVar(&o.jobs, "j", runtime.NumCPU(), "commands to run at a time")
	flag.Usage = func() {
		fmt.Fprint(os.Stderr, usage)
		flag.PrintDefaults()
	}
	flag.Parse()
	if flag.NArg() < 1 || flag.NArg() > 2 || strings.HasPrefix(flag.Arg(1), "-") || o.jobs < 1 {
		flag.Usage()
		os.Exit(2)
	}
	compatible, err := o.compare(flag.Arg(0), flag.Arg(1))
	if err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(2)
	}
	if !compatible {
		os.Exit(1)
	}
}

func (o options) compare(oldName, newName string) (compatible bool, err error) {
	accepted, err := readCorrections(o.corrections)
	if err != nil {
		return false, err
	}
	o.cache, err = filepath.Abs(o.cache)
	if err != nil {
		return false, err
	}
	work, err := o.prepareCache()
	if err != nil {
		return false, err
	}
	defer os.RemoveAll(work)
	before, err := o.build(oldName, filepath.Join(work, "old"))
	if err != nil {
		return false, err
	}
	after, err := o.build(newName, filepath.Join(work, "new"))
	if err != nil {
		return false, err
	}
	runs, err := o.runs(work)
	if err != nil {
		return false, err
	}
	pairs := make([][]pair, len(runs))
	errs := make([]error, len(runs))
	slots := make(chan struct{}, o.jobs)
	var wg sync.WaitGroup
	for i, r := range runs {
		slots <- struct{}{}
		wg.Go(func() {
			pairs[i], errs[i] = o.differingOutputs(r, before, after)
			<-slots
		})
	}
	wg.Wait()
	if err := errors.Join(errs...); err != nil {
		return false, err
	}
	found := summary{}
	breaks := map[string]string{}
	different := 0
	for i, r := range runs {
		different += min(len(pairs[i]), 1)
		found.add(r.name, pairs[i])
		breaks[r.name] = breaksOf(pairs[i])
		if o.diff {
			if err := printDiffs(work, r, pairs[i]); err != nil {
				return false, err
			}
		}
	}
	found.print(os.Stdout, o.all)
	fmt.Printf("%d of %d runs differ in %s\n", different, len(runs), strings.Join(o.formats, ","))
	return checkBreaks(os.Stdout, breaks, accepted), nil
}

func (o options) differingOutputs(r run, before, after binary) (pairs []pair, err error) {
	input, err := r.inputHash()
	if err != nil {
		return nil, err
	}
	for _, format := range o.formats {
		if !r.supports(format) {
			continue
		}
		was, errBefore := load(before.cacheFile(r, input, format))
		now, errAfter := load(after.cacheFile(r, input, format))
		isCachedAsEqual := errBefore == nil && errAfter == nil && was == now
		if isCachedAsEqual {
			continue
		}
		// The budgets of a manifest depend on the clock, so a difference counts only between outputs of the same moment.
		now, errAfter = after.freshOutput(r, input, format)
		if errBefore != nil || was != now {
			was, errBefore = before.freshOutput(r, input, format)
		}
		if err := errors.Join(errBefore, errAfter); err != nil {
			return nil, fmt.Errorf("%s: %w", r.name, err)
		}
		if was != now && !was.rejectsFlag() {
			pairs = append(pairs, pair{format, was, now})
		}
	}
	return pairs, nil
}
