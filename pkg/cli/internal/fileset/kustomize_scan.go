package fileset

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"path/filepath"
	"slices"
	"strings"

	"sigs.k8s.io/kustomize/api/types"

	"github.com/noderes/kubectl-noderes/pkg/input/safeyaml"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

// scan reads one kustomization. It goes on after an error, so that the digest of an invalid one covers all its files.
type scan struct {
	reader *reader
	*kustomization
	// shown is the kustomization's file, for errors.
	shown string
}

// scanKustomization scans a real directory, and the kustomizations that it uses.
func (r *reader) scanKustomization(dir string) *kustomization {
	if known := r.kustomizations[dir]; known != nil {
		return known
	}
	r.watchdog.begin("kustomization " + r.displayPath(dir))
	s := &scan{reader: r, shown: r.displayPath(dir), kustomization: &kustomization{dir: dir, files: map[string][]byte{}, definition: map[string]any{}}}
	r.kustomizations[dir] = s.kustomization
	r.covered[dir] = true
	if s.readSpec() {
		s.keepLocalParts()
	}
	s.checkSize()
	s.scanned = true
	return s.kustomization
}

func (s *scan) fail(err error) { s.err = cmp.Or(s.err, err) }

// readSpec parses the kustomization's own file, and reports whether it is valid.
func (s *scan) readSpec() bool {
	paths := kustomizationFiles(s.dir)
	if len(paths) != 1 {
		s.fail(fmt.Errorf("%s must have one kustomization file, and has %d", s.shown, len(paths)))
		return false
	}
	s.shown = s.reader.displayPath(paths[0])
	data, loaded := s.loadYAML("its file", filepath.Base(paths[0]))
	if !loaded {
		return false
	}
	if err := s.spec.Unmarshal(data); err != nil {
		s.fail(fmt.Errorf("%s: %w", s.shown, specError(data, err)))
		s.isBroken = hasSyntaxError(data)
		s.definition["."] = s.reader.directoryContent(s.dir) // it is not known which files it names
		s.files = map[string][]byte{}
		return false
	}
	s.spec.FixKustomization()
	return true
}

// keepLocalParts loads every file that the spec names, and removes from the spec what is not local.
func (s *scan) keepLocalParts() {
	spec := &s.spec
	spec.Resources = s.localResources("resources", spec.Resources)
	spec.Components = s.localResources("components", spec.Components)
	spec.Crds = filter(spec.Crds, func(name string) bool { return s.keepFile("crds", name) })
	spec.Configurations = filter(spec.Configurations, func(name string) bool { return s.keepFile("configurations", name) })
	if name, isSet := spec.OpenAPI["path"]; isSet && !s.keepFile("openapi", name) {
		spec.OpenAPI = nil
	}
	spec.Patches = filter(spec.Patches, s.keepPatch)
	jsonPatches, mergePatches := deprecatedPatches(spec)
	*jsonPatches = filter(*jsonPatches, s.keepPatch)
	*mergePatches = filter(*mergePatches, func(patch types.PatchStrategicMerge) bool { return s.keepMergePatch(string(patch)) })
	spec.Replacements = filter(spec.Replacements, func(field types.ReplacementField) bool { return s.keepFile("replacements", field.Path) })
	for i := range spec.ConfigMapGenerator {
		s.keepLocalSources(fmt.Sprintf("configMapGenerator[%d]", i), &spec.ConfigMapGenerator[i].KvPairSources)
	}
	for i := range spec.SecretGenerator {
		if s.reader.confined {
			spec.SecretGenerator[i].KvPairSources = types.KvPairSources{}
		}
		s.keepLocalSources(fmt.Sprintf("secretGenerator[%d]", i), &spec.SecretGenerator[i].KvPairSources)
	}
	spec.Generators = s.builtinPlugins("generators", spec.Generators)
	spec.Transformers = s.builtinPlugins("transformers", spec.Transformers)
	spec.Validators = s.builtinPlugins("validators", spec.Validators)
	s.removeCharts()
}

// deprecatedPatches returns the fields of patches that kustomize still applies.
func deprecatedPatches(spec *types.Kustomization) (*[]types.Patch, *[]types.PatchStrategicMerge) {
	//lint:ignore SA1019 kustomize still loads them
	return &spec.PatchesJson6902, &spec.PatchesStrategicMerge //nolint:staticcheck // as above
}

// filter returns a new list of the items for which wanted is true. It calls wanted once for each, in order.
func filter[T any](items []T, wanted func(T) bool) (kept []T) {
	for _, item := range items {
		if wanted(item) {
			kept = append(kept, item)
		}
	}
	return kept
}

// isURL reports whether kustomize would download a file. It decides as kustomize does.
func isURL(name string) bool {
	address, err := url.Parse(name)
	return err == nil && (address.Scheme == "http" || address.Scheme == "https")
}

// repositoryPrefix begins every name that kustomize may try to clone.
var repositoryPrefix = lazyregexp.New(`(?i)^(?:git::|[a-z][a-z0-9+.-]*://|[a-z][a-z0-9-]*@|github\.com[/:])`)

// isRemote reports whether kustomize would download or clone a resource. It tries a local file before a repository.
func (s *scan) isRemote(name string) bool {
	hasHostAndPath := repositoryPrefix().MatchString(name) && strings.ContainsAny(name, "/:")
	return isURL(name) || (hasHostAndPath && !isRegular(resolve(s.dir, name)))
}

// localResources returns the local entries of a resources or components field, after loading those that are files and scanning those that
// are directories. Remote entries are recorded as left out of the build.
func (s *scan) localResources(field string, names []string) (local []string) {
	for _, name := range names {
		switch {
		case s.isRemote(name):
			s.addRemote(name)
			continue
		case isDir(resolve(s.dir, name)):
			s.bases = append(s.bases, s.scanDependency(name)...)
		default:
			if data, loaded := s.loadYAML(entryName(field, name), name); loaded {
				s.resourceTexts = append(s.resourceTexts, data)
			}
		}
		if repositoryPrefix().MatchString(name) {
			// This local name looks like a repository. Without "./", kustomize would try to clone it if the file failed to load.
			name = "./" + name
		}
		local = append(local, name)
	}
	return local
}

// scanDependency scans a directory that the kustomization refers to, and returns it as a list of one. For a cycle, it fails the scan and
// returns nil.
func (s *scan) scanDependency(name string) []*kustomization {
	dir := realPath(resolve(s.dir, name))
	if s.reader.confined && dir != resolve(s.dir, name) {
		s.fail(fmt.Errorf("%s: %s: %w", s.shown, entryName("resources", name), errLink))
		return nil
	}
	below := s.reader.scanKustomization(dir)
	if !below.scanned {
		s.fail(fmt.Errorf("%s: %s leads back to it", s.shown, entryName("resources", name)))
		return nil
	}
	s.fail(below.err)
	return []*kustomization{below}
}

// keepFile loads the YAML file that a field names, if any, and returns true. For a URL, it records the file as left out and returns false.
func (s *scan) keepFile(field, name string) bool {
	if isURL(name) {
		s.addRemote(name)
		return false
	}
	if name != "" {
		s.loadYAML(entryName(field, name), name)
	}
	return true
}

func (s *scan) keepPatch(patch types.Patch) bool {
	s.checkYAML(s.shown+": an inline patch", []byte(patch.Patch))
	return s.keepFile("patches", patch.Path)
}

// isInline reports whether a kustomization entry is inline YAML instead of a path or URL.
func isInline(entry string) bool {
	return !isURL(entry) && (strings.Contains(entry, "\n") || strings.HasPrefix(strings.TrimSpace(entry), "{"))
}

// keepMergePatch loads a patchesStrategicMerge entry, which is inline or a file, and reports whether it is local.
func (s *scan) keepMergePatch(entry string) bool {
	if isInline(entry) {
		return s.keepPatch(types.Patch{Patch: entry})
	}
	return s.keepFile("patchesStrategicMerge", entry)
}

// keepLocalSources loads the files of a generator and removes the remote ones. Errors omit the file name, because it may be a secret
// literal in the wrong list.
func (s *scan) keepLocalSources(field string, sources *types.KvPairSources) {
	sources.EnvSources = filter(sources.EnvSources, func(name string) bool { return s.keepDataFile("a file of "+field, name) })
	sources.FileSources = filter(sources.FileSources, func(source string) bool { return s.keepDataFile("a file of "+field, sourcePath(source)) })
}

// sourcePath returns the file of a generator's source, which may begin with a key.
func sourcePath(source string) string {
	if _, path, hasKey := strings.Cut(source, "="); hasKey {
		return path
	}
	return source
}

// keepDataFile loads a file that need not be YAML, and returns true. For a URL, it records the file as left out and returns false. what
// names the file in errors.
func (s *scan) keepDataFile(what, name string) bool {
	if isURL(name) {
		s.addRemote(name)
		return false
	}
	s.load(what, name)
	return true
}

var plainPath = lazyregexp.New(`^[\w./@+ -]{1,200}$`)

// entryName names an entry of a field for an error. It quotes the entry only if that looks like a path.
func entryName(field, name string) string {
	if plainPath().MatchString(name) {
		return name + " in " + field
	}
	return "an entry of " + field
}

var errOutside = errors.New("outside the kustomization's directory and the Git checkout")

// load reads a file that the kustomization names, stores it for the build, and records its digest in s.definition. If the file is
// unreadable or outside the allowed directories, it fails the scan and returns false. what describes the file in errors.
func (s *scan) load(what, name string) (data []byte, loaded bool) {
	path := resolve(s.dir, name)
	if err := s.checkConfined(path); err != nil {
		s.fail(fmt.Errorf("%s: %s: %w", s.shown, what, err))
		return nil, false
	}
	if !s.reader.mayRead(s.dir, path) {
		s.definition[name] = outsidePlaceholder(realPath(path))
		s.fail(fmt.Errorf("%s: %s: %w", s.shown, what, errOutside))
		return nil, false
	}
	s.reader.used[realPath(path)] = true
	s.reader.covered[realPath(path)] = true
	data, err := s.reader.readEdited(path)
	if err != nil {
		s.definition[name] = fileDigest(path)
		s.fail(fmt.Errorf("%s: %s: %w", s.shown, what, err))
		return nil, false
	}
	s.definition[name] = digestOf(data)
	s.files[path] = data
	return data, true
}

func (s *scan) loadYAML(what, name string) (data []byte, loaded bool) {
	data, loaded = s.load(what, name)
	s.yamlFiles = append(s.yamlFiles, resolve(s.dir, name))
	return data, loaded && s.checkYAML(s.reader.displayPath(resolve(s.dir, name)), data)
}

// checkYAML reports whether a text is safe to parse, and remembers it for the search for syntax errors.
func (s *scan) checkYAML(name string, text []byte) bool {
	if err := safeyaml.CheckAliases(text); err != nil {
		s.fail(fmt.Errorf("%s: %w", name, err))
		return false
	}
	s.yamlTexts = append(s.yamlTexts, namedText{name: name, text: text})
	return true
}

// buildSize counts what a build loads. A base that is used twice counts twice.
type buildSize struct{ kustomizations, files, bytes int }

// checkSize adds up the size of the build, and fails the scan if it exceeds a limit.
func (s *scan) checkSize() {
	s.size = buildSize{kustomizations: 1, files: len(s.files)}
	for _, data := range s.files {
		s.size.bytes += len(data)
	}
	for _, below := range slices.Concat(s.bases, s.configurations) {
		s.size.kustomizations += below.size.kustomizations
		s.size.files += below.size.files
		s.size.bytes += below.size.bytes
	}
	switch {
	case s.size.kustomizations > maxBuildKustomizations:
		s.fail(fmt.Errorf("%s: its build loads more than the limit of %d kustomizations", s.shown, maxBuildKustomizations))
	case s.size.files > maxBuildFiles:
		s.fail(fmt.Errorf("%s: its build loads more than the limit of %d files", s.shown, maxBuildFiles))
	case s.size.bytes > maxBuildBytes:
		s.fail(fmt.Errorf("%s: its build loads more than the limit of %d MiB", s.shown, maxBuildBytes>>20))
	}
}
