# `make` lists the targets. Each one installs what it needs.
.DEFAULT_GOAL := help
.PHONY: help setup setup-tests setup-install setup-aws require-debian up container down status check test test-life test-power test-slow test-full test-status test-all list-tests require-proof test-vm test-arm64 test-conformance bench bench-network bench-growth bench-assess bench-backup drills docs lock newer release record-release site pictures screenshots fmt clean
MAKEFLAGS += --no-print-directory
# Chooses among the tests of a target: docs/development/testing.md.
export ONLY MINUTES
TEST = node scripts/run-ts.mjs scripts/test/main.ts
# The setup target of a folder of test/, unless ONLY names other folders.
for-suite = $(if $(filter-out all outdated failed,$(ONLY)),$(if $(filter $1 $1/%,$(ONLY)),setup-$1),setup-$1)

help: ## list these targets
	@echo 'quorate: highly available Kubernetes clusters. Targets:'
	@awk -F ':.*## ' '/^[a-z0-9-]+:.*## / { printf "  make %-15s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)
	@echo 'The command line itself: ./quorate --help'

setup: node_modules/.ready ## install what a cluster needs: npm and Debian packages (root)
	@sh scripts/setup-host.sh

setup-tests: node_modules/.ready ## also install test dependencies, such as a browser
	@sh scripts/setup-host.sh tests

setup-install:
	@sh scripts/setup-host.sh install

setup-aws: node_modules/.ready
	@sh scripts/setup-host.sh aws
	@sh scripts/setup-aws.sh

require-debian:
	@sh scripts/require-debian.sh

up: require-debian setup ## build the demo cluster on this host, or update it (root)
	@./quorate up --cluster demo --yes

container: ## run the demo in a Debian container, for Ubuntu and macOS (Docker)
	@sh scripts/container.sh

down: node_modules/.ready ## remove the demo cluster and its data (root)
	@./quorate down --cluster demo --yes

status: node_modules/.ready ## show the demo cluster on one screen
	@./quorate status --cluster demo

check: node_modules/.ready ## types, lint and unit tests: no root, no network, a few minutes
	@$(TEST) check

test: setup-tests ## run check and the slow unit tests, then the dashboard in a browser, load balancer configuration, and a real cluster (root)
	@$(TEST) check slow browser balancers binaries main

test-life: setup-tests ## the production guide's cluster through the main operations; FROM=STEP starts there, ONLY="STEP..." runs those (root)
	@QUORATE_TEST_STEPS='$(if $(filter all,$(ONLY)),,$(ONLY))' ONLY= $(TEST) life

test-power: setup-tests ## power cuts that lose unsynced data, during and after commands; half an hour (root)
	@$(TEST) power

test-slow: node_modules/.ready ## the unit tests that check leaves out: no root, no network
	@$(TEST) slow

test-full: setup-tests ## prove a commit for a release; takes hours, and resumes; ONLY=all, failed or a test (root)
	@$(TEST) --full

test-status: node_modules/.ready ## show which cluster and VM tests never ran, failed, or are older than the code that they cover
	@$(TEST) --status

test-all: setup-tests $(call for-suite,install) $(call for-suite,aws) ## the other cluster tests, oldest result first; MINUTES=60 limits the time; ONLY=a folder or a test (root)
	@$(TEST) --all

# For .github/workflows/nightly.yml.
list-tests: node_modules/.ready
	@$(TEST) --list

# For .github/workflows/release.yml.
require-proof: node_modules/.ready
	@$(TEST) --proof

test-vm: node_modules/.ready ## the quick start and SSH hosts in QEMU, with Debian's own kernel; run it alone; KVM=1 uses KVM (root)
	@sh scripts/setup-host.sh vm
	@QUORATE_TEST_KVM=$(KVM) $(TEST) vm

test-arm64: node_modules/.ready ## binaries and images for arm64 machines, under qemu-user; adds arm64 to this host's apt (root)
	@sh scripts/setup-host.sh arm64
	@$(TEST) arm64

test-conformance: setup ## Kubernetes' conformance tests on local machines with Cilium; an hour or two, and it resumes (root)
	@$(TEST) conformance

drills: setup ## run all drills on the demo cluster, or those in ARGS; two to three hours (root)
	@./quorate drill run --cluster demo $(or $(ARGS),--all --beyond-tolerance) --yes

bench: setup ## build, outages and upgrade compared with kubeadm, and large clusters (root)
	@node scripts/bench.mjs $(ARGS)

bench-network: setup ## flannel and Cilium: throughput, latency, memory, time to Ready (root)
	@node scripts/run-ts.mjs scripts/bench-network.ts $(ARGS)

bench-growth: node_modules/.ready ## speed and memory of quorate with 10, 100 and 500 machines
	@node scripts/run-ts.mjs scripts/bench-growth.ts $(ARGS)

bench-assess: node_modules/.ready ## CPU time and memory of quorate assess with 500 and 5000 nodes
	@node scripts/run-ts.mjs scripts/bench-assess.ts $(ARGS)

bench-backup: node_modules/.ready ## time and memory of the commands that read a backup; ARGS is a cluster file
	@node scripts/run-ts.mjs scripts/bench-backup.ts $(ARGS)

docs: node_modules/.ready ## generate docs/reference and the JSON Schema
	@node scripts/generate-schema.mjs
	@node scripts/run-ts.mjs scripts/docs/generate.ts

lock: node_modules/.ready ## pin the digests of upstream's downloads, for all listed releases, or the releases and cluster files in ARGS (internet)
	@node scripts/run-ts.mjs scripts/lock/main.ts $(ARGS)

newer: node_modules/.ready ## list the components that have a newer patch release (Go module proxy)
	@node scripts/run-ts.mjs scripts/lock/newer.ts

release: node_modules/.ready ## write archives for Linux and macOS, the npm package, checksums and SBOMs to dist/release
	@node scripts/run-ts.mjs scripts/release/main.ts '$(or $(RELEASE_DIR),dist/release)' '$(NODE_FROM)' $(PLATFORMS)

record-release: node_modules/.ready ## record the current commands and fields as the released interface
	@node scripts/run-ts.mjs scripts/released/main.ts

site: site/.venv/.ready ## build the manual as a web site, which also works without a web server
	@site/.venv/bin/sphinx-build --quiet --fail-on-warning -c site -d dist/site-cache . dist/site
	@echo 'Open dist/site/index.html, or copy dist/site to a web server.'

pictures: site/node_modules/.ready ## draw the diagrams in docs/images from the sources in site/pictures
	@node site/pictures.mjs

screenshots: setup-tests ## render the dashboard, an assessment and a drill report into docs/images
	@QUORATE_SCREENSHOTS=docs/images npx --no-install vitest run --project browser test/dashboard/browser/screenshots.test.ts

fmt: node_modules/.ready ## format the source code
	@npm run --silent format

clean: ## remove build output; caches and clusters stay
	rm -rf dist coverage node_modules site/node_modules site/.venv

# No package needs npm's install scripts.
node_modules/.ready: package-lock.json
	@sh scripts/check-node.sh
	npm ci --ignore-scripts --no-audit --no-fund
	@touch $@

# The pinned packages need Python 3.15.
site/.venv/.ready: site/requirements.txt
	@python3 -m venv site/.venv || { echo 'site: to install what Python lacks, run: apt install python3-venv' >&2; exit 1; }
	@site/.venv/bin/pip install --quiet --disable-pip-version-check --require-hashes -r $<
	@touch $@

site/node_modules/.ready: site/package-lock.json
	@sh scripts/check-node.sh
	npm ci --prefix site --ignore-scripts --no-audit --no-fund
	@touch $@
