# The plugin is pure Go. One set of flags for building, testing and vetting lets
# all of them share the build cache.
export CGO_ENABLED := 0
export GOFLAGS := $(filter-out -trimpath,$(GOFLAGS)) -trimpath

GO ?= go
BIN := bin/kubectl-noderes
FUZZTIME ?= 10s
# Random scenarios of `make conformance`, and their seed; 0 takes one from the clock.
SCENARIOS ?= 20000
SEED ?= 0
# Random clusters of `make conformance-plan`.
CLUSTERS ?= 100
# Runs of each command that `make bench` compares.
RUNS ?= 30
# Nodes of the cluster of `make bench-scale`, and runs of each command in it.
NODES ?= 1000
SCALE_RUNS ?= 5
# The node of `make e2e`: prebuilt, with conda-forge's kubelet and Debian's containerd, or node, compiled from source. RUN picks its tests.
KUBELET ?= prebuilt
RUN ?=
# What `make e2e-programs` runs, where it writes bundles and screens, and its other flags, such as -via.
INCIDENTS ?= known,healthy
BUNDLES ?=
PROGRAMS_FLAGS ?=
# Where `make programs-test` keeps the programs that it starts.
PROGRAMS_DIR ?= $(or $(XDG_CACHE_HOME),$(HOME)/.cache)/kubectl-noderes/programs
SWEEPS := ^Test(AnswersFitOneScreen|Growth|KubeletsReadingStandsIn|LessEvidenceNeverFlipsTheVerdict|LiveRunsFindWhatBundlesTell|RecordedCasesValidate|ScanOfKills|Sweep.*|WhatIfOnEveryNode)$$
STATICCHECK ?= honnef.co/go/tools/cmd/staticcheck@v0.8.1
GOLANGCI_LINT ?= github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.15.0
# golangci-lint looks at what has changed since.
LINTED_SINCE ?= c5af32a
APIDIFF ?= golang.org/x/exp/cmd/apidiff@v0.0.0-20261121134650-e1094eeca1b5
# The last commit whose Go API is promised.
RELEASED ?= c395fb21
DIST ?= dist

VERSION ?= $(shell git describe --tags --match 'v[0-9]*' --dirty 2>/dev/null || echo v0.0.0-dev)
COMMIT ?= $(shell git rev-parse --verify --quiet HEAD 2>/dev/null)
DATE ?= $(shell TZ=UTC git log -1 --date=iso-strict-local --format=%cd 2>/dev/null | sed 's/+00:00/Z/')

CLI := github.com/noderes/kubectl-noderes/pkg/cli
LDFLAGS := -s -w -X $(CLI).version=$(VERSION) -X $(CLI).commit=$(COMMIT) -X $(CLI).date=$(DATE)

.DEFAULT_GOAL := build
.PHONY: demo build test conformance conformance-build conformance-all conformance-karpenter conformance-karpenter-build conformance-plan bench-karpenter integration integration-build integration-karpenter integration-karpenter-build soak integration-history integration-history-build integration-victoria e2e e2e-build e2e-programs programs-test programs-test-build page-test page-test-build lint fmt vet staticcheck golangci-lint bench bench-reader bench-growth bench-plan bench-from bench-scale fuzz update-golden generate record-demo record-helm dist publish krew krew-test check-api check-workflows bench-startup sweeps race clean

## demo: build, then explain two recorded Deployments, verify a fix, and explain a rejected pod and a NodePool
demo:
	@$(MAKE) --no-print-directory --silent build
	@for question in 'explain deploy/checkout deploy/search --from demo/shop' 'verify deploy/checkout --from demo/shop-fixed' \
		'explain pod reject-topology --from demo' 'explain nodepool --from demo/karpenter'; do \
		echo "\$$ kubectl noderes $$question" && $(BIN) $$question && echo || exit 1; \
	done

## build: bin/kubectl-noderes
build:
	$(GO) build -ldflags '$(LDFLAGS)' -o $(BIN) ./cmd/kubectl-noderes

# Tests make much garbage, which is collected late while memory is plenty.
test sweeps: export GOGC ?= 400
test: export GOMEMLIMIT ?= 2GiB
sweeps: export GOMEMLIMIT ?= 3GiB

## test: unit tests and recorded cases, without a cluster or a network
test:
	$(GO) test -timeout 20m -skip '$(SWEEPS)' ./...

## sweeps: the slow tests, which check a property on every recorded case or on large inputs
sweeps:
	$(GO) test -timeout 20m -run '$(SWEEPS)' ./pkg/cli ./pkg/diagnose ./pkg/diagnose/internal/watchtest ./test/growth ./test/schema

## race: the race detector, which needs a C compiler, on the packages that start goroutines and the commands' tests that start a server
# TestReadIsEnough compares reports, which takes minutes with the detector.
race: export CGO_ENABLED := 1
race: LIVE = $(shell grep -lE '(http|tls)test\.|liveCluster' pkg/cli/*_test.go | xargs grep -hoE '^func Test[A-Za-z0-9_]+' | cut -c6- | paste -sd'|' -)
race:
	$(GO) test -race -timeout 15m -skip '^TestReadIsEnough$$' ./pkg/collect/... ./pkg/internal/dump ./pkg/snapshot
	$(GO) test -race -timeout 15m -run '^($(LIVE))$$' -skip '$(SWEEPS)' ./pkg/cli

## conformance: replay and kubelet 1.37 on SCENARIOS random scenarios; the first build of the kubelet's code takes long
conformance: conformance-build
	bin/conformance -n $(SCENARIOS) -seed $(SEED)

## conformance-build: bin/conformance
conformance-build:
	cd test/kubelet && $(GO) build -o ../../bin/conformance .

## conformance-all: the same for kubelet 1.38, which takes Go 1.27, and for 1.36 down to 1.30
conformance-all:
	cd test/kubelet-1.38 && GOTOOLCHAIN=go1.27.5 $(GO) run . -n $(SCENARIOS) -seed $(SEED)
	@for version in 1.36 1.35 1.34; do \
		(cd test/kubelet-$$version && $(GO) run . -n $(SCENARIOS) -seed $(SEED)) || exit 1; \
	done
	cd test/kubelet-older && $(GO) run . -n $(SCENARIOS) -seed $(SEED)
	cd test/kubelet-older && $(GO) run -modfile 1.32.mod . -n $(SCENARIOS) -seed $(SEED)
	cd test/kubelet-older && $(GO) run -modfile 1.31.mod -tags nopodlevel . -n $(SCENARIOS) -seed $(SEED)
	cd test/kubelet-older && $(GO) run -modfile 1.30.mod -tags nopodlevel . -n $(SCENARIOS) -seed $(SEED)

## conformance-karpenter: the replay of its disruption rules and Karpenter 1.15 on SCENARIOS random scenarios, where pods could go, and the consolidation simulator
conformance-karpenter: conformance-karpenter-build
	bin/conformance-karpenter -n $(SCENARIOS) -seed $(SEED)
	bin/conformance-karpenter -placement -n $(SCENARIOS) -seed $(SEED)
	bin/conformance-karpenter -consolidation -n $(SCENARIOS) -seed $(SEED)

## conformance-plan: the edits of `plan` applied to CLUSTERS random clusters, and what the code of Karpenter 1.15 then saves
conformance-plan: build conformance-karpenter-build
	bin/conformance-karpenter -plans $(BIN) -n $(CLUSTERS)0 -seed $(SEED)

# Karpenter 1.15 asks for a newer Go than the plugin; the go command fetches it.
conformance-karpenter-build:
	cd test/karpenter && GOTOOLCHAIN=go1.27.5 $(GO) build -o ../../bin/conformance-karpenter .

## bench-karpenter: a week of budgets, one evaluation and the settling of clusters, side by side with Karpenter's own code
bench-karpenter: conformance-karpenter-build
	bin/conformance-karpenter -bench

## integration: the tests against a real control plane of Kubernetes 1.37, whose nodes and pods kwok keeps alive
integration: integration-build
	cd test/integration && $(GO) test -count=1 -timeout 35m

## integration-build: that control plane, into a folder of the user's cache; the first build takes long
integration-build:
	cd test/integration && $(GO) run .

## integration-karpenter: the same with Karpenter 1.14 and its kwok provider: what the plugin says of nodes and plans for them, and what Karpenter then does
integration-karpenter: integration-karpenter-build
	cd test/integration && $(GO) test -count=1 -timeout 40m -v ./karpenter

## soak: asks again and again while that cluster rolls out, scales, drifts and drains, for DURATION; MOMENTS is a directory for bundles
soak: integration-karpenter-build
	cd test/integration && $(GO) test -count=1 -timeout 0 -v -tags soak -run TestSoak ./karpenter -duration $(or $(DURATION),20m) -moments '$(abspath $(MOMENTS))' -baseline '$(abspath $(BASELINE))'

integration-karpenter-build:
	cd test/integration && $(GO) run . karpenter

## integration-history: history reports against data stored by a real Prometheus
integration-history: integration-history-build
	cd test/integration && $(GO) test -count=1 -timeout 9m -v ./history

integration-history-build:
	cd test/integration && $(GO) run . prometheus

## integration-victoria: the same counts from a real VictoriaMetrics, Debian's package victoria-metrics
integration-victoria:
	cd test/integration && $(GO) test -count=1 -timeout 5m -v ./history/victoria

## e2e: the plugin on a real kubelet, in emulated machines: about an hour; RUN=TestSmoke boots one small node per platform
e2e: e2e-build
	cd test/integration && $(GO) test -count=1 -timeout 120m -v ./e2e -run '$(RUN)' -node $(KUBELET)

e2e-build:
	cd test/integration && $(GO) run . -timeout 60m $(KUBELET)

## e2e-programs: real programs fail on an emulated node, and the printed fix must cure them; installs what it needs, and takes about an hour
e2e-programs:
	cd test/integration && $(GO) test ./programs && $(GO) run ./programs -incidents '$(INCIDENTS)' -bundles '$(abspath $(BUNDLES))' $(PROGRAMS_FLAGS)

## programs-test: real programs are started with the values that fixes advise, and asked for the result; RUN=Redis picks rows
programs-test: programs-test-build
	$(GO) test ./pkg/internal/program -tags programs -count=1 -timeout 20m -v -run 'TestRealPrograms/$(RUN)' -programs '$(PROGRAMS_DIR)'

programs-test-build:
	hack/install-programs '$(PROGRAMS_DIR)'

## page-test: the HTML pages in Chromium, found on PATH, judged by axe-core too
page-test: page-test-build
	cd test/page && $(GO) test -count=1 -timeout 15m -v .

page-test-build:
	cd test/page && npm install --no-package-lock --no-audit --no-fund

## lint: gofmt, go vet and staticcheck on all code, golangci-lint on what has changed since $(LINTED_SINCE)
lint: fmt vet staticcheck golangci-lint

fmt:
	@out=$$(gofmt -l cmd hack pkg test); if [ -n "$$out" ]; then echo "not formatted:"; echo "$$out"; exit 1; fi

vet:
	$(GO) vet ./...

staticcheck:
	$(GO) run $(STATICCHECK) ./...

golangci-lint:
	$(GO) run $(GOLANGCI_LINT) run --new-from-rev $(LINTED_SINCE) ./...

## check-api: the Go API against that of $(RELEASED), with apidiff
check-api:
	hack/check-api $(RELEASED) $(APIDIFF)

## check-workflows: the GitHub workflows, with actionlint
check-workflows:
	actionlint

## bench: start-up time against kubectl's, and admissions against the kubelet's
bench: bench-startup conformance-build
	bin/conformance -bench

## bench-startup: `version` and an explanation, beside `kubectl version --client`
bench-startup: build
	cd test/kubectl && $(GO) build -ldflags '-s -w' -o ../../bin/kubectl .
	$(GO) run ./hack/bench -runs $(RUNS) -max 1 -a '$(BIN) version' -b 'bin/kubectl version --client'
	$(GO) run ./hack/bench -runs $(RUNS) -max 2 -a '$(BIN) explain pod --from demo' -b 'bin/kubectl version --client'

## bench-reader: how long the reader of a node's files takes on nodes of up to 250 pods, with the debug pod's CPU limit
bench-reader:
	$(GO) run ./hack/benchreader

## bench-growth: CPU time of bundles with 10 and 100 times as many pools or nodes; `make sweeps` has 1 and 10
bench-growth:
	$(GO) test ./test/growth -count=1 -v -copies 10

## bench-plan: CPU time and memory of `plan` for NODES nodes with 30 pods each, beside a tenth of them; fails if a search is cut short
bench-plan: build
	$(GO) run ./hack/benchplan -bin $(BIN) -nodes $(NODES)

## bench-from: memory and CPU time of scan --from a list of 150,000 pods, beside one of 15,000
bench-from: build
	$(GO) run ./hack/benchfrom -bin $(BIN)

## bench-scale: the plugin in a real cluster of NODES nodes with 30 pods each, beside a client that only lists the pods
bench-scale: integration-build
	cd test/integration && $(GO) run ./scale -nodes $(NODES) -runs $(SCALE_RUNS)

## fuzz: each fuzz target for FUZZTIME, little of it spent on making large seeds small
fuzz:
	@grep -rl --include='*_test.go' '^func Fuzz' pkg | xargs -n1 dirname | sort -u | while read -r dir; do \
		for target in $$(sed -n 's/^func \(Fuzz[A-Za-z0-9_]*\)(.*/\1/p' $$dir/*_test.go); do \
			echo "$$dir $$target"; \
			$(GO) test ./$$dir -run '^$$' -fuzz "^$$target\$$" -fuzztime $(FUZZTIME) -fuzzminimizetime 10x </dev/null || exit 1; \
		done; \
	done

## update-golden: rewrite the expected outputs of tests that know -update
update-golden:
	@grep -rl --include='*_test.go' 'flag.Bool("update"' cmd hack pkg test/schema | xargs -n1 dirname | sort -u | while read -r dir; do \
		$(GO) test ./$$dir -update </dev/null || exit 1; \
	done

## generate: cut the embedded recordings from those below $$RECORDINGS
generate:
	$(GO) generate ./pkg/demo

## record-demo: record demo/shop and demo/shop-fixed on the node of e2e-programs: about 10 minutes; then run update-golden
record-demo:
	cd test/integration && $(GO) run ./programs -demo '$(abspath pkg/demo)' -bundles '$(abspath $(BUNDLES))'

## record-helm: record demo/helm on the control plane of the integration tests; then run update-golden
record-helm:
	dir=$$(mktemp -d) && trap 'rm -r "$$dir"' EXIT && mkdir "$$dir/bundle" && \
		(cd test/integration && $(GO) test -count=1 -run TestHelm/shop . -helm-recording "$$dir/helm.tar.gz") && \
		tar -xzf "$$dir/helm.tar.gz" -C "$$dir/bundle" && \
		jq -c 'del(.context)' "$$dir/bundle/bundle.json" >"$$dir/manifest" && mv "$$dir/manifest" "$$dir/bundle/bundle.json" && \
		$(GO) run ./pkg/demo/internal/trim -whole -o pkg/demo/helm.packed "$$dir/bundle"

## dist: archives with license notices, SBOMs, checksums and the krew manifest; ONLY=linux/amd64,... limits the platforms
dist:
	@VERSION='$(VERSION)' DATE='$(DATE)' LDFLAGS='$(LDFLAGS)' ONLY='$(ONLY)' DIST='$(DIST)' hack/release

## publish: upload what dist has written as the GitHub release of the tag VERSION
publish:
	gh release create '$(VERSION)' --verify-tag --generate-notes $(if $(findstring -,$(VERSION)),--prerelease) \
		$(DIST)/*.tar.gz $(DIST)/*.zip $(DIST)/*.spdx.json $(DIST)/checksums.txt $(DIST)/noderes.yaml

## krew: dist, then install it with krew itself and run it through kubectl; needs git
krew: dist krew-test

## krew-test: the same for what dist has written
krew-test:
	cd test/krew && $(GO) test -count=1 -timeout 15m -v .

clean:
	rm -rf bin dist
