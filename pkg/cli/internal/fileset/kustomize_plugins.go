package fileset

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"sigs.k8s.io/kustomize/api/konfig"
	"sigs.k8s.io/kustomize/api/provider"
	"sigs.k8s.io/kustomize/api/resmap"
)

// builtinPlugins returns the configurations of the built-in plugins in a generators, transformers or validators field, each as an inline
// entry. That way kustomize gets exactly the text whose paths were checked. As in kustomize, inline entries come first.
func (s *scan) builtinPlugins(field string, entries []string) (kept []string) {
	var inline, loaded [][]byte
	for _, entry := range entries {
		if isInline(entry) {
			inline = append(inline, s.inlineConfigurations(field, entry)...)
		} else {
			loaded = append(loaded, s.loadConfigurations(field, entry)...)
		}
	}
	for _, configuration := range slices.Concat(inline, loaded) {
		configuration = s.withoutSecretFiles(configuration)
		if s.keepPlugin(field, configuration) {
			kept = append(kept, string(configuration))
		}
	}
	return kept
}

func (s *scan) inlineConfigurations(field, entry string) [][]byte {
	if !s.checkYAML(s.shown+": an entry of "+field, []byte(entry)) {
		return nil
	}
	return s.decodeConfigurations(field, []byte(entry))
}

// loadConfigurations returns the objects of a file or of a kustomization's directory, as JSON.
func (s *scan) loadConfigurations(field, name string) [][]byte {
	if s.isRemote(name) {
		s.addRemote(name)
		return nil
	}
	if isDir(resolve(s.dir, name)) {
		return s.buildConfigurations(name)
	}
	data, loaded := s.loadYAML(entryName(field, name), name)
	if !loaded {
		return nil
	}
	return s.decodeConfigurations(field, data)
}

// buildConfigurations builds the kustomization in the named directory, and returns its objects as plugin configurations in JSON.
func (s *scan) buildConfigurations(name string) [][]byte {
	below := s.scanDependency(name)
	s.configurations = append(s.configurations, below...)
	if len(below) == 0 {
		return nil
	}
	// A build drops objects with the local-config annotation from its output, but kustomize still runs such plugins. Build a copy
	// that turns the annotation off, so that they are returned too.
	top := *below[0]
	top.spec.CommonAnnotations = map[string]string{konfig.IgnoredByKustomizeAnnotation: "false"}
	configurations, err := s.reader.newBuild(&top).run()
	s.fail(err)
	return configurations
}

func (s *scan) decodeConfigurations(field string, text []byte) [][]byte {
	factory := resmap.NewFactory(provider.NewDefaultDepProvider().GetResourceFactory())
	configurations, err := callKustomize(func() (resmap.ResMap, error) { return factory.NewResMapFromBytes(text) })
	if err != nil {
		s.fail(cmp.Or(syntaxError(s.yamlTexts), fmt.Errorf("%s: an entry of %s is not an object with a kind and a name", s.shown, field)))
	}
	return configurations
}

// keepPlugin reports whether a plugin can run offline, and loads its files. A plugin that needs a program or the network is recorded as
// left out.
func (s *scan) keepPlugin(field string, configuration []byte) bool {
	var fields map[string]any
	_ = json.Unmarshal(configuration, &fields) // valid, because kustomize encoded it
	kind, _ := fields["kind"].(string)
	switch {
	case kind == "HelmChartInflationGenerator":
		s.addChartOrPlugin(HelmChart, kind, fields)
		return false
	case fields["apiVersion"] != konfig.BuiltinPluginApiVersion:
		s.addChartOrPlugin(Plugin, kind, fields)
		return false
	}
	return s.keepPluginFiles(field, fields)
}

// keepPluginFiles loads the files that a built-in plugin's configuration names, and reports whether all are local. Like kustomize, it
// ignores the case of field names.
func (s *scan) keepPluginFiles(field string, fields map[string]any) bool {
	allLocal := true
	for _, key := range slices.Sorted(maps.Keys(fields)) {
		is := func(name string) bool { return strings.EqualFold(key, name) }
		keepEach := func(isLocal func(entry string) bool) {
			visitStrings(fields[key], func(entry string) { allLocal = isLocal(entry) && allLocal })
		}
		switch {
		case is("path"), is("targetFilePath"):
			keepEach(func(name string) bool { return s.keepFile(field, name) })
		case is("paths"):
			keepEach(s.keepMergePatch)
		case is("patch"), is("patches"), is("jsonOp"):
			keepEach(func(text string) bool { return s.checkYAML(s.shown+": an inline patch", []byte(text)) })
		case is("files"):
			keepEach(func(source string) bool { return s.keepDataFile("a file of "+field, sourcePath(source)) })
		case is("envs"), is("env"):
			keepEach(func(name string) bool { return s.keepDataFile("a file of "+field, name) })
		case is("replacements"):
			replacements, _ := fields[key].([]any)
			for _, replacement := range replacements {
				nested, _ := replacement.(map[string]any)
				allLocal = s.keepPluginFiles(field, nested) && allLocal
			}
		}
	}
	return allLocal
}
