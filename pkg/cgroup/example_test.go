package cgroup_test

import (
	"errors"
	"fmt"
	"io/fs"
	"log"
	"testing/fstest"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
)

// Read the limits of a cgroup. On a node, the file system is os.DirFS("/").
func Example() {
	root := fstest.MapFS{"sys/fs/cgroup/kubepods/pod1/cpu.max": {Data: []byte("25000 100000\n")}}
	group := cgroup.Group{FS: root, Path: "/kubepods/pod1"}
	limit, err := group.CPUMax()
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("limits.cpu: %dm\n", cgroup.QuotaToMilliCPU(limit.Quota, limit.Period))
	if _, err := group.MemoryMax(); errors.Is(err, fs.ErrNotExist) {
		fmt.Println("memory.max is absent")
	}
	// Output:
	// limits.cpu: 250m
	// memory.max is absent
}
