# Fabric: `make help` lists the targets. Everything that is built lands in out/.
SHELL := /bin/bash
.DEFAULT_GOAL := help
.DELETE_ON_ERROR:
export DOTNET_NOLOGO := 1
export DOTNET_CLI_TELEMETRY_OPTOUT := 1
export DOTNET_CLI_WORKLOAD_UPDATE_NOTIFY_DISABLE := 1
# Compilers and build end before it pays that the runtime counts what they do.
export DOTNET_TieredPGO ?= 0
# The analyzers take longer than the compiler and change nothing in the programs: make test runs them.
export RunAnalyzers ?= false

SECONDS ?= 60
STEP := scripts/step
DOTNET := scripts/compile

# "make build ARCH=arm64", and image and package likewise, build for that architecture, in a folder of its own.
ARCH ?= amd64
ifeq ($(ARCH),arm64)
  OUT := out/arm64
  # The programs' manual pages come from their code for the .NET runtime, which so runs on this machine.
  TARGET := -r linux-arm64 -p:SqliteRuntime=linux-arm64 -p:PlatformTarget=AnyCPU --artifacts-path $(OUT)/.build
else ifeq ($(ARCH),amd64)
  OUT := out
  TARGET := -r linux-x64
else
  $(error ARCH is "$(ARCH)", but the programs are built for amd64 and arm64 only)
endif
BINARIES := $(OUT)/fabric-cni $(OUT)/fabric-node $(OUT)/fabric $(OUT)/fabric-ui $(OUT)/fabric-history

# A project's sources, and its folders: a folder's time changes when a file in it is added or deleted.
sources = $(shell find $(wildcard $(1)) -name bin -prune -o -name obj -prune -o \( -type d -o -name '*.cs' -o -name '*.csproj' -o -name '*.props' -o -name '*.txt' -o -name '*.mibc' -o -name '*.xml' -o -name '*.razor' -o -name '*.css' -o -name '*.js' \) -print)
COMMON := global.json Directory.Build.props Directory.Build.targets Directory.Packages.props src/Native.props
# The programs name their commit. This file changes when that does.
COMMIT := out/.commit
SHARED := src/Fabric.Messages src/Fabric.Actors src/Fabric.Kubernetes src/Fabric.Cluster src/Fabric.Entities src/Fabric.History src/Fabric.Ovs src/Fabric.Linux \
	src/Fabric.CommandLine src/Features
# One file, compiled ahead (PublishReadyToRun in the projects). It runs on the .NET runtime in the folder dotnet beside it, which image and
# package bring along, and where there is none on the machine's.
PUBLISH := -c Release -v q --nologo $(TARGET) --no-self-contained -p:PublishDocumentationFiles=false \
  -p:AppHostRelativeDotNet=dotnet '-p:AppHostDotNetSearch="AppRelative;EnvironmentVariable;Global"'
# The agent is native code, which takes minutes to compile. NATIVE=0 builds it sooner, for the .NET runtime, on which it is slower and larger.
# make test and the playground choose that by default.
PLAYGROUND := $(and $(K8S),$(KEEP))
NATIVE ?= $(if $(PLAYGROUND),0,1)
AGENT := $(if $(filter 0,$(NATIVE)),$(PUBLISH) -p:NativeAgent=false,-c Release -v q --nologo $(TARGET))

.PHONY: help
help: ## This list
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  make %-13s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

.PHONY: install-deps
install-deps: ## Install the missing Debian packages (as root) and check the .NET SDK
	@scripts/install-dependencies.sh

NODE_PACKAGES = nodes $(if $(K8S),containerd bgp) $(if $(filter etcd,$(STORE)),etcd)

.PHONY: node-deps
node-deps:
	@scripts/install-dependencies.sh build $(NODE_PACKAGES)

# The native compiler uses one processor most of the time, so the other programs and the targets in BESIDE_AGENT are built meanwhile.
.PHONY: build
build: ## Build out/fabric-cni, out/fabric-node, out/fabric, out/fabric-ui and out/fabric-history (ARCH=arm64: in out/arm64; NATIVE=0: a slower agent, sooner)
	@$(if $(filter arm64,$(ARCH)),scripts/install-dependencies.sh arm64)
	@$(MAKE) --no-print-directory -s $(OUT)/.agent-assemblies
	@printf '%s\n' $(OUT)/fabric-node '$(filter-out %-node,$(BINARIES) $(BESIDE_AGENT))' | STEP_LINES=1 xargs -L 1 -P 2 $(MAKE) --no-print-directory -s

out/.commit: FORCE
	@mkdir -p $(@D); commit=$$(git rev-parse HEAD 2>/dev/null); [ -e $@ ] && [ "$$(cat $@)" = "$$commit" ] || echo "$$commit" >$@

$(OUT)/.native: FORCE
	@mkdir -p $(@D); [ -e $@ ] && [ "$$(cat $@)" = "$(NATIVE)" ] || echo "$(NATIVE)" >$@

.PHONY: FORCE
FORCE:

# Two publishes at once would write the same obj folders.
.NOTPARALLEL:

$(OUT)/fabric-cni: $(call sources,src/Fabric.Cni src/Fabric.Messages) $(COMMON) $(COMMIT)
	@scripts/install-dependencies.sh build
	@$(STEP) 'building $@ (native, static)' $(DOTNET) publish src/Fabric.Cni -c Release -v q --nologo $(TARGET) -o $(OUT)/.fabric-cni
	@install -m 755 $(OUT)/.fabric-cni/fabric-cni $@

$(OUT)/.agent-assemblies: $(call sources,src/Fabric.Node src/Fabric.Agent src/Fabric.Datapath src/Fabric.Remoting $(SHARED)) $(COMMON) $(COMMIT) $(OUT)/.native Makefile
	@scripts/install-dependencies.sh build
	@$(STEP) 'compiling the agent' $(DOTNET) build src/Fabric.Node $(AGENT)
	@touch $@

# This writes to no other project's folders.
$(OUT)/fabric-node: $(OUT)/.agent-assemblies
	@rm -rf $(OUT)/.fabric-node
	@$(STEP) 'building $@' $(DOTNET) publish src/Fabric.Node $(AGENT) --no-restore -p:BuildProjectReferences=false -o $(OUT)/.fabric-node
	@install -m 755 $(OUT)/.fabric-node/fabric-node $@

$(OUT)/fabric: $(call sources,src/Fabric.Cli $(SHARED)) $(COMMON) $(COMMIT) Makefile
	@$(STEP) 'building $@' $(DOTNET) publish src/Fabric.Cli $(PUBLISH) -o $(OUT)/.fabric
	@install -m 755 $(OUT)/.fabric/fabric $@
	@ln -sf fabric $(OUT)/kubectl-fabric

$(OUT)/fabric-ui: $(call sources,src/Fabric.Ui src/Fabric.Cli $(SHARED)) $(COMMON) $(COMMIT) Makefile
	@$(STEP) 'building $@' $(DOTNET) publish src/Fabric.Ui $(PUBLISH) -o $(OUT)/.fabric-ui
	@install -m 755 $(OUT)/.fabric-ui/fabric-ui $@

$(OUT)/fabric-history: $(call sources,src/Fabric.HistoryServer $(SHARED)) $(COMMON) $(COMMIT) Makefile
	@$(STEP) 'building $@' $(DOTNET) publish src/Fabric.HistoryServer $(PUBLISH) -o $(OUT)/.fabric-history
	@install -m 755 $(OUT)/.fabric-history/fabric-history $@

test test-release test-all: RunAnalyzers = true
SELECTION = $(if $(FEATURE),--feature '$(FEATURE)') $(if $(FILTER),--filter '$(FILTER)') $(ONLY)

.PHONY: test
test: ## Run the quick tier of the tests, as CI does (FEATURE=bgp: one feature on both datapaths; ONLY=Fabric.Ovs.Tests: some projects)
	@scripts/test.sh $(SELECTION)

.PHONY: test-release
test-release: ## Run the release gate: the shards that make release requires, unless they are green (SHARD= and AGAIN=1 as for test-all)
	@scripts/test.sh --release $(if $(AGAIN),--again) $(SELECTION) $(SHARD)

.PHONY: test-all
test-all: ## Run all shards that are not green yet, which takes hours (SHARD=NAME: some shards; AGAIN=1: also green ones; ONLY= as for test)
	@scripts/test.sh --all $(if $(AGAIN),--again) $(SELECTION) $(SHARD)

.PHONY: test-status
test-status: ## Print the shards, their results for this tree, their times, and the commits on which they were last green; fails unless all are green (SHARD=NAME: some)
	@scripts/test.sh --status $(SHARD)

.PHONY: uml
uml: ## Build User-Mode Linux once, in which the kernel datapath's tests, demo and benchmarks run if this kernel lacks it
	@scripts/guest/uml-kernel.sh

.PHONY: lint
lint: ## Check the rules of the tree: lengths, references, links, scripts (shellcheck)
	@scripts/lint.sh

.PHONY: soak
soak: ## Simulate with new seeds for SECONDS=60 (OPERATIONS=1000: the model-based test instead; MILLIONS=100: query a journal with so many events)
ifneq ($(OPERATIONS),)
	@# Five seeds of 50 operations at a time, because the test runner ends a job after an hour.
	@first=$${TEST_FIRST_SEED:-$$(date +%s)}; for ((played = 0; played < $(OPERATIONS); played += 250)); do \
	  TEST_SEEDS=5 TEST_FIRST_SEED=$$((first + played / 50)) scripts/test.sh --all --again $(if $(KERNEL),kernel-)model || exit; done
else
	@$(if $(MILLIONS),$(MAKE) --no-print-directory bench ONLY='history --millions $(MILLIONS)',scripts/soak.sh $(SECONDS))
endif

.PHONY: bench
bench: node-deps build ## Run the benchmarks and print their tables (ONLY=attach runs one; KERNEL=1: on the kernel datapath)
	@$(STEP) 'building the benchmarks' $(DOTNET) build bench/Fabric.Bench -c Release -v q --nologo
	@$(if $(KERNEL),scripts/test-kernel.sh,KUBEBUILDER_ASSETS=$$(scripts/install-kubernetes.sh)) dotnet bench/Fabric.Bench/bin/Release/net10.0/Fabric.Bench.dll $(or $(ONLY),all)

.PHONY: picture
picture: ## Update the README's screenshot of the web UI, from the journals of a lab with real nodes
	@scripts/test.sh --all --again web-ui
	@install -m 644 TestResults/pictures/page.png docs/page.png

.PHONY: profile
profile: node-deps build ## Record what the command and the web UI compile while they run, for later builds to do it ahead
	@$(MAKE) --no-print-directory -s node-deps K8S=1 $(DEMO)
	@scripts/profile.sh

DEMO := tests/Fabric.Demo/bin/Release/net10.0/Fabric.Demo.dll
# To find out by itself that nothing has changed takes dotnet several seconds. It leaves a file as it is that would be the same.
$(DEMO): $(call sources,tests/Fabric.Demo tests/Fabric.Lab tests/Fabric.KubernetesApi $(SHARED)) $(wildcard tests/Fabric.Lab/*.proto) \
  tests/Fabric.Node.Tests/Endpoints/AdminClient.cs tests/Directory.Build.props $(COMMON)
	@$(STEP) 'building the demo' $(DOTNET) build tests/Fabric.Demo -c Release -v q --nologo
	@touch $@

# In a guest, compiling at run time would cost more than compiling ahead. A demo that is kept offers the web UI.
DEMO_SHIPS = $(if $(KEEP),$(BINARIES),$(if $(KERNEL),out/fabric-cni out/fabric-node out/fabric))

.PHONY: demo
demo: ## With K8S=1 KEEP=1, start the tutorial's Kubernetes cluster. Else a tour of three nodes (K8S=1: with containerd; KERNEL=1: dual stack on the kernel datapath; COMPAT=1: in other plugins' place; STORE=etcd; KEEP=1: leave it running)
ifneq ($(PLAYGROUND),)
	$(if $(KERNEL)$(COMPAT)$(STORE),$(error K8S=1 KEEP=1 starts the playground, which takes none of KERNEL, COMPAT and STORE: leave them out))
	@NATIVE=$(NATIVE) scripts/playground.sh
else
ifneq ($(DEMO_SHIPS),)
	@$(MAKE) --no-print-directory -s node-deps $(DEMO_SHIPS) $(DEMO)
else
	@scripts/demo-programs.sh $(NODE_PACKAGES)
	@$(MAKE) --no-print-directory -s out/fabric-cni
	@install -m 755 out/fabric-cni out/demo/
endif
ifneq ($(KERNEL),)
	@scripts/test-kernel.sh dotnet $(DEMO) --kernel
else
	@$(if $(DEMO_SHIPS),,LAB_PROGRAMS=out/demo) dotnet $(DEMO) $(if $(COMPAT),--compat,$(if $(K8S),--kubernetes,$(if $(KEEP),--keep) $(if $(STORE),--store=$(STORE))))
endif
endif

# Not out/fabric-image.tar, which people push to their registries: this one may have the slower agent.
out/playground-image.tar: $(BINARIES) $(wildcard scripts/*.sh)
	@IMAGE=fabric:dev IMAGE_FILE=$@ $(STEP) 'building the image' scripts/image.sh

.PHONY: upgrade
upgrade: node-deps build ## Go from the agent of FROM=REVISION to this one and back, node by node under traffic
	@scripts/upgrade.sh $(FROM)

.PHONY: down
down: ## Remove the playground, and what a kept demo left
	@if [ ! -e $(DEMO) ]; then $(MAKE) --no-print-directory -s $(DEMO); fi
	@dotnet $(DEMO) --down

.PHONY: clean
clean: ## Delete everything that was built in this checkout (tools and results in ~/.cache/fabric stay)
	@rm -rf out TestResults
	@find src tests bench \( -name bin -o -name obj \) -type d -prune -exec rm -rf {} +

.PHONY: docs
docs: ## Generate docs/reference, the chart's schema and the vocabulary of redaction from the code
	@FABRIC_WRITE_REFERENCE=1 $(STEP) 'generating the reference' dotnet test tests/Fabric.Cli.Tests -c Release --filter FullyQualifiedName~ReferenceTests
	@FABRIC_WRITE_REFERENCE=1 $(STEP) 'generating the vocabulary of redaction' dotnet test tests/Fabric.Tidy --filter FullyQualifiedName~VocabularyTests

.PHONY: manifests
manifests: ## Render the manifests in k8s/ from the Helm chart (installs Helm and kubectl if they are missing)
	@scripts/manifests.sh

.PHONY: image
image: ## Build the OCI images out/fabric{,-ovs,-frr}-image.tar (IMAGE=, OVS_IMAGE=, FRR_IMAGE= name them), and their SBOMs
	@$(MAKE) --no-print-directory build BESIDE_AGENT=daemon-images
	@scripts/image.sh $(ARCH)

.PHONY: daemon-images
daemon-images:
	@scripts/ovs-image.sh $(ARCH)
	@scripts/frr-image.sh $(ARCH)

.PHONY: package
package: build ## Build out/fabric-node_*.deb, a Debian package with agent, CNI plugin, command and the .NET runtime
	@scripts/package.sh $(ARCH)

# For the test runner: image and package, but only if something has changed. Quick compression is enough there.
IMAGES := $(OUT)/fabric-image.tar $(OUT)/fabric-ovs-image.tar $(OUT)/fabric-frr-image.tar
PACKED := $(BINARIES) $(wildcard scripts/*.sh packaging/*)
$(IMAGES):
$(OUT)/.test-images: $(PACKED) $(IMAGES)
	@$(STEP) 'building the images for $(ARCH)' $(MAKE) image
	@touch $@

$(OUT)/.test-package: $(PACKED)
	@DPKG_DEB_COMPRESSOR_LEVEL=0 $(STEP) 'building the package for $(ARCH)' $(MAKE) package
	@touch $@

.PHONY: release
release: ## Build all files of a release and their checksums in out/release (REGISTRY= is where its images will be; UNTESTED=1: without a green make test-release)
	@scripts/release.sh "$(REGISTRY)"
