package fileset

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"
)

var terraformSuffixes = []string{".tf", ".tf.json", ".tofu", ".tofu.json"}

func isTerraform(path string) bool {
	return slices.ContainsFunc(terraformSuffixes, func(suffix string) bool { return strings.HasSuffix(path, suffix) })
}

// module is the configuration in one directory.
type module struct {
	dir string
	// calls are its resources and modules, in the order of the files.
	calls []*block
	// moves has the new address for each old one in its moved and removed blocks.
	moves map[string]string
	// named has all its blocks by their address, such as variable.region or resource.helm_release.web.
	named  map[string]*block
	locals map[string]hclsyntax.Expression
	// assigned has the values that variable files give each variable, by file.
	assigned map[string]map[string]hclsyntax.Expression
	// invalid has the files that cannot be parsed.
	invalid map[string]error
}

// loadModule parses the files of a real directory once.
func (r *reader) loadModule(dir string) *module {
	if known := r.modules[dir]; known != nil {
		return known
	}
	m := &module{dir: dir, moves: map[string]string{}, named: map[string]*block{}, locals: map[string]hclsyntax.Expression{}, invalid: map[string]error{}}
	r.modules[dir] = m
	paths := configurationFiles(dir)
	if filepath.Dir(r.namedFile) == dir && !slices.Contains(paths, r.namedFile) {
		paths = append(paths, r.namedFile)
	}
	slices.SortStableFunc(paths, func(a, b string) int { return r.precedence(a) - r.precedence(b) })
	for _, path := range paths {
		file, err := parseTerraformFile(path)
		if err != nil {
			m.invalid[path] = err
			continue
		}
		for _, top := range file.blocks {
			m.addBlock(top)
		}
	}
	return m
}

// precedence returns the rank of a Terraform file, where a higher rank applies later. Override files come last. The file that the user
// named wins over the others, which may be other versions of it.
func (r *reader) precedence(path string) int {
	switch {
	case isOverride(path):
		return 2
	case path == r.namedFile:
		return 1
	}
	return 0
}

func isOverride(path string) bool {
	name := strings.TrimSuffix(filepath.Base(path), ".json")
	return strings.HasSuffix("_"+strings.TrimSuffix(name, filepath.Ext(name)), "_override")
}

// configurationFiles returns the files of a module. As in OpenTofu, NAME.tofu replaces NAME.tf.
func configurationFiles(dir string) (paths []string) {
	entries, _ := os.ReadDir(dir) // a missing directory is a module without files
	for _, entry := range entries {
		path := filepath.Join(dir, entry.Name())
		if isTerraform(path) && !strings.HasPrefix(entry.Name(), ".") && isRegular(path) && !hasTofuVersion(path) {
			paths = append(paths, path)
		}
	}
	return paths
}

func hasTofuVersion(path string) bool {
	if stem, found := strings.CutSuffix(path, ".tf.json"); found {
		return isRegular(stem + ".tofu.json")
	}
	stem, found := strings.CutSuffix(path, ".tf")
	return found && isRegular(stem+".tofu")
}

// addBlock adds a top-level block to the module. A block from an override file is merged into the existing block with the same address.
func (m *module) addBlock(top *block) {
	if top.kind == "locals" {
		maps.Copy(m.locals, top.attributes)
		return
	}
	if top.kind == "moved" {
		m.addMove(top)
		return
	}
	if top.kind == "removed" {
		m.addRemoval(top)
		return
	}
	if count, isRead := labelCounts[top.kind]; !isRead || len(top.labels) != count {
		return
	}
	address := top.kind + "." + strings.Join(top.labels, ".")
	if first := m.named[address]; first != nil && isOverride(top.file) {
		maps.Copy(first.attributes, top.attributes)
		first.blocks = append(first.blocks, top.blocks...)
		return
	}
	m.named[address] = top
	if top.kind == "resource" || top.kind == "module" {
		m.calls = append(m.calls, top)
	}
}

// loadVariableFiles loads the .tfvars files in a root module and its direct subdirectories. It keeps them all, because it is not known
// which one applies.
func (r *reader) loadVariableFiles(m *module) {
	m.assigned = map[string]map[string]hclsyntax.Expression{}
	for _, pattern := range []string{"*.tfvars", "*.tfvars.json", "*/*.tfvars", "*/*.tfvars.json"} {
		for _, path := range globIn(m.dir, pattern) {
			belongsToOtherModule := filepath.Dir(path) != m.dir && len(configurationFiles(filepath.Dir(path))) > 0
			if belongsToOtherModule || !r.mayRead(m.dir, path) {
				continue
			}
			if file, err := parseTerraformFile(path); err == nil {
				r.used[realPath(path)] = true
				m.assigned[relativeTo(m.dir, path)] = file.attributes
			}
		}
	}
}

// localSource returns the real directory of a module call, or "" if the module is remote.
func (m *module) localSource(call *block) string {
	source := ""
	if expression := call.attributes["source"]; expression != nil && isLiteral(expression) {
		value, _ := expression.Value(nil)
		source, _ = fromCty(value).(string)
	}
	if !strings.HasPrefix(source, "./") && !strings.HasPrefix(source, "../") {
		return ""
	}
	return realPath(filepath.Join(m.dir, source))
}

func isLiteral(expression hclsyntax.Expression) bool {
	if template, isTemplate := expression.(*hclsyntax.TemplateExpr); isTemplate {
		return template.IsStringLiteral()
	}
	_, isValue := expression.(*hclsyntax.LiteralValueExpr)
	return isValue
}

// collectCalledModules adds to called the directories of the local modules that m calls, directly or not.
func (r *reader) collectCalledModules(m *module, called map[string]bool) {
	for _, call := range m.calls {
		if dir := m.localSource(call); call.kind == "module" && dir != "" && !called[dir] {
			called[dir] = true
			r.collectCalledModules(r.loadModule(dir), called)
		}
	}
}
