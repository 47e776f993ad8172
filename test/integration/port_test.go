package main

import (
	"testing"

	"github.com/noderes/kubectl-noderes/test/integration/plane"
)

// Among this many ports, the kernel offers dozens twice.
func TestNoPortIsGivenTwice(t *testing.T) {
	given := map[string]bool{}
	for range 1000 {
		port, err := plane.FreePort()
		if err != nil {
			t.Fatal(err)
		}
		if given[port] {
			t.Fatalf("port %s was given twice", port)
		}
		given[port] = true
	}
}
