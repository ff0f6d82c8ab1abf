version: "2"

run:
  build-tags: [e2e, grafana]

linters:
  default: none
  enable: [errcheck, govet, ineffassign, lll, nolintlint, staticcheck, unused]
  settings:
    errcheck:
      exclude-functions:
        # Deferred cleanup, after the result is known.
        - (*go.etcd.io/bbolt.Tx).Rollback
        - (*github.com/tradepost-crm/tradepost/store/internal/kv.Tx).Rollback
        - (*github.com/tradepost-crm/tradepost/store.transaction).Rollback
        - (*github.com/tradepost-crm/tradepost/app/importer.fileTable).release
        # A failed response cannot be reported to the client.
        - (*github.com/tradepost-crm/tradepost/server/httpapi.exchange).Write
        # Never fails.
        - (*math/rand/v2.ChaCha8).Read
    lll:
      line-length: 160 # the limit; aim for 120
      tab-width: 4
    nolintlint:
      require-explanation: true
      require-specific: true
    staticcheck:
      checks: [all, -QF*, -ST1000, -ST1003, -ST1020, -ST1021, -ST1022]
  exclusions:
    presets: [std-error-handling]
    rules:
      - linters: [lll] # a struct tag cannot be wrapped
        source: '`\w+:".*"`$'
      - linters: [lll] # test data
        path: _test\.go$
        source: '"([^"\\]|\\.){100,}"|`[^`]{100,}`'

formatters:
  enable: [gofmt, goimports]
  settings:
    goimports:
      local-prefixes: [github.com/tradepost-crm/tradepost]

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
