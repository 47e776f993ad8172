package price

import (
	"fmt"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/disruption"
)

func TestRates(t *testing.T) {
	size := disruption.InstanceSize{Cores: 4, MemoryBytes: 16 << 30}
	spot := disruption.Offering{Zone: "z1", CapacityType: "spot"}
	rates, isRates, err := ReadRates("per-cpu=0.5, per-gib=$0.25")
	if price, ok := rates.Of(size, spot); !isRates || err != nil || !ok || price != 6 {
		t.Errorf("got %v, %t, %v; want 4 x 0.5 + 16 x 0.25", price, ok, err)
	}
	for _, text := range []string{"per-cpu=1", "per-cpu=1,per-gib=x", "per-cpu=1,per-gib=-1", "per-cpu=1,per-gib=1,gpu=3", "per-cpu=1,gib=1"} {
		if _, isRates, err := ReadRates(text); !isRates || err == nil {
			t.Errorf("%s was accepted", text)
		}
	}
	if _, isRates, _ := ReadRates("prices.csv"); isRates {
		t.Error("a file name was read as rates")
	}

	const header = "instance_type,zone,capacity_type,usd_per_hour,cpu_cores,memory_gib\n"
	m, err := ReadCatalog(header + "m-4x,*,spot,,, # not filled in\nper-cpu,*,on-demand,1,,\nper-gib,*,on-demand,0,,\nper-cpu,*,spot,,,\n")
	if _, ok := m.Rates.Of(size, spot); err != nil || len(m.Types) > 0 || ok {
		t.Errorf("an empty price counts: %+v, %v", m, err)
	}
	if price, _ := m.Rates.Of(size, disruption.Offering{CapacityType: "on-demand"}); price != 4 {
		t.Errorf("on-demand costs %v, want 4", price)
	}
	if _, err := ReadCatalog(header + "per-cpu,*,spot,1\nper-gib,*,on-demand,1\n"); err == nil || !strings.Contains(err.Error(), "together") {
		t.Errorf("half a rate: %v", err)
	}
}

func TestOversizedTableIsRejected(t *testing.T) {
	for want, rows := range map[string]int{"more than 100000 lines": 600_000, "more than 10000 instance types": 10_001} {
		var table strings.Builder
		for i := range rows {
			fmt.Fprintf(&table, "t%d,*,spot,0.1\n", i)
		}
		if _, err := ReadCatalog(table.String()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%d rows: %v", rows, err)
		}
	}
}
