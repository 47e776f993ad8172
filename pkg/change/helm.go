package change

import (
	"cmp"

	"sigs.k8s.io/yaml"
)

// HelmValues prints all values of a release, the chart's defaults included, into another command.
func HelmValues(release, namespace string, into Steps) Steps {
	return Run(Reads, "helm", "get", "values", cmp.Or(release, "RELEASE"), "-n", namespace, "--all").Pipe(into[0].Pipeline[0]...)
}

// HelmUpgrade adds a file to a release's values. The user fills in CHART, which a release does not record, and INSTALLED if the
// version is not known. Without --version, Helm would also upgrade the chart.
// removes is set if the file has a null, for which --reuse-values would render the old value once more.
func HelmUpgrade(release, namespace, version, file string, removes bool) Steps {
	reuse := "--reuse-values"
	if removes {
		reuse = "--reset-then-reuse-values"
	}
	return Run(Modifies, "helm", "upgrade", cmp.Or(release, "RELEASE"), "CHART", "--version", cmp.Or(version, "INSTALLED"), "-n", namespace, reuse, "-f", file)
}

// ValuesYAML is a tree as a values file, "" if it is empty.
func ValuesYAML(tree map[string]any) string {
	if len(tree) == 0 {
		return ""
	}
	text, _ := yaml.JSONToYAML(encode(tree)) // valid JSON is valid YAML
	return string(text)
}

// Showing gives the last step, which is manual, a command that helps with it.
func (s Steps) Showing(command Steps) Steps {
	return s.withLast(func(last *Step) { last.Aid = command })
}
