package fileset

import (
	"cmp"
	"errors"
	"io/fs"
	"log"
	"maps"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	"sigs.k8s.io/kustomize/api/konfig"
	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/api/resmap"
	"sigs.k8s.io/kustomize/api/types"
	"sigs.k8s.io/kustomize/kyaml/filesys"
	"sigs.k8s.io/kustomize/kyaml/openapi"
)

// build is one run of kustomize.
type build struct {
	top   *kustomization
	graph []*kustomization
	files scannedFiles
	// edits has what each kustomization would do to the objects of the missing parts, by its directory.
	edits map[string]any
}

// newBuild prepares a build of top from the scanned files. It removes the patches for objects of remote bases, charts and plugins, which
// are left out.
func (r *reader) newBuild(top *kustomization) *build {
	b := &build{top: top, graph: top.graph(), edits: map[string]any{}}
	b.files = scannedFiles{FileSystem: filesys.MakeFsOnDisk(), files: map[string][]byte{}}
	if top.err != nil {
		return b
	}
	for _, k := range b.graph {
		maps.Copy(b.files.files, k.files)
	}
	local := b.localObjects()
	for _, k := range b.graph {
		spec := k.spec
		if local != nil && (k.isComponent() || hasMissingPart(k)) {
			reached := k.graph()
			if k.isComponent() {
				reached = b.graph
			}
			spec, b.edits[r.relative(k.dir)] = local.withStandIn(reached).split(k)
		}
		b.files.setKustomization(k.dir, spec)
	}
	return b
}

// run runs kustomize on the scanned files and returns the built objects as JSON. If the build fails, it returns the first syntax error in
// those files, or else a description of the failure that quotes no values.
func (b *build) run() ([][]byte, error) { return b.runWithin(noTimeLimit) }

// runWithin is like run, but gives up after some time.
func (b *build) runWithin(timeLimit time.Duration) ([][]byte, error) {
	if b.top.err != nil {
		return nil, b.top.err
	}
	options := krusty.MakeDefaultOptions()
	options.LoadRestrictions = types.LoadRestrictionsNone // the scan has applied them
	call := kustomizeCall{
		run:       func() (resmap.ResMap, error) { return krusty.MakeKustomizer(options).Run(b.files, b.top.dir) },
		timeLimit: timeLimit,
		hasSchema: slices.ContainsFunc(b.graph, func(k *kustomization) bool { return len(k.spec.OpenAPI) > 0 }),
		warns:     slices.ContainsFunc(b.graph, func(k *kustomization) bool { return len(*k.spec.CheckDeprecatedFields()) > 0 }),
	}
	objects, err := call.do()
	if err == nil || errors.Is(err, errOutOfTime) {
		return objects, err
	}
	var texts []namedText
	for _, k := range b.graph {
		texts = append(texts, k.yamlTexts...)
	}
	return nil, cmp.Or(syntaxError(texts), explainBuildError(err))
}

// scannedFiles is a file system that has only the files of a scan. It takes directories from the disk.
type scannedFiles struct {
	filesys.FileSystem
	files map[string][]byte
}

// ReadFile returns a file that the scan has loaded.
func (s scannedFiles) ReadFile(path string) ([]byte, error) {
	data, loaded := s.files[filepath.Clean(path)]
	if !loaded {
		return nil, fs.ErrNotExist
	}
	return data, nil
}

// setKustomization makes spec the only kustomization of dir.
func (s scannedFiles) setKustomization(dir string, spec types.Kustomization) {
	for _, name := range konfig.RecognizedKustomizationFileNames() {
		delete(s.files, filepath.Join(dir, name))
	}
	spec.MetaData = &types.ObjectMeta{} // kustomize rejects a kustomization without any field
	s.files[filepath.Join(dir, konfig.DefaultKustomizationFileName())] = toJSON(spec)
}

// kustomizeLock guards the settings of the process that a [kustomizeCall] changes, and kustomize's own schema.
var kustomizeLock sync.Mutex

var (
	errCrashed   = errors.New("kustomize crashed")
	errOutOfTime = errors.New("it did not end within the time limit")
)

const noTimeLimit = time.Duration(math.MaxInt64)

// kustomizeCall is one use of the library.
type kustomizeCall struct {
	run       func() (resmap.ResMap, error)
	timeLimit time.Duration
	// hasSchema is set if it brings its own OpenAPI schema, and warns if it has deprecated fields.
	hasSchema, warns bool
}

// callKustomize runs a call that needs no settings.
func callKustomize(run func() (resmap.ResMap, error)) ([][]byte, error) {
	return kustomizeCall{run: run, timeLimit: noTimeLimit}.do()
}

// do returns the call's objects as JSON. It suppresses kustomize's log, which would quote the files unescaped. Kustomize cannot be
// interrupted, so a call that takes too long is left running.
func (c kustomizeCall) do() ([][]byte, error) {
	if c.timeLimit <= 0 {
		return nil, errOutOfTime
	}
	kustomizeLock.Lock()
	defer kustomizeLock.Unlock()
	if c.hasSchema { // the schema is global, and decides how the patches of every build merge
		openapi.ResetOpenAPI()
		defer openapi.ResetOpenAPI()
	}
	if c.warns {
		restoreStderr := discardStderr()
		defer restoreStderr()
	}
	if jsonpatch.AccumulatedCopySizeLimit != maxCopiedBytes { // an abandoned call may be reading it
		jsonpatch.AccumulatedCopySizeLimit = maxCopiedBytes
	}
	logWriter := log.Writer()
	log.SetOutput(fatalTrap{})
	var objects [][]byte
	done := make(chan error, 1)
	go func() {
		var err error
		objects, err = builtObjects(c.run)
		done <- err
	}()
	select {
	case err := <-done:
		log.SetOutput(logWriter)
		return objects, err
	case <-time.After(c.timeLimit): // the trap stays, because the call may still log
		return nil, errOutOfTime
	}
}

// builtObjects turns a panic or log.Fatal of kustomize into an error.
func builtObjects(call func() (resmap.ResMap, error)) (objects [][]byte, err error) {
	defer func() {
		if recover() != nil {
			err = errCrashed
		}
	}()
	built, err := call()
	if err != nil {
		return nil, err
	}
	for _, resource := range built.Resources() {
		data, err := resource.MarshalJSON()
		if err != nil {
			return nil, err
		}
		objects = append(objects, data)
	}
	return objects, nil
}

// discardStderr hides kustomize's warnings of deprecated fields, which it repeats for every base, until restore is called.
func discardStderr() (restore func()) {
	stderr := os.Stderr
	os.Stderr = nil // a write to a nil file fails, and kustomize ignores that
	return func() { os.Stderr = stderr }
}

// fatalTrap discards log messages. It panics within log.Fatal, before that can end the process.
type fatalTrap struct{}

// Write discards a log message. If log.Fatal is among its callers, it panics, so that the process does not exit.
func (fatalTrap) Write(message []byte) (int, error) {
	callers := make([]uintptr, 8)
	callers = callers[:runtime.Callers(1, callers)]
	isFatal := func(caller uintptr) bool { return strings.HasPrefix(runtime.FuncForPC(caller-1).Name(), "log.Fatal") }
	if slices.ContainsFunc(callers, isFatal) {
		panic(errCrashed)
	}
	return len(message), nil
}
