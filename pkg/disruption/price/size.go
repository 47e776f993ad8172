package price

import (
	"fmt"
	"strconv"

	"github.com/noderes/kubectl-noderes/pkg/disruption"
)

// sizeColumns are optional, and only a header can name them.
var sizeColumns = []string{"cpu_cores", "memory_gib"}

// largestSize is far above any instance type's CPUs and GiB, and below its bytes.
const largestSize = 1 << 17

// addSize stores the instance size in a row's optional cpu_cores and memory_gib columns. addRow must have accepted the row. One row of an
// instance type is enough to give its size.
func addSize(sizes map[string]disruption.InstanceSize, t table, r row) error {
	cells := make([]string, len(sizeColumns))
	values := make([]float64, len(sizeColumns))
	for i, at := range t.sizeColumnIndex {
		if at < len(r.cells) {
			cells[i] = r.cells[at]
		}
	}
	if cells[0]+cells[1] == "" {
		return nil
	}
	for i, cell := range cells {
		var err error
		values[i], err = strconv.ParseFloat(cell, 64)
		if err != nil || !(values[i] > 0 && values[i] <= largestSize) {
			return fmt.Errorf("%s is %.40q: want a number above 0 and up to %d, without a unit", sizeColumns[i], cell, largestSize)
		}
	}
	name := r.cells[t.columnIndex[instanceType]]
	size := disruption.InstanceSize{Cores: values[0], MemoryBytes: values[1] * (1 << 30)}
	if earlier, has := sizes[name]; has && earlier != size {
		return fmt.Errorf("%.80s has another size in an earlier line", name)
	}
	sizes[name] = size
	return nil
}
