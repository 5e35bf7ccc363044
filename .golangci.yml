# The linter takes the small matters off people's minds. That imports point down only is a test, internal/lint.
version: "2"
run:
  build-tags: [accept, aged, cluster, compare, conform, migration] # the tests that drive the built program
linters:
  default: none
  enable: [bodyclose, contextcheck, depguard, errcheck, errname, errorlint, exhaustive, fatcontext, govet,
    ineffassign, misspell, modernize, nilerr, noctx, nolintlint, revive, sloglint, staticcheck, unconvert,
    unparam, unused, usetesting, wastedassign]
  settings:
    depguard:
      rules:
        cores-are-pure:
          files: ["**/internal/raft/raftgroup/core/**", "!$test"]
          deny:
            - { pkg: net, desc: "cores take input as values; the shell owns sockets" }
            - { pkg: os, desc: "cores take input as values; the shell owns files" }
            - { pkg: time$, desc: "cores count ticks; the shell owns clocks" }
        decisions-are-pure:
          files: ["**/internal/store/access/**", "**/internal/cluster/layout/**", "!$test"]
          deny:
            - { pkg: net$, desc: "decisions take input as values" }
            - { pkg: os, desc: "decisions take input as values" }
            - { pkg: grange/internal/lib/kv, desc: "decisions hold no state: the caller reads it" }
            - { pkg: grange/internal/raft/raftgroup, desc: "decisions hold no state: the caller reads it" }
        blocks-and-workers-know-no-groups:
          files: ["**/internal/cluster/block/**", "**/internal/lib/worker/**", "!$test"]
          deny:
            - { pkg: grange/internal/raft/raftgroup, desc: "blocks are not replicated by consensus, and workers run steps" }
        http-is-for-frontends:
          files: ["**/internal/cluster/{replica,catalog,index,block,repair}/**", "**/internal/{store,association}/**",
            "**/internal/{lib/worker,web/site,identity/people,mail/mailbox,calendar}/**",
            "!**/internal/{store/access,store/accesslog,store/notify,calendar/caldav}/**", "!$test"]
          deny:
            - { pkg: net/http, desc: "a service decides and the store keeps; a frontend speaks the protocol" }
        tracing-stays-in-its-place:
          files: ["**", "!**/internal/lib/trace/**", "!$test"]
          deny:
            - { pkg: go.opentelemetry.io, desc: "use package trace: OpenTelemetry is behind it" }
        pebble-stays-in-its-places:
          files: ["**", "!**/internal/lib/kv/**", "!**/internal/cluster/block/disk/**", "!**/internal/lib/pebblesched/**",
            "!**/internal/node/**", "!**/internal/cluster/diskspace/**", "!**/internal/lib/ballast/**", "!$test"]
          deny:
            - { pkg: github.com/cockroachdb/pebble, desc: "use package kv: Pebble is behind it" }
    # Closing what was only read loses nothing, nor does closing a batch: Commit told what became of it.
    errcheck: { exclude-functions: [fmt.Fprint, fmt.Fprintf, fmt.Fprintln,
      (io.ReadCloser).Close, (grange/internal/lib/kv.WriteBatch).Close] }
    exhaustive: { default-signifies-exhaustive: true }
    misspell: { ignore-rules: [thrid] } # Gmail's X-GM-THRID
    nolintlint: { require-explanation: true, require-specific: true }
    revive: { rules: [ {name: context-as-argument}, {name: error-naming}, {name: exported},
      {name: package-comments}, {name: receiver-naming}, {name: var-naming} ] }
    # QF are quick fixes: matters of taste that an editor offers. The others are golangci-lint's own defaults.
    staticcheck: { checks: [all, -QF*, -ST1000, -ST1003, -ST1016, -ST1020, -ST1021, -ST1022] }
    sloglint: { attr-only: true, static-msg: true, key-naming-case: snake }
  exclusions: { generated: strict, rules: [
    { path: _test\.go, linters: [errcheck, unparam] },
    # What a part tells by an event belongs to no request, so node logs it without a request's context; and what the
    # commands start outlives the step that starts it.
    { path: internal/node/, linters: [contextcheck] }, { path: internal/cli/, linters: [contextcheck] },
    # The same holds for the goroutines of the shell around consensus, and for connections that outlive a request.
    { path: internal/raft/raftgroup/, linters: [contextcheck] }, { path: internal/raft/transport/, linters: [contextcheck] },
    # And for disk probes and pooled connections. Shared barriers end with their request, not with the caller of Start.
    { path: internal/(cluster/diskspace|web/upstream|lib/barrier)/, linters: [contextcheck] },
    # And for the parts of a node that log events or wait on its life cycle.
    { path: internal/(cluster/localgroups|cluster/peers|ops/reachability)/, linters: [contextcheck] },
    # An operation of the busy day ends when its site leaves, not with the schedule that has started it.
    { path: test/busyday/, linters: [contextcheck] },
    # A test ends its sockets itself; geonet, a tool for tests, lives as long as its network.
    { path: _test\.go, linters: [noctx] }, { path: test/geonet/, linters: [noctx] },
    # Actions have the names that AWS gave them.
    { path: internal/store/access/action\.go, text: var-naming },
    # The values of an enumeration are explained as "Name: meaning".
    { text: comment on exported const .* should be of the form, linters: [revive] } ] }
formatters:
  enable: [gofumpt, goimports]
  settings: { gofumpt: { module-path: grange }, goimports: { local-prefixes: [grange] } }
