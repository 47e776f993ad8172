package cli

import (
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

// This package imports all others, so it sees every lazy pattern.
func TestLazyPatternsCompile(t *testing.T) {
	if lazyregexp.CompileAll() == 0 {
		t.Error("got no lazy pattern, want some")
	}
}
