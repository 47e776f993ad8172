package cli

import (
	"strings"
	"testing"
)

const escapeCode = "\x1b"

func TestSweepOnlyRequestedColorsWriteEscapeCodes(t *testing.T) {
	for _, command := range []string{
		"explain deploy/checkout --from demo/shop",
		"explain deploy/checkout --from demo/shop --repo ../../docs/examples/gitops",
		"explain nodepool --from demo/karpenter",
		"verify deploy/search --from demo/shop-fixed",
		"scan --from demo/shop",
		"top nodes --from demo/fleet",
		"top pods --from demo",
		"top workloads -n shop --since 14d --from demo/fleet",
		"placement pod/excl-a --from demo",
		"whatif pod/excl-a --from demo",
		"plan --from demo/fleet",
		"plan --upgrade --from demo/fleet",
		"plan -f ../../docs/examples/general.yaml --from demo/fleet",
		"budgets --from demo/karpenter",
	} {
		t.Run(command, func(t *testing.T) {
			if colored := runCommand(t, strings.Fields(command+" --color=always")); !strings.Contains(colored.Stdout, escapeCode) {
				t.Errorf("--color=always has no colors:\n%s%s", colored.Stdout, colored.Stderr)
			}
			for _, flags := range []string{"", " -o wide", " --color=never"} {
				if plain := runCommand(t, strings.Fields(command+flags)); strings.Contains(plain.Stdout+plain.Stderr, escapeCode) {
					t.Errorf("%q writes an escape code into a pipe:\n%q", flags, plain.Stdout+plain.Stderr)
				}
			}
		})
	}
}
