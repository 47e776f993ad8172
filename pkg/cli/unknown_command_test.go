package cli

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

var hintedCommand = regexp.MustCompile(`(?m), run: kubectl noderes (.*)$`)

func TestHintsForUnknownCommandsRunWhenPasted(t *testing.T) {
	const (
		shop  = " --from demo/shop"
		fleet = " --from demo/fleet"
	)
	for line, want := range map[string][]string{
		"status deploy/checkout -n shop" + shop:   {"explain deploy/checkout -n shop" + shop},
		"logs checkout --tail=5" + shop:           {"explain checkout" + shop},
		"deploy/checkout" + shop:                  {"explain deploy/checkout" + shop},
		"deploy checkout --namespace=shop" + shop: {"explain deploy checkout -n shop" + shop},
		"OOMKilled":                             {"explain finding OOMKilled"},
		"pods -A" + shop:                        {"scan -A" + shop},
		"events --for pod/web -w" + shop:        {"scan" + shop},
		"logs -f checkout" + shop:               {"scan" + shop},
		"throttling -o yaml" + shop:             {"scan" + shop, "explain finding throttled"},
		"usage --containers" + fleet:            {"top nodepools" + fleet},
		"health --context prod -n shop" + shop:  {"scan --context prod -n shop" + shop},
		"cost -A" + fleet:                       {"top nodepools" + fleet, "top namespaces" + fleet, "plan" + fleet},
		"rollout status deploy/checkout" + shop: nil,
		"exec -it web -- sh":                    nil,
		"restart deploy/checkout":               nil,
		"frobnicate":                            nil,
	} {
		_, errOut := run(t, ExitError, strings.Fields(line)...)
		var got []string
		for _, match := range hintedCommand.FindAllStringSubmatch(errOut, -1) {
			got = append(got, match[1])
			run(t, ExitReport, strings.Fields(match[1])...)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got the hints %q, want %q", line, got, want)
		}
	}
}
