// Command checkreleases fails if Kubernetes, Karpenter or Cluster Autoscaler has a newer release than the plugin supports. It asks the Go
// module proxy for the versions of three modules, through the go command.
package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"

	"k8s.io/apimachinery/pkg/util/version"
)

// component is a program whose rules the plugin replays.
type component struct {
	name, module string
	// supported is the newest release whose source was compared. Without a patch number, it stands for every patch.
	supported string
}

// Both autoscalers have changed their rules in patch releases.
var components = []component{
	{"Kubernetes", "k8s.io/kubernetes", kubernetesVersion},
	{"Karpenter", "sigs.k8s.io/karpenter", karpenterVersion},
	{"Cluster Autoscaler", "sigs.k8s.io/cluster-autoscaler", "1.37.0"},
}

const (
	kubernetesVersion = "1.38"
	karpenterVersion  = "1.16.0"
)

func main() {
	if err := checkAll(os.Stdout, components); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// checkAll returns an error for each component that has a newer release, or whose releases are not known.
func checkAll(out io.Writer, all []component) error {
	var errs []error
	for _, c := range all {
		switch newest, err := newestRelease(c.module); {
		case err != nil:
			errs = append(errs, fmt.Errorf("%s was not checked: %w", c.name, err))
		case !c.supports(newest):
			errs = append(errs, fmt.Errorf("%s %s is newer than the supported %s: see docs/development/versions.md", c.name, newest, c.supported))
		default:
			fmt.Fprintf(out, "%s: the newest release is %s, and the plugin supports up to %s\n", c.name, newest, c.supported)
		}
	}
	return errors.Join(errs...)
}

func (c component) supports(release *version.Version) bool {
	if exact, err := version.ParseSemantic(c.supported); err == nil {
		return exact.AtLeast(release)
	}
	return version.MustParseGeneric(c.supported).AtLeast(version.MajorMinor(release.Major(), release.Minor()))
}

// newestRelease returns the highest version of a module that is no pre-release.
func newestRelease(module string) (newest *version.Version, err error) {
	var stderr bytes.Buffer
	cmd := exec.Command("go", "list", "-m", "-versions", module)
	cmd.Dir = os.TempDir() // outside the plugin's module, whose requirements would be loaded too
	cmd.Stderr = &stderr
	listed, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%w: %s", err, bytes.TrimSpace(stderr.Bytes()))
	}
	for tag := range strings.FieldsSeq(string(listed)) {
		// Cluster Autoscaler tags its release 1.37.0 as v0.0.0-k8s.v1.37.0.
		release, err := version.ParseSemantic(strings.TrimPrefix(tag, "v0.0.0-k8s."))
		if err == nil && release.PreRelease() == "" && (newest == nil || release.GreaterThan(newest)) {
			newest = release
		}
	}
	if newest == nil {
		return nil, fmt.Errorf("the module proxy lists no release of %s", module)
	}
	return newest, nil
}
