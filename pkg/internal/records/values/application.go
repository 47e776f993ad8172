package values

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
)

// addApplication adds the Helm values and Kustomize patches of each source of an Argo CD Application.
func (s *Source) addApplication(spec, status Tree) error {
	sources, _ := spec["sources"].([]any)
	if len(sources) == 0 {
		return s.addChart(Path{"spec", "source"}, spec["source"], textAt(status, "sourceType") == "Helm")
	}
	types, _ := status["sourceTypes"].([]any)
	var errs []error
	for i, source := range sources {
		rendersChart := len(types) == len(sources) && types[i] == "Helm"
		errs = append(errs, s.addChart(Path{"spec", "sources", listItemKey(i)}, source, rendersChart))
	}
	return errors.Join(errs...)
}

// addChart adds the patches of one Application source and, if it is a Helm chart, its inline values. rendersChart is true if the status
// says that it is one. As in Argo CD, parameters take precedence, and valuesObject replaces values instead of merging with it.
func (s *Source) addChart(field Path, source any, rendersChart bool) error {
	s.addPatches(field.Child("kustomize"), valueAt(source, "kustomize"))
	helm, configured := valueAt(source, "helm").(Tree)
	chart := textAt(source, "chart")
	directory := textAt(source, "path")
	if !configured && !rendersChart && chart == "" {
		s.Manifests = s.Manifests || directory != "" // a source without a path only supplies values files
		return nil
	}
	inline, isObject := helm["valuesObject"].(Tree)
	key := "valuesObject"
	if text := textAt(helm, "values"); text != "" && !isObject {
		var err error
		inline, err = parseDocuments([]byte(text))
		if err != nil {
			return fmt.Errorf("%s: %w", field.Child("helm", "values"), err)
		}
		key = "values"
	}
	inline = Merge(inline) // a copy, because the parameters are merged into it
	paths := mergeHelmParameters(inline, helm)
	err := s.add(field.Child("helm", key), inline, paths)
	part := &s.Parts[len(s.Parts)-1]
	part.Chart = fingerprint(path.Base(cmp.Or(chart, directory)))
	part.InGit = chart == ""
	part.Release = fingerprint(cmp.Or(textAt(helm, "releaseName"), s.Object.Name))
	part.OnlyInline = !part.InGit && !isNonEmptyList(helm["valueFiles"])
	s.External = s.External || !part.OnlyInline
	return err
}

// mergeHelmParameters sets the values of an Application's Helm parameters in inline, and returns their paths.
func mergeHelmParameters(inline, helm Tree) []Path {
	var paths []Path
	parameters, _ := helm["parameters"].([]any)
	for _, parameter := range parameters {
		if p := splitKey(textAt(parameter, "name")); len(p) <= maxDepth {
			mergeInto(inline, p.Nest(valueAt(parameter, "value")))
			paths = append(paths, p)
		}
	}
	return paths
}

// ChartsOf returns the parts that may have rendered an object with these labels. There are none for a plain manifest.
// release is the release name that the object shows, if any.
func (s Source) ChartsOf(labels map[string]string, release string) []Part {
	parts := s.partsForChart(labels)
	ofOtherRelease := func(p Part) bool { return release != "" && p.Release != 0 && p.Release != fingerprint(release) }
	if named := slices.DeleteFunc(slices.Clone(parts), ofOtherRelease); len(named) > 0 {
		return named
	}
	return parts
}

// partsForChart returns the parts whose chart may have rendered an object with these labels.
func (s Source) partsForChart(labels map[string]string) []Part {
	if len(s.Parts) == 1 && !s.Manifests {
		return s.Parts
	}
	where := func(matches func(Part) bool) []Part {
		return slices.DeleteFunc(slices.Clone(s.Parts), func(p Part) bool { return !matches(p) })
	}
	name, _ := Chart(labels)
	switch {
	case s.Manifests && !HasChartLabels(labels):
		return nil
	case name == "":
		return s.Parts
	}
	if named := where(func(p Part) bool { return p.Chart == fingerprint(name) }); len(named) > 0 {
		return named
	}
	// The label is a subchart's, or a directory is not named after its chart.
	hasSubchart := func(p Part) bool {
		return slices.ContainsFunc(p.Outline, func(e Entry) bool { return e.Path[0] == name })
	}
	if parents := where(hasSubchart); len(parents) > 0 {
		return parents
	}
	if s.Manifests {
		return where(func(p Part) bool { return p.InGit })
	}
	return s.Parts
}

// HasChartLabels reports whether the labels are those that charts usually set.
func HasChartLabels(labels map[string]string) bool {
	name, _ := Chart(labels)
	return name != "" || labels["app.kubernetes.io/managed-by"] == "Helm"
}
