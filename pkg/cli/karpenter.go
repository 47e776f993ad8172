package cli

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"strings"
	"time"
	_ "time/tzdata" // --timezone must not hang on what the machine has
	"unicode"

	"github.com/spf13/cobra"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/disruption/price"
	"github.com/noderes/kubectl-noderes/pkg/disruption/week"
	"github.com/noderes/kubectl-noderes/pkg/input/textfile"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// karpenterOptions are what a question supposes of Karpenter and of Cluster Autoscaler.
type karpenterOptions struct {
	version        string
	autoscalerArgs string
	timezone       string
	zone           *time.Location
	// pricesFile states prices, for commands that weigh them.
	pricesFile  string
	prices      price.Metrics
	pricesNoted bool
}

func (o *karpenterOptions) addFlags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&o.version, "karpenter-version", "", "Karpenter version whose rules to apply, such as 1.14 or v1.6.4, if it cannot be detected")
	mustRegisterCompletion(cmd, "karpenter-version", cobra.NoFileCompletions)
	cmd.Flags().StringVar(&o.autoscalerArgs, "autoscaler-args", "", "Cluster Autoscaler arguments that your provider hides, separated by commas, such as scale-down-utilization-threshold=0.7")
	setFlagGroup(cmd.Flags(), autoscalerFlags, "karpenter-version", "autoscaler-args")
	mustRegisterCompletion(cmd, "autoscaler-args", cobra.NoFileCompletions)
}

// addZoneFlag is for commands that print times.
func (o *karpenterOptions) addZoneFlag(cmd *cobra.Command) {
	cmd.Flags().StringVar(&o.timezone, "timezone", "", "Also show times in this time zone, such as Asia/Seoul. Without it, times are in UTC")
	setFlagGroup(cmd.Flags(), outputFlags, "timezone")
	mustRegisterCompletion(cmd, "timezone", cobra.NoFileCompletions)
}

// addPriceFlags is for commands that weigh prices.
func (o *karpenterOptions) addPriceFlags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&o.pricesFile, "prices", "", "Hourly prices in USD: a file as plan -o prices prints it, a file with the metrics of the Karpenter controller, or per-cpu=PRICE,per-gib=PRICE")
}

// noteOverriddenPrices says once for how many nodes --prices has no effect.
func (o *karpenterOptions) noteOverriddenPrices(w io.Writer, s *snapshot.Snapshot) {
	if o.pricesFile == "" || o.pricesNoted {
		return
	}
	o.pricesNoted = true
	if nodes := diagnose.OverriddenPrices(s, o.options()); nodes > 0 {
		printMessage(w, fmt.Sprintf("%s--prices is ignored for %d of the nodes, because Karpenter's metrics or a node label has their price", hinted, nodes))
	}
}

const maxPriceFile = 64 << 20

func (o *karpenterOptions) readPrices() (err error) {
	var isRates bool
	if o.prices.Rates, isRates, err = price.ReadRates(o.pricesFile); !isRates && o.pricesFile != "" {
		var data []byte
		if data, err = readFile(o.pricesFile, maxPriceFile); err != nil {
			return fmt.Errorf("--prices: %w", err)
		}
		o.prices, err = parsePrices(data)
	}
	if err != nil {
		return fmt.Errorf("--prices=%s: %w", o.pricesFile, err)
	}
	return nil
}

func (o *karpenterOptions) validate() error {
	if err := o.readPrices(); err != nil {
		return err
	}
	if o.timezone != "" {
		var err error
		if o.zone, err = week.ParseZone(o.timezone, time.LoadLocation); err != nil {
			return fmt.Errorf("--timezone=%w", err)
		}
	}
	if err := o.validateAutoscalerArgs(); err != nil {
		return fmt.Errorf("--autoscaler-args: %w", err)
	}
	if o.version == "" {
		return nil
	}
	if _, _, err := karpenter.RulesFor(o.version); err != nil {
		return fmt.Errorf("--karpenter-version: %w", err)
	}
	return nil
}

// az aks show prints the autoscaler profile as JSON, with keys such as skipNodesWithLocalStorage.
var (
	jsonField = lazyregexp.New(`"(\w+)":\s*"?([^",\s}]*)"?`)
	wordStart = lazyregexp.New(`([a-z])([A-Z])`)
)

// autoscalerWords splits a command line, or NAME=VALUE pairs or a JSON object as providers list them.
func (o *karpenterOptions) autoscalerWords() []string {
	text := jsonField().ReplaceAllString(o.autoscalerArgs, "$1=$2")
	var words []string
	for _, word := range strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(",{}", r) || unicode.IsSpace(r) }) {
		if name, value, paired := strings.Cut(word, "="); paired && !strings.HasPrefix(word, "-") {
			if value == "null" {
				continue
			}
			word = "--" + strings.ToLower(wordStart().ReplaceAllString(name, "$1-$2")) + "=" + value
		}
		words = append(words, word)
	}
	return words
}

// validateAutoscalerArgs accepts flags that do not affect scale-down beside those that do, so that a whole command line can be pasted.
func (o *karpenterOptions) validateAutoscalerArgs() error {
	switch s := autoscaler.ParseArgs(o.autoscalerWords(), autoscaler.Version{}); {
	case len(s.Invalid) > 0:
		return fmt.Errorf("invalid value in %q", s.Invalid[0])
	case o.autoscalerArgs != "" && len(s.Set) == 0:
		return fmt.Errorf("%q has no flag that affects scale-down, such as --%s=0.7", o.autoscalerArgs, autoscaler.FlagUtilization)
	}
	return nil
}

func (o *karpenterOptions) options() diagnose.RemovalOptions {
	options := diagnose.RemovalOptions{KarpenterVersion: o.version, AutoscalerArgs: o.autoscalerWords(), Prices: o.prices.Types, Rates: o.prices.Rates, Sizes: o.prices.Sizes, Zone: o.zone}
	options.Budgets.Now = time.Now().UTC().Truncate(time.Minute)
	return options
}

// readFile returns the text of a regular file of at most so many bytes.
func readFile(name string, most int64) ([]byte, error) {
	info, err := os.Stat(name)
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() || info.Size() > most {
		return nil, fmt.Errorf("%s must be a regular file of at most %d bytes", name, most)
	}
	data, err := os.ReadFile(name)
	text := textfile.Decode(data)
	return text, cmp.Or(err, textfile.Check(text))
}
