package price

import (
	"fmt"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/disruption"
)

// In place of an instance type, these give the hourly price of one CPU and of one GiB of memory.
const (
	PerCPU = "per-cpu"
	PerGiB = "per-gib"
)

// Rates are prices by size, under [PerCPU] and [PerGiB].
type Rates disruption.InstanceTypes

// Of returns the hourly price of a node of the given size. ok is false unless both rates are known for the offering, in its zone or for all
// zones.
func (r Rates) Of(size disruption.InstanceSize, o disruption.Offering) (price float64, ok bool) {
	cpu, hasCPU := disruption.InstanceTypes(r).Price(PerCPU, o)
	gib, hasGiB := disruption.InstanceTypes(r).Price(PerGiB, o)
	price = cpu*size.Cores + gib*size.MemoryBytes/(1<<30)
	hasRates := hasCPU && hasGiB
	hasSize := size.Cores > 0 && size.MemoryBytes > 0
	return price, hasRates && hasSize && isPrice(price)
}

// ReadRates reads per-cpu=PRICE,per-gib=PRICE, which holds for every zone and capacity type. isRates is false for any other text.
func ReadRates(text string) (rates Rates, isRates bool, err error) {
	rates = Rates{}
	for part := range strings.SplitSeq(text, ",") {
		name, number, _ := strings.Cut(strings.TrimSpace(part), "=")
		if name != PerCPU && name != PerGiB {
			break
		}
		value, err := parsePrice(number)
		if err != nil {
			return nil, true, err
		}
		for _, capacity := range capacityTypes {
			add(disruption.InstanceTypes(rates), name, disruption.Offering{Zone: "*", CapacityType: capacity}, value)
		}
	}
	if len(rates) == 0 {
		return nil, false, nil
	}
	if strings.Count(text, ",") > 1 {
		return nil, true, fmt.Errorf("want %s=PRICE,%s=PRICE", PerCPU, PerGiB)
	}
	return rates, true, rates.validate()
}

// takeRates moves the rates out of a table's instance types.
func takeRates(types disruption.InstanceTypes) (rates Rates) {
	for _, name := range []string{PerCPU, PerGiB} {
		if types[name] == nil {
			continue
		}
		if rates == nil {
			rates = Rates{}
		}
		rates[name] = types[name]
		delete(types, name)
	}
	return rates
}

// validate returns an error if an offering has only one of the per-CPU and per-GiB rates.
func (r Rates) validate() error {
	for name, other := range map[string]string{PerCPU: PerGiB, PerGiB: PerCPU} {
		for o := range r[name] {
			if _, ok := disruption.InstanceTypes(r).Price(other, o); !ok {
				return fmt.Errorf("%s and %s must be given together, for the same capacity type; one of them can be 0", PerCPU, PerGiB)
			}
		}
	}
	return nil
}
