# The plugin is pure Go. One set of flags for building, testing and vetting lets
# all of them share the build cache. The binary is stripped, so debug information only slows the build.
export CGO_ENABLED := 0
BUILD_FLAGS := -trimpath -gcflags=all=-dwarf=false
export GOFLAGS := $(filter-out $(BUILD_FLAGS),$(GOFLAGS)) $(BUILD_FLAGS)

GO ?= go
BIN := bin/kubectl-noderes
PACKAGES ?= ./...
# With -v, a test that is skipped says why.
TESTFLAGS ?=
# A count of inputs. With a duration, Go sometimes reports its own deadline as a failure.
FUZZTIME ?= 10000x
# Random scenarios of `make conformance`, and their seed; 0 takes one from the clock.
SCENARIOS ?= 20000
SEED ?= 130
# The kubelets of `make conformance-all`. `make conformance` has 1.37.
KUBELETS ?= 1.30,1.31,1.32,1.33,1.34,1.35,1.36,1.38
# Random clusters of `make conformance-plan`.
CLUSTERS ?= 100
# Runs of each command that `make bench` compares.
RUNS ?= 30
# Nodes of the cluster of `make bench-scale`, and runs of each command in it.
NODES ?= 1000
SCALE_RUNS ?= 5
# The usage by which `make bench-sizes` judges sizes; without it, a small generated one. It times CONTAINERS, unless that is 0.
TRACES ?=
CONTAINERS ?= 1000
# The node of `make e2e`: prebuilt, with conda-forge's kubelet and Debian's containerd, or node, compiled from source.
KUBELET ?= prebuilt
# The tests of `make e2e` and `make integration-karpenter`.
RUN ?=
SKIP ?=
# What `make e2e-programs` runs, where it writes bundles and screens, and its other flags, such as -via.
INCIDENTS ?= known,healthy
BUNDLES ?=
PROGRAMS_FLAGS ?=
# Where `make programs-test` keeps the programs that it starts.
PROGRAMS_DIR ?= $(or $(XDG_CACHE_HOME),$(HOME)/.cache)/kubectl-noderes/programs
SWEEP_NAMES := Test(Growth.*|KubeletsReadingStandsIn|LessEvidenceNeverFlipsTheVerdict|LiveRunsFindWhatBundlesTell|ScanOfKills|Sweep.*|WhatIfOnEveryNode)
SWEEPS := ^$(SWEEP_NAMES)$$
# Found by name, so that `make sweeps growth` runs every test that `make test` skips.
SWEEP_PACKAGES = $(filter-out ./test/growth/,$(sort $(dir $(shell grep -rlE --include='*_test.go' '^func $(SWEEP_NAMES)' ./cmd ./hack ./pkg ./test))))
RACE_PACKAGES := ./pkg/collect/... ./pkg/cli/internal/dump ./pkg/snapshot
# These only compute, which takes minutes with the race detector. `make test` runs them.
RACE_SKIPS := ^Test(ReadIsEnough|ReadPageGivesUp|CheckQuantitiesAgainstDecoding)$$
STATICCHECK ?= honnef.co/go/tools/cmd/staticcheck@v0.8.2
GOLANGCI_LINT ?= $(GO) run github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.16.0
# golangci-lint looks at what has changed since.
LINTED_SINCE ?= c5af32a
# The last commit whose answers are promised.
RELEASED ?= 8495d4e20
DIST ?= dist
# Where `make install` puts the plugin.
BINDIR ?= $(HOME)/.local/bin

VERSION ?= $(shell git describe --tags --match 'v[0-9]*' --dirty 2>/dev/null || echo v0.0.0-dev)
COMMIT ?= $(shell git rev-parse --verify --quiet HEAD 2>/dev/null)
DATE ?= $(shell TZ=UTC git log -1 --date=iso-strict-local --format=%cd 2>/dev/null | sed 's/+00:00/Z/')

CLI := github.com/noderes/kubectl-noderes/pkg/cli
LDFLAGS := -s -w -X $(CLI).version=$(VERSION) -X $(CLI).commit=$(COMMIT) -X $(CLI).date=$(DATE)

.DEFAULT_GOAL := build

# `make help` prints the lines that start with ##@, which name a group, and with ##, which describe a target.

##@ Every day
.PHONY: demo build install install-krew test cases lint fmt vet plaingo staticcheck golangci-lint update-golden clean help

## demo: build the plugin and show answers from recordings
demo:
	@$(MAKE) --no-print-directory --silent build
	@for question in 'explain deploy/checkout deploy/search --from demo/shop' 'verify deploy/search --from demo/shop-fixed' \
		'placement pod/excl-a --from demo' 'explain pod reject-topology --from demo' 'explain nodepool --from demo/karpenter'; do \
		echo "\$$ kubectl noderes $$question" && $(BIN) $$question && echo || exit 1; \
	done

## build: build bin/kubectl-noderes
build:
	$(GO) build -ldflags '$(LDFLAGS)' -o $(BIN) ./cmd/kubectl-noderes

## install: install the plugin and its completion in BINDIR
install: build
	@hack/install $(BIN) '$(patsubst ~/%,$(HOME)/%,$(BINDIR))'

## install-krew: install this platform's archive with your krew
install-krew: build
	@hack/install-krew $(BIN) '$(VERSION)'

# Tests, compilers and linters make much garbage, which is collected late while memory is plenty.
build dist test cases sweeps growth race race-build lint integration integration-build: export GOGC ?= 400
build dist test cases race race-build: export GOMEMLIMIT ?= 2GiB
integration integration-build: export GOMEMLIMIT ?= 3GiB
sweeps growth lint: export GOMEMLIMIT ?= 6GiB

# go test would run a part of go vet, and `make lint` runs all of it.
## test: run the unit tests and recorded cases of PACKAGES
test:
	$(GO) test $(TESTFLAGS) -vet=off -timeout 20m -skip '$(SWEEPS)' $(PACKAGES)

## cases: run the cases that name the finding CODE, or whose path matches CASE
cases:
	$(GO) test -vet=off ./pkg/cli -v -run '^TestCases$$/$(CASE)' -code '$(CODE)'

## lint: run gofmt, go vet, the checks for plain Go, staticcheck and golangci-lint
lint: fmt vet plaingo staticcheck golangci-lint

fmt:
	@out=$$(gofmt -l cmd hack pkg test); if [ -n "$$out" ]; then echo "not formatted:"; echo "$$out"; exit 1; fi

vet:
	$(GO) vet -tags programs ./...
	cd test/integration && $(GO) vet -tags bench,soak ./...
	cd test/krew && $(GO) vet ./...
	cd test/page && $(GO) vet ./...

plaingo:
	$(GO) run ./hack/plaingo

# Clusters still return deprecated fields, and the replay is also compiled with the libraries of old kubelets.
staticcheck: STILL_NEEDED := (k8s.io/api/core/v1\.[A-Za-z.)]+|Quantity\)\.DeepCopy|validation\.IsQualifiedName)
staticcheck:
	out=$$($(GO) run $(STATICCHECK) -checks inherit,SA9003 -fail all,-SA1019 ./...); status=$$?; \
		! printf '%s' "$$out" | grep -vE '$(STILL_NEEDED) is deprecated' && exit $$status

# Git stops looking for renames when many files have changed, and a moved file would then count as new.
golangci-lint:
	GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0=diff.renameLimit GIT_CONFIG_VALUE_0=0 $(GOLANGCI_LINT) run --new-from-rev $(LINTED_SINCE) ./...

## update-golden: rewrite golden files and generated docs
update-golden:
	@grep -rl --include='*_test.go' 'flag.Bool("update"' cmd hack pkg test/schema | xargs -n1 dirname | sort -u | while read -r dir; do \
		$(GO) test ./$$dir -update </dev/null || exit 1; \
	done

## clean: remove bin and dist
clean:
	rm -rf bin dist

## help: list the targets
help:
	@awk '/^##@ / { printf "%s%s\n", groups++ ? "\n" : "", substr($$0, 5) } \
		/^## / { name = $$2; sub(/:$$/, "", name); sub(/^## [^ ]* /, ""); printf "  %-22s %s\n", name, $$0 }' Makefile
	@printf '\ndocs/development/testing.md describes the slower targets, their variables and what they need.\n'

##@ Slower checks
.PHONY: sweeps growth race race-build fuzz check-workflows readme-test krew-install-test page-test page-test-build scheduled weekly

## test-isolation: run make test, and fail if it uses the user's cluster or settings
.PHONY: test-isolation laptop-test vet-platforms check-compatibility
test-isolation:
	$(GO) run ./hack/decoy $(MAKE) --no-print-directory test

## laptop-test: run make demo, test and install in a fresh clone, without root and with the tools of a Mac
laptop-test:
	$(GO) run ./hack/decoy hack/laptop

## vet-platforms: vet the code and its tests for macOS and Windows
vet-platforms:
	GOOS=darwin GOARCH=arm64 $(GO) vet ./...
	GOOS=windows GOARCH=amd64 $(GO) vet ./...

## check-compatibility: fail if a script gets another result than from commit RELEASED, except for hack/corrections.txt
check-compatibility:
	hack/compare -corrections hack/corrections.txt -sets cases,programs,inputs,demo \
		-o json,jsonl,csv,prometheus,text-no-headers,wide-no-headers,patch,diff,fail-on-critical,fail-on-warning,fail-on-info $(RELEASED)

## sweeps: check properties on every recorded case
sweeps:
	$(GO) test $(TESTFLAGS) -vet=off -timeout 75m -run '$(SWEEPS)' $(SWEEP_PACKAGES)

## growth: compare the CPU time for ten times the input; needs an idle machine
growth:
	$(GO) test $(TESTFLAGS) -vet=off -count=1 -timeout 15m -run '$(SWEEPS)' ./test/growth

## recordings: run the debug pod's script on every recorded node, and compare the answers
.PHONY: recordings
recordings:
	$(GO) test $(TESTFLAGS) -timeout 20m ./pkg/collect -run '^TestDefaultRunAnswersAsTheRecording$$' -all-recordings

## race: run the race detector; needs a C compiler
.PHONY: race-packages race-cli
race race-build race-packages race-cli: export CGO_ENABLED := 1
# Each half keeps only one core busy.
race: race-build
	$(MAKE) --no-print-directory --keep-going -j2 race-packages race-cli

## race-packages: run it only on the packages that start goroutines
race-packages:
	$(GO) test $(TESTFLAGS) -race -timeout 15m -skip '$(RACE_SKIPS)' $(RACE_PACKAGES)

## race-cli: run it only on the tests of commands that use a server
race-cli: LIVE = $(shell grep -lE '(http|tls)test\.|liveCluster' pkg/cli/*_test.go | xargs grep -hoE '^func Test[A-Za-z0-9_]+' | cut -c6- | paste -sd'|' -)
race-cli:
	$(GO) test $(TESTFLAGS) -race -timeout 15m -run '^($(LIVE))$$' -skip '$(SWEEPS)' ./pkg/cli

# Compiles the tests without linking them, as go test would link them again.
race-build:
	$(GO) list -race -export -test $(RACE_PACKAGES) ./pkg/cli >/dev/null

## fuzz: run each fuzz target for FUZZTIME
fuzz:
	@grep -rl --include='*_test.go' '^func Fuzz' pkg | xargs -n1 dirname | sort -u | while read -r dir; do \
		for target in $$(sed -n 's/^func \(Fuzz[A-Za-z0-9_]*\)(.*/\1/p' $$dir/*_test.go); do \
			echo "$$dir $$target"; \
			$(GO) test ./$$dir -run '^$$' -fuzz "^$$target\$$" -fuzztime $(FUZZTIME) -fuzzminimizetime 10x </dev/null || exit 1; \
		done; \
	done

## check-releases: fail if Kubernetes, Karpenter or Cluster Autoscaler has a newer release than the plugin supports
.PHONY: check-releases
check-releases:
	$(GO) run ./hack/checkreleases

## check-workflows: check the GitHub workflows with actionlint
check-workflows:
	actionlint

## readme-test: follow the README in an empty home directory
readme-test:
	cd test/krew && $(GO) test -count=1 -timeout 9m -v -run '^TestReadme$$' .

## krew-install-test: install this platform's build with krew, and run it
krew-install-test:
	cd test/krew && $(GO) test -count=1 -timeout 9m -v -run '^TestInstallKrew$$' .

## page-test: check the HTML pages in Chromium
page-test: page-test-build
	cd test/page && $(GO) test -count=1 -timeout 15m -v .

page-test-build:
	cd test/page && npm install --no-package-lock --no-audit --no-fund

## scheduled: run the checks of the tier release
scheduled:
	.ci/run release

## weekly: run the tiers release and measure, or only their group PART
weekly:
	.ci/run $(or $(PART),release measure)

##@ Comparisons with the real components
.PHONY: conformance conformance-build conformance-all conformance-karpenter conformance-karpenter-build conformance-plan integration integration-build integration-scheduler integration-flux integration-karpenter integration-karpenter-build integration-history integration-history-build integration-victoria

## conformance: compare the replay with the code of kubelet 1.37, and follow fixes on it
conformance: build conformance-build
	bin/conformance -n $(SCENARIOS) -seed $(SEED)
	bin/conformance -placement $(BIN) -n 200 -seed $(SEED)
	bin/conformance -fixes $(BIN) -n 400 -seed $(SEED)

conformance-build:
	cd test/kubelet/1.37 && $(GO) build -o ../../../bin/conformance .

# Kubelet 1.36 was released with Go 1.26, and one of its errors quotes that version's JSON decoder.
## conformance-all: compare it with the other supported KUBELETS
conformance-all:
	@for version in $$(echo '$(KUBELETS)' | tr , ' '); do \
		case $$version in \
		1.30 | 1.31) module=older flags="-modfile $$version.mod -tags nopodlevel" ;; \
		1.32) module=older flags="-modfile $$version.mod" ;; \
		1.33) module=older flags= ;; \
		*) module=$$version flags= ;; \
		esac; \
		experiment=; [ $$version != 1.36 ] || experiment=GOEXPERIMENT=nojsonv2; \
		(cd test/kubelet/$$module && env $$experiment $(GO) run $$flags . -n $(SCENARIOS) -seed $(SEED)) || exit 1; \
	done

## conformance-karpenter: compare the replay with the code of Karpenter 1.16, and the budgets of 2,000 wishes and fixes
conformance-karpenter: build conformance-karpenter-build
	bin/conformance-karpenter -budgets $(BIN) -n 2000 -seed $(SEED)
	bin/conformance-karpenter -n $(SCENARIOS) -seed $(SEED)
	bin/conformance-karpenter -placement -n $(SCENARIOS) -seed $(SEED)
	bin/conformance-karpenter -consolidation -n $(SCENARIOS) -seed $(SEED)
	bin/conformance-karpenter -forecast $(BIN) -n 1200 -seed $(SEED)

conformance-karpenter-build:
	cd test/karpenter && $(GO) build -o ../../bin/conformance-karpenter .

## conformance-nodeclass: compare the drift that plan -f reports with the hashes of Karpenter and its providers
.PHONY: conformance-nodeclass
conformance-nodeclass: build
	cd test/nodeclass && $(GO) test -count=1 -v . -plugin $(abspath $(BIN)) -seed $(SEED)

## conformance-plan: compare plans with what Karpenter's code then saves
conformance-plan: build conformance-karpenter-build
	bin/conformance-karpenter -plans $(BIN) -n $(CLUSTERS)0 -seed $(SEED)

## integration: run the plugin and its fixes on a real control plane
integration: integration-scheduler integration-drains
	cd test/integration && $(GO) test $(TESTFLAGS) -count=1 -timeout 75m -skip '^Test(Flux|ArgoCD)$$'

integration-build:
	cd test/integration && $(GO) run .

## integration-scheduler: compare the pod filter with kube-scheduler in SCENES generated clusters
integration-scheduler: integration-build
	cd test/integration && $(GO) test -count=1 -timeout 20m -v ./scheduler -scenes $(or $(SCENES),25)

## integration-drains: compare plan --drain with kubectl drain in DRAINS generated clusters
.PHONY: integration-drains
integration-drains: integration-build
	cd test/integration && $(GO) test -count=1 -timeout 20m -v ./drains -skip '^TestUpgrade' -scenes $(or $(DRAINS),16)

## integration-upgrades: apply the fixes of plan --upgrade, and then upgrade every node with both strategies
.PHONY: integration-upgrades
integration-upgrades: integration-build
	cd test/integration && $(GO) test -count=1 -timeout 19m -v ./drains -run '^TestUpgrade'

## integration-rollouts: paste the fixes of 72 generated workloads, and wait for their rollouts
.PHONY: integration-rollouts
integration-rollouts: integration-build
	cd test/integration && $(GO) test -count=1 -timeout 19m -parallel 6 -v -run '^TestRolloutsFinish$$' -rollouts 72

## integration-removals: ask who removed each pod during 30 random actions of real controllers
.PHONY: integration-removals
integration-removals: integration-build
	cd test/integration && $(GO) test -count=1 -timeout 19m -v -run '^TestBusyHour$$' -seed 2 -busy-actions 30

## integration-terminals: close 20 terminals while the plugin has a debug pod
.PHONY: integration-terminals
integration-terminals: integration-build
	cd test/integration && $(GO) test $(TESTFLAGS) -count=1 -timeout 9m -run '^TestClosedTerminal$$' -terminals 20

## integration-flux: follow the fixes under Flux's real controllers
integration-flux:
	cd test/integration && $(GO) run . -timeout 60m flux && $(GO) test $(TESTFLAGS) -count=1 -timeout 20m -parallel 6 -run '^TestFlux$$'

## integration-argocd: follow the fixes of 25 set-ups and a drain under a real Argo CD, and verify them
.PHONY: integration-argocd
integration-argocd: integration-build build
	cd / && $(GO) mod download github.com/argoproj/argo-cd/v3@v3.4.3
	cd test/integration && NODERES_PLUGIN='$(abspath $(BIN))' $(GO) test -count=1 -timeout 45m -parallel 23 -v -exec '$(abspath hack/without-network)' -run '^TestArgoCD$$'

## integration-karpenter: compare verdicts with what a running Karpenter does
integration-karpenter: integration-karpenter-build
	cd test/integration && $(GO) test -count=1 -timeout 100m -v ./karpenter -run '$(RUN)' -skip '$(SKIP)'

integration-karpenter-build:
	cd test/integration && $(GO) run . karpenter prometheus

## integration-history: read history from a real Prometheus
integration-history: integration-history-build
	cd test/integration && $(GO) test -count=1 -timeout 9m -v ./history

integration-history-build:
	cd test/integration && $(GO) run . prometheus

## integration-victoria: read history from a real VictoriaMetrics
integration-victoria:
	cd test/integration && $(GO) test -count=1 -timeout 5m -v ./history/victoria

##@ Labs, which take up to hours
.PHONY: soak e2e e2e-build e2e-programs programs-test programs-test-build

## soak: run the plugin for DURATION while a cluster changes
soak: integration-karpenter-build
	cd test/integration && $(GO) test -count=1 -timeout 0 -v -tags soak -run TestSoak ./karpenter -duration $(or $(DURATION),20m) -moments '$(abspath $(MOMENTS))' -baseline '$(abspath $(BASELINE))'

## e2e: run the plugin on real kubelets in emulated machines
e2e: e2e-build
	cd test/integration && $(GO) test -count=1 -timeout 240m -v ./e2e -run '$(RUN)' -skip '$(SKIP)' -node $(KUBELET) $(E2E_FLAGS)

e2e-build:
	cd test/integration && $(GO) run . -timeout 60m $(KUBELET)

## e2e-programs: make real programs fail, and apply the printed fixes
e2e-programs:
	cd test/integration && $(GO) test ./programs && $(GO) run ./programs -incidents '$(INCIDENTS)' -bundles '$(abspath $(BUNDLES))' $(PROGRAMS_FLAGS)

## programs-test: start real programs with the values that fixes advise
programs-test: programs-test-build
	$(GO) test ./pkg/tables/program -tags programs -count=1 -timeout 20m -v -run 'TestRealPrograms/$(RUN)' -programs '$(PROGRAMS_DIR)'

programs-test-build:
	hack/install-programs '$(PROGRAMS_DIR)'

##@ Benchmarks
.PHONY: bench bench-startup bench-karpenter bench-reader bench-growth bench-plan bench-from bench-scale

## bench: time the kubelet replay
bench: conformance-build
	bin/conformance -bench

## bench-startup: compare the start-up time with kubectl's
bench-startup: build
	cd test/kubectl && $(GO) build -ldflags '-s -w' -o ../../bin/kubectl .
	$(GO) run ./hack/bench -runs $(RUNS) -max 1 -a '$(BIN) version' -b 'bin/kubectl version --client'
	$(GO) run ./hack/bench -runs $(RUNS) -max 1.3 -a '$(BIN) explain pod oom --from demo' -b 'bin/kubectl version --client'

## bench-karpenter: compare the replay's speed with Karpenter's code
bench-karpenter: conformance-karpenter-build
	bin/conformance-karpenter -bench

## bench-reader: time the debug pod's script and its recorder on up to 250 pods
bench-reader:
	$(GO) run ./hack/benchreader

## bench-growth: measure CPU time for 10 and 100 times the input
bench-growth:
	$(GO) test ./test/growth -count=1 -timeout 35m -v -copies 10 -bound 40

## bench-views: compare each view with explain node, on 8 NUMA nodes with 250 pods
.PHONY: bench-views
bench-views:
	$(GO) test ./test/growth -count=1 -v -run '^TestLargeNode' -rounds 5

## bench-plan: measure plan for NODES nodes
bench-plan: build
	$(GO) run ./hack/benchplan -bin $(BIN) -nodes $(NODES)

## bench-sizes: judge the sizes for TRACES by later usage, and time the review of CONTAINERS, both against KRR's
.PHONY: bench-sizes
bench-sizes: integration-history-build
	cd test/integration && $(GO) run ./sizes -traces '$(abspath $(TRACES))' -containers $(CONTAINERS)

## bench-since: judge the rule for growth on the files in TRACES, and time scan --since of CONTAINERS against their review
.PHONY: bench-since
bench-since: integration-history-build
	cd test/integration && $(GO) run ./sizes -scan -scrape 2m -traces '$(abspath $(TRACES))' -containers $(CONTAINERS)

## bench-manifests: measure scan -f for many overlays, and for 5,000 manifests against commit RELEASED or the binary EARLIER
.PHONY: bench-manifests released-build
bench-manifests: build $(if $(EARLIER),,released-build)
	$(GO) run ./hack/benchmanifests -bin $(BIN) -earlier '$(or $(EARLIER),bin/released)'

released-build:
	dir=$$(mktemp -d) && trap 'rm -r "$$dir"' EXIT && git archive $(RELEASED) cmd docs go.mod go.sum pkg | tar -x -C "$$dir" && \
		$(GO) build -C "$$dir" -ldflags '-s -w' -o '$(abspath bin/released)' ./cmd/kubectl-noderes

## bench-from: measure scan --from for 150,000 pods
bench-from: build
	$(GO) run ./hack/benchfrom -bin $(BIN)

## bench-latency: compare explain and scan with kubectl describe, on a slow link and among 50,000 events
.PHONY: bench-latency
bench-latency: integration-build
	cd test/integration && $(GO) test -count=1 -v -timeout 20m -tags bench -run '^TestLatency'

## bench-debug-pod: compare explain pod with kubectl debug node, on an emulated node with 30 pods
.PHONY: bench-debug-pod
bench-debug-pod:
	cd test/integration && $(GO) run ./programs -speed 7 $(PROGRAMS_FLAGS)

## bench-scale: measure scan and top in a cluster of NODES nodes
bench-scale: integration-build
	cd test/integration && $(GO) run ./scale -nodes $(NODES) -runs $(SCALE_RUNS)

##@ Recordings
.PHONY: generate record-demo record-helm record-removals

## generate: cut the embedded recordings from those in RECORDINGS
generate:
	$(GO) generate ./pkg/demo

## record-demo: record demo/shop and demo/shop-fixed
record-demo:
	cd test/integration && $(GO) run ./programs -demo '$(abspath pkg/demo)' -bundles '$(abspath $(BUNDLES))'

## record-helm: record demo/helm
record-helm:
	dir=$$(mktemp -d) && trap 'rm -r "$$dir"' EXIT && mkdir "$$dir/bundle" && \
		(cd test/integration && $(GO) test -count=1 -run TestHelm/shop . -helm-recording "$$dir/helm.tar.gz") && \
		tar -xzf "$$dir/helm.tar.gz" -C "$$dir/bundle" && \
		jq -c 'del(.context)' "$$dir/bundle/bundle.json" >"$$dir/manifest" && mv "$$dir/manifest" "$$dir/bundle/bundle.json" && \
		$(GO) run ./pkg/demo/internal/trim -whole -o pkg/demo/helm.packed "$$dir/bundle"

## record-removals: record demo/removals
record-removals:
	dir=$$(mktemp -d) && trap 'rm -r "$$dir"' EXIT && mkdir "$$dir/bundle" && \
		(cd test/integration && $(GO) test -count=1 -run TestRemovals . -removals-recording "$$dir/removals.tar.gz") && \
		tar -xzf "$$dir/removals.tar.gz" -C "$$dir/bundle" && \
		jq -c 'del(.context)' "$$dir/bundle/bundle.json" >"$$dir/manifest" && mv "$$dir/manifest" "$$dir/bundle/bundle.json" && \
		jq -c 'map(select(has("request") | not))' "$$dir/bundle/gaps.json" >"$$dir/gaps" && mv "$$dir/gaps" "$$dir/bundle/gaps.json" && \
		$(GO) run ./pkg/demo/internal/trim -whole -o pkg/demo/removals.packed "$$dir/bundle"

##@ Releases
.PHONY: dist krew krew-test smoke publish

## dist: build archives, SBOMs and the krew manifest
dist:
	@VERSION='$(VERSION)' DATE='$(DATE)' LDFLAGS='$(LDFLAGS)' ONLY='$(ONLY)' DIST='$(DIST)' hack/release

## krew: run dist and krew-test
krew: dist krew-test

## krew-test: install what dist wrote with krew, and run it
krew-test:
	cd test/krew && $(GO) test -count=1 -timeout 25m -v .

## smoke: run the README's examples with the binary that dist wrote for PLATFORM, through EMULATOR
smoke:
	hack/smoke-archive '$(DIST)' '$(PLATFORM)' $(EMULATOR)

## publish: upload what dist wrote as the release VERSION, if the tiers change and release have passed
publish:
	@hack/publish '$(DIST)' '$(VERSION)'
