# Go 1.26 and Node.js 20.19 with npm are needed. `make demo` runs a cluster on this machine; `make test` is what CI runs.
GO      ?= go
TOOL     = $(GO) tool -modfile=tools/go.mod
PACKAGES = ./...
FUZZTIME ?= 10s
VERSION ?= $(shell git describe --tags --always --dirty 2>/dev/null || echo unknown)

.PHONY: all build packages image web demo test test-web screenshots proof check check-web format vet lint layers dashboards race mutants fuzz sim bench bench-web clean

all: check test

build: web
	CGO_ENABLED=0 $(GO) build -trimpath -ldflags "-X main.version=$(VERSION)" -o tradepost ./cmd/tradepost

# A deb and an rpm in dist/; GOARCH=arm64 for another processor. Without a tag, versions rise with the commits.
NFPM ?= env -u GOARCH $(GO) run github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.48.0
PACKAGE_VERSION ?= $(subst -,.,$(patsubst v%,%,$(shell git describe --tags --match 'v[0-9]*' 2>/dev/null || echo 0.0.$$(git rev-list --count HEAD))))
packages: build
	mkdir -p dist
	for kind in deb rpm; do \
	  PACKAGE_VERSION=$(PACKAGE_VERSION) PACKAGE_ARCH=$$($(GO) env GOARCH) $(NFPM) package -f packaging/nfpm.yaml -p $$kind -t dist || exit 1; \
	done

# The container image tradepost:VERSION, by docker, podman or buildah.
BUILDER ?= docker
CA_BUNDLE ?= /etc/ssl/certs/ca-certificates.crt
image: build
	mkdir -p dist/image/writable/tmp dist/image/writable/var/lib/tradepost
	install -m 0755 tradepost dist/image/
	install -m 0644 $(CA_BUNDLE) dist/image/ca-certificates.crt
	$(BUILDER) build -f packaging/Containerfile -t tradepost:$(VERSION) dist/image

# The browser app. npm fetches what it is built with; the files go into the program.
web: web/dist/index.html

web/node_modules/.package-lock.json: web/package-lock.json
	cd web && npm ci --no-audit --no-fund

web/dist/index.html: web/node_modules/.package-lock.json $(shell find web/src web/public web/index.html web/*.ts web/*.json -type f 2>/dev/null)
	cd web && npm run build

# make demo          a cluster that keeps running; make demo STORY=1 runs the story and exits
demo: build
	./tradepost dev $(if $(STORY),--story) $(DEMOFLAGS)

# Tests make many small clusters that live for seconds: collecting garbage less often saves time.
test: web
	GOGC=400 $(GO) test -vet=off -timeout 25m $(PACKAGES) # make vet looks at them
	cd openidtest && $(GO) test ./...
	cd web && npm test

# Only the browser app, in Chromium and before a cluster of its own.
test-web: web
	cd web && npm test

# Pictures of every main page, desktop and phone, light and dark, in web/screenshots.
screenshots: web
	cd web && SCREENSHOTS=screenshots npm test -- test/pages.test.ts

# What docs/security.md promises, shown: sealed numbers that are on no disk, an erasure, rights by
# every way and a leak that was put in, and a witness that was changed.
proof:
	$(GO) test -count 1 -v -run 'TestSealed_OnNoDisk|TestRights_EveryChannelAgrees|TestVerify_Finds|TestAudit_Proof' ./processtest ./httpapi ./audit ./cmd/tradepost

check: format vet lint layers dashboards check-web

# Extracting finds texts that are in no catalogue yet; compiling fails for each that is not translated.
check-web: web/node_modules/.package-lock.json
	cd web && npm run check

format:
	@out=$$(gofmt -l .); if [ -n "$$out" ]; then echo "not formatted (run: gofmt -w .):"; echo "$$out"; exit 1; fi

vet:
	$(GO) vet $(PACKAGES)

lint:
	$(TOOL) staticcheck $(PACKAGES)

layers:
	$(GO) test -run 'TestLayers|TestPackageDocs' .

# The generated dashboards against Grafana's schemas.
dashboards:
	$(GO) test -tags grafana -run TestDashboards_Schema ./monitor

race:
	$(GO) test -race -timeout 40m $(PACKAGES)

# Every bug that is put in on purpose must be noticed; make test tries one of each package.
mutants:
	$(GO) test -count 1 -timeout 1h -v -run TestMutants ./mutanttest -all

# Every fuzz target of every package, FUZZTIME each.
fuzz:
	@for pkg in $$($(GO) list $(PACKAGES)); do \
	  for f in $$($(GO) test -list '^Fuzz' $$pkg | grep '^Fuzz'); do \
	    echo "== $$pkg $$f"; $(GO) test -run '^$$' -fuzz "^$$f$$" -fuzztime $(FUZZTIME) $$pkg || exit 1; \
	  done; \
	done

# make sim SEED=n SEEDS=k   histories of whole clusters in one goroutine, and 20 (HISTORIES) of whole nodes in virtual time
# A world is small and lives for a second: collecting garbage less often saves a fifth of the time.
sim:
	GOGC=400 $(GO) test -count 1 -v -timeout 3h -run 'TestSeeds|TestFixedSeeds' ./sim -seed $(or $(SEED),1) -seeds $(or $(SEEDS),20)
	GOGC=400 $(GO) test -count 1 -timeout 3h -run 'TestScripts|TestHistories' ./clustertest -seed $(or $(SEED),1) -seeds $(or $(HISTORIES),20)

bench:
	cd bench && $(GO) run . $(BENCHFLAGS)

# How fast the browser app answers before a node with 500,000 records. The first run fills the node.
bench-web: web
	cd web && npm run bench

clean:
	rm -rf tradepost dist web/dist/*
