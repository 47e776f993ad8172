package fileset

import (
	"bytes"
	"encoding/json"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/noderes/kubectl-noderes/pkg/internal/input/safeyaml"
)

// call evaluates the few functions that put manifests together. Any other call is unknown.
func (s scope) call(e *hclsyntax.FunctionCallExpr) any {
	arguments := s.values(e.Args)
	if !e.ExpandFinal && len(arguments) > 0 {
		if value, isDecided := s.apply(e.Name, arguments); isDecided {
			return value
		}
	}
	return mark(expressionName, e.Name, e.ExpandFinal, arguments, s.filesOfCall(e.Name, arguments))
}

func (s scope) apply(function string, arguments []any) (value any, isDecided bool) {
	first := arguments[0]
	switch function {
	case "yamlencode", "jsonencode":
		return encoded{Value: first}, true
	case "yamldecode", "jsondecode", "provider::kubernetes::manifest_decode":
		return decodeDocument(first)
	case "toset", "tolist", "tomap", "sensitive", "nonsensitive":
		return first, true
	case "tostring":
		return asText(first)
	case "merge":
		return merge(arguments)
	case "concat":
		return concat(arguments)
	case "file":
		return s.fileText(first)
	case "templatefile":
		return s.renderFile(first, arguments[len(arguments)-1])
	}
	return nil, false
}

// decodeDocument decodes the text of one YAML or JSON document. An unknown value in it stays one.
func decodeDocument(value any) (document any, isDecided bool) {
	if known, isEncoded := value.(encoded); isEncoded {
		return known.Value, true
	}
	text, isText := value.(string)
	if !isText || strings.Contains(text, markPrefix+directiveName+")") || hasSeveralDocuments(text) {
		return nil, false
	}
	data, err := safeyaml.ObjectToJSON([]byte(text))
	if err != nil || json.Unmarshal(data, &document) != nil {
		return nil, false
	}
	return document, true
}

// hasSeveralDocuments reports whether a separator has content before and after it.
func hasSeveralDocuments(text string) bool {
	documents := 0
	for document := range strings.SplitSeq("\n"+text, "\n---") {
		if data, err := safeyaml.ToJSON([]byte(document)); err != nil || !bytes.Equal(data, []byte("null")) {
			documents++
		}
	}
	return documents > 1
}

func merge(arguments []any) (merged map[string]any, isDecided bool) {
	merged = map[string]any{}
	for _, argument := range arguments {
		fields, isMap := argument.(map[string]any)
		if !isMap && argument != nil {
			return nil, false
		}
		maps.Copy(merged, fields)
	}
	return merged, true
}

func concat(arguments []any) (joined []any, isDecided bool) {
	joined = []any{}
	for _, argument := range arguments {
		items, isList := argument.([]any)
		if !isList {
			return nil, false
		}
		joined = append(joined, items...)
	}
	return joined, true
}

// mayRead reports whether a module may include a file.
func (s scope) mayRead(path string) bool {
	return s.reader.mayRead(s.root.dir, path) || s.reader.mayRead(s.module.dir, path)
}

// fileText returns the text of a file, whose path is relative to the root module.
func (s scope) fileText(name any) (text string, isRead bool) {
	relative, isText := name.(string)
	path := resolve(s.root.dir, relative)
	if !isText || isUnknown(name) || !s.mayRead(path) {
		return "", false
	}
	data, err := readTerraformText(path)
	if err != nil {
		return "", false
	}
	s.reader.used[realPath(path)] = true
	s.reader.covered[realPath(path)] = true
	s.charge(string(data))
	return string(data), true
}

func (s scope) renderFile(name, variables any) (value any, isDecided bool) {
	names, isMap := variables.(map[string]any)
	text, isRead := s.fileText(name)
	if !isMap || !isRead {
		return nil, false
	}
	template, err := parseTemplate([]byte(text))
	if err != nil {
		return nil, false
	}
	return scope{instance: s.instance, names: names}.value(template), true
}

// filesOfCall describes the files that an unknown call may read.
func (s scope) filesOfCall(function string, arguments []any) map[string]any {
	if len(arguments) == 0 || (!strings.HasPrefix(function, "file") && function != "templatefile") {
		return nil
	}
	pattern := keyText(arguments[0])
	if function == "fileset" {
		pattern += "/" + keyText(arguments[len(arguments)-1])
	}
	if strings.Trim(markPattern().ReplaceAllString(pattern, ""), "/") == "" { // wholly unknown: assume the module's files
		pattern = relativeTo(s.root.dir, s.module.dir)
	}
	return s.filesMatching(pattern)
}

// filesOfDataSource describes the files that a data source reads, such as kubectl_path_documents.
func (s scope) filesOfDataSource(source *block) map[string]any {
	files := map[string]any{}
	for _, name := range []string{"pattern", "filename", "path"} {
		if value, isSet := s.attribute(source.attributes, name); isSet {
			maps.Copy(files, s.filesMatching(keyText(value)))
		}
	}
	return files
}

// filesMatching returns the digests of the files and directories that match a pattern, in which an unknown part matches anything.
// Alternatives and ** count as the whole directory before them.
func (s scope) filesMatching(pattern string) map[string]any {
	pattern = markPattern().ReplaceAllString(pattern, "*")
	if strings.Trim(pattern, "*/") == "" || filepath.IsAbs(pattern) {
		return nil
	}
	if i := strings.Index(strings.Replace(pattern, "{", "**", 1), "**"); i >= 0 {
		pattern = filepath.Dir(pattern[:i] + "x")
	}
	files := map[string]any{}
	for _, path := range globIn(s.root.dir, pattern) {
		s.steps++
		files[relativeTo(s.root.dir, path)] = s.digestOfPath(path)
	}
	return files
}

// digestOfPath leaves out Terraform's own files, whose changes are found by reading them.
func (s scope) digestOfPath(path string) any {
	switch {
	case isTerraform(path):
		return nil
	case !s.mayRead(path):
		return outside(realPath(path))
	case !isDir(path):
		return fileDigest(path)
	}
	files := s.reader.directoryContent(realPath(path))
	maps.DeleteFunc(files, func(name string, _ any) bool { return isTerraform(name) })
	return digestOf(toJSON(files))
}

// sortedKeys is for output that must not depend on the order of a map.
func sortedKeys[V any](values map[string]V) []string { return slices.Sorted(maps.Keys(values)) }
