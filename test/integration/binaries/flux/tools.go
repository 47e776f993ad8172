//go:build tools

// Package flux pins Flux's helm-controller and kustomize-controller.
package flux

import (
	_ "github.com/fluxcd/helm-controller"
	_ "github.com/fluxcd/kustomize-controller"
)
