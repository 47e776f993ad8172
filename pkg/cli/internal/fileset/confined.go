package fileset

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"sigs.k8s.io/kustomize/api/types"

	"github.com/noderes/kubectl-noderes/pkg/input/manifest"
	"github.com/noderes/kubectl-noderes/pkg/input/safeyaml"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// A confined reader builds the kustomizations of --from, whose folder may come from a stranger. It follows no link, leaves the folder only
// for bases, and opens no file of a secretGenerator.

// builds are the results of a folder's kustomizations.
type builds struct {
	outputs []Output
	// unread has the kustomizations that failed, and the parts that the others lack.
	unread []report.UnreadFile
	// broken has those of them that do not parse.
	broken []string
	// consumed has the files that the outputs stand for, and secret those that must not be opened. Both are relative to the folder.
	consumed, secret map[string]bool
}

// Output has objects as YAML or JSON. Name is their kustomization or file, as the user would write it.
type Output struct {
	Name string
	// Dir is the directory of the kustomization, relative to the folder.
	Dir     string
	Objects []byte
}

var (
	errLink          = errors.New("links are not followed")
	errOutsideFolder = errors.New("outside the folder and its bases")
)

// buildFolder builds the overlays among the kustomization files in wanted. Of those in others, it only finds the secret files. Both are
// relative to folder.
func buildFolder(folder string, wanted, others []string) (*builds, error) {
	at := location{dir: realPath(folder), shownDir: folder}
	at.root = at.dir
	// Each build ends within the limits by itself, so that the others go on. The watchdog's time is for what else may hang.
	outer := defaultBounds
	outer.stepTime += defaultBounds.stepTime
	outer.totalTime += defaultBounds.stepTime
	s := &session{watchdog: &watchdog{bounds: outer}, covered: map[string]bool{}, confined: true}
	r := newReader(s, &Files{}, at)
	for _, name := range slices.Concat(wanted, others) {
		path := resolve(at.dir, name)
		data, _ := readFile(path) // the scan reports the error
		r.noteSecretFiles(filepath.Dir(path), data)
	}
	unbuilt := &builds{secret: maps.Clone(r.secretFiles)} // an abandoned build may still write to the original
	var dirs []string
	for _, name := range wanted {
		dirs = append(dirs, filepath.Dir(resolve(at.dir, name)))
	}
	built := &builds{consumed: map[string]bool{}, secret: r.secretFiles}
	err := s.watchdog.run(func() error {
		r.buildAll(dirs, built)
		return nil
	})
	if errors.Is(err, errTooSlow) {
		unbuilt.unread = []report.UnreadFile{{File: folder, Reason: notBuilt + err.Error()}}
		return unbuilt, nil
	}
	if err != nil {
		return nil, err
	}
	return built, nil
}

const notBuilt = "the kustomize build failed, so its files were checked one by one: "

func (r *reader) buildAll(dirs []string, into *builds) {
	deadline := time.Now().Add(defaultBounds.totalTime)
	overlays, unusedComponents := r.scanOverlays(dirs)
	environments, _ := r.environmentsAmong(dirs)
	var unapplied []string
	buildEach := func(kustomizations []*kustomization) {
		for _, k := range kustomizations {
			unapplied = append(unapplied, r.buildOne(k, min(defaultBounds.stepTime, time.Until(deadline)), into)...)
		}
	}
	buildEach(overlays)
	ofOverlays := len(into.outputs)
	buildEach(environments)
	for i := ofOverlays; i < len(into.outputs); i++ {
		into.outputs[i].Objects = withoutPlaceholders(into.outputs[i].Objects)
	}
	for _, path := range unapplied {
		delete(into.consumed, r.relative(path))
	}
	for _, component := range unusedComponents {
		into.unread = append(into.unread, report.UnreadFile{File: r.specName(component), Reason: "a component, which is built only if a kustomization.yaml lists it"})
	}
}

// buildOne adds the output of an overlay, and returns those of its files that the output does not reflect.
func (r *reader) buildOne(overlay *kustomization, timeLimit time.Duration, into *builds) (unapplied []string) {
	shown := r.displayPath(overlay.dir)
	r.watchdog.begin("kustomization " + shown)
	b := r.newBuild(overlay)
	outputs, err := r.outputsOf(b, timeLimit)
	into.outputs = append(into.outputs, outputs...)
	local := b.localObjects()
	for _, k := range b.graph {
		for _, path := range k.yamlFiles {
			into.consumed[r.relative(path)] = true
			if err != nil || (local != nil && local.lacksTargetOf(k.files[path])) {
				unapplied = append(unapplied, path)
			}
		}
	}
	unread := report.UnreadFile{Command: b.command(shown) + pipeToExplain}
	if err != nil {
		unread.File = r.specName(overlay)
		unread.Reason = notBuilt + strings.TrimPrefix(err.Error(), unread.File+": ")
		into.unread = append(into.unread, unread)
		for _, k := range b.graph {
			if k.isBroken {
				into.broken = append(into.broken, r.specName(k))
			}
		}
		return unapplied
	}
	for _, part := range b.missingParts() {
		unread.File = part.name
		unread.Reason = fmt.Sprintf("a %s of %s", part.kind, r.specName(overlay))
		into.unread = append(into.unread, unread)
	}
	return unapplied
}

func (r *reader) outputsOf(b *build, timeLimit time.Duration) (outputs []Output, err error) {
	dir := r.relative(b.top.dir)
	if b.top.isLongPlainList() {
		for _, name := range b.top.spec.Resources {
			path := resolve(b.top.dir, name)
			outputs = append(outputs, Output{Name: r.displayPath(path), Dir: dir, Objects: b.top.files[path]})
		}
		return outputs, nil
	}
	objects, err := b.runWithin(timeLimit)
	if len(objects) == 0 {
		return nil, err
	}
	return []Output{{Name: r.displayPath(b.top.dir), Dir: dir, Objects: bytes.Join(objects, []byte("\n"))}}, nil
}

// isLongPlainList reports whether a kustomization only lists many files. Kustomize would take quadratic time to return them unchanged.
func (k *kustomization) isLongPlainList() bool {
	const manyFiles = 100
	if k.err != nil || len(k.bases) > 0 || len(k.spec.Resources) < manyFiles {
		return false
	}
	return bytes.Equal(toJSON(k.spec), toJSON(types.Kustomization{TypeMeta: k.spec.TypeMeta, Resources: k.spec.Resources}))
}

func (r *reader) specName(k *kustomization) string {
	path, _ := Kustomization(k.dir)
	return r.displayPath(cmp.Or(path, k.dir))
}

// lacksTargetOf reports whether a file patches an object of a part that the build leaves out.
func (l *localObjects) lacksTargetOf(file []byte) bool {
	objects, _ := manifest.Parse(file, "")
	return slices.ContainsFunc(objects, func(object manifest.Object) bool { return object.Name != "" && !l.has(object.Kind, object.Name) })
}

// noteSecretFiles records the sources of a kustomization's secretGenerator, even if the rest of it is invalid.
func (r *reader) noteSecretFiles(dir string, spec []byte) {
	var fields struct{ SecretGenerator []map[string]any }
	if bytes.Contains(bytes.ToLower(spec), []byte("secretgenerator")) {
		_ = safeyaml.Unmarshal(spec, &fields) // the scan reports the error
	}
	for _, generator := range fields.SecretGenerator {
		r.dropSecretSources(dir, generator)
	}
}

// dropSecretSources removes the files from a generator's fields, and records them as secret.
func (r *reader) dropSecretSources(dir string, generator map[string]any) {
	for key, value := range generator {
		if slices.Contains([]string{"files", "envs", "env"}, strings.ToLower(key)) {
			visitStrings(value, func(source string) { r.secretFiles[r.relative(resolve(dir, sourcePath(source)))] = true })
			delete(generator, key)
		}
	}
}

// withoutSecretFiles returns a plugin's configuration, in which a confined reader leaves a SecretGenerator no file.
func (s *scan) withoutSecretFiles(configuration []byte) []byte {
	var fields map[string]any
	if !s.reader.confined || json.Unmarshal(configuration, &fields) != nil || fields["kind"] != "SecretGenerator" {
		return configuration
	}
	s.reader.dropSecretSources(s.dir, fields)
	return toJSON(fields)
}

// checkConfined returns an error if a confined reader must not open a file that the kustomization names.
func (s *scan) checkConfined(path string) error {
	switch {
	case !s.reader.confined:
		return nil
	case realPath(path) != path:
		return errLink
	case !isInDir(path, s.dir) && !isInDir(path, s.reader.dir):
		return errOutsideFolder
	case s.reader.secretFiles[s.reader.relative(path)]:
		return errors.New("a secretGenerator names it too")
	}
	return nil
}
