package plane

// StartFlux starts Flux's helm-controller and kustomize-controller, which serve no port. Their CRDs and those of their sources have to
// be installed.
func (p *Plane) StartFlux() error {
	config, err := p.Kubeconfig("flux", "system:masters")
	if err != nil {
		return err
	}
	for _, name := range []string{"helm-controller", "kustomize-controller"} {
		env := []string{"KUBECONFIG=" + config, "RUNTIME_NAMESPACE=default", "HOME=" + p.dir, "TMPDIR=" + p.dir}
		if _, err := p.launchWith(env, name, "--metrics-addr=0", "--health-addr=0", "--concurrent=8", "--max-retry-delay=5s"); err != nil {
			return err
		}
	}
	return nil
}
