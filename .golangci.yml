version: "2"
linters:
  enable:
    - depguard
    - errorlint
    - forbidigo
    - gocritic
    - lll
    - misspell
    - nolintlint
    - revive
    - unconvert
    - unparam
  settings:
    staticcheck:
      checks: [all, -QF*, -ST1000, -S1005]
    lll:
      line-length: 140
    misspell:
      locale: US
      ignore-rules: [agregate] # a deliberate typo in a test
    forbidigo:
      analyze-types: true # match methods and aliased imports
      forbid:
        - pattern: ^avro\..*(Unmarshal|Decode|Read)
          pkg: ^github\.com/hamba/avro/v2$
          msg: hamba's decoders are unsafe on untrusted input; decode with twmb/avro (see SECURITY.md)
        - pattern: ^time\.Sleep$
          msg: wait for a condition, or use internal/sleep, which honors the context
        - pattern: ^time\.ParseDuration$
          msg: use internal/timetext, which also accepts days
        - pattern: ^(pgx\.(Connect|ParseConfig)|pgxpool\.(New|ParseConfig)|sql\.Open)$
          msg: use internal/pgsession, which detects dead peers
        - pattern: ^kgo\.NewClient$
          msg: use process.Kafka, which applies the configured TLS and SASL options
    revive:
      rules:
        - name: exported
          arguments: [disableStutteringCheck]
        - name: var-naming
        - name: receiver-naming
        - name: context-as-argument
        - name: error-naming
    # Imports go down this list only:
    #   cmd, console, outcomes, ops, recovery, compensator, consumers, store, saga, debezium, producer, sources, kafka,
    #   embedded, schemas, internal
    # Each rule lists the allowed importers of a directory. deploy/ and examples/ hold programs; test/ may import anything.
    # consumers/consumertest runs `ebb test` for other modules, so it imports what that command does.
    depguard:
      rules:
        cmd:
          files: ["!${base-path}/{cmd,test}/**", "!$test"]
          deny: [{pkg: github.com/ebbline/ebb/cmd, desc: imports go down}]
        console:
          files: ["!${base-path}/{cmd,deploy,examples,test,console}/**", "!$test"]
          deny: [{pkg: github.com/ebbline/ebb/console, desc: imports go down}]
        outcomes:
          files: ["!${base-path}/{cmd,deploy,examples,test,console,outcomes}/**", "!$test"]
          deny: [{pkg: github.com/ebbline/ebb/outcomes, desc: imports go down}]
        ops:
          files: ["!${base-path}/{cmd,deploy,examples,test,console,outcomes,ops,consumers/consumertest}/**", "!$test"]
          deny: [{pkg: github.com/ebbline/ebb/ops, desc: imports go down}]
        recovery:
          files: ["!${base-path}/{cmd,deploy,examples,test,console,outcomes,ops,recovery}/**", "!$test"]
          deny: [{pkg: github.com/ebbline/ebb/recovery, desc: imports go down}]
        compensator:
          files: ["!${base-path}/{cmd,deploy,examples,test,console,outcomes,ops,recovery,compensator}/**", "!$test"]
          deny: [{pkg: github.com/ebbline/ebb/compensator, desc: imports go down}]
        consumers:
          files: ["!${base-path}/{cmd,deploy,examples,test,console,outcomes,ops,recovery,compensator,consumers}/**", "!$test"]
          deny: [{pkg: github.com/ebbline/ebb/consumers, desc: imports go down}]
        store:
          files: ["!${base-path}/{cmd,deploy,examples,test,console,outcomes,ops,recovery,compensator,consumers,store}/**", "!$test"]
          deny: [{pkg: github.com/ebbline/ebb/store, desc: imports go down}]
        saga:
          files: ["!${base-path}/{cmd,deploy,examples,test,console,outcomes,ops,recovery,compensator,consumers,store,saga}/**", "!$test"]
          deny: [{pkg: github.com/ebbline/ebb/saga, desc: imports go down}]
        debezium:
          files: ["!${base-path}/{cmd,deploy,examples,test,console,outcomes,ops,recovery,compensator,consumers,store,saga,debezium}/**", "!$test"]
          deny: [{pkg: github.com/ebbline/ebb/debezium, desc: imports go down}]
        producer:
          files: ["!${base-path}/{cmd,deploy,examples,test,console,outcomes,ops,recovery,compensator,consumers,store,saga,debezium,producer}/**", "!$test"]
          deny: [{pkg: github.com/ebbline/ebb/producer, desc: imports go down}]
        sources:
          files: ["${base-path}/{kafka,embedded,schemas,internal}/**", "!$test"]
          deny: [{pkg: github.com/ebbline/ebb/sources, desc: imports go down}]
        kafka:
          files: ["${base-path}/{embedded,schemas,internal}/**", "!$test"]
          deny: [{pkg: github.com/ebbline/ebb/kafka, desc: imports go down}]
        embedded:
          files: ["!${base-path}/{cmd,test,embedded,consumers/consumertest}/**", "!$test"]
          deny:
            - {pkg: github.com/ebbline/ebb/embedded/kafkaserver, desc: only commands and tests start servers}
            - {pkg: github.com/ebbline/ebb/embedded/pgserver, desc: only commands and tests start servers}
        internal:
          files: ["${base-path}/internal/**", "!$test"]
          list-mode: lax
          allow: [github.com/ebbline/ebb/internal]
          deny: [{pkg: github.com/ebbline/ebb, desc: helpers import other helpers only}]
        test:
          files: ["!${base-path}/test/**", "!$test"]
          deny: [{pkg: github.com/ebbline/ebb/test, desc: only tests import test helpers}]

        # Additional rules.
        order-service:
          files: ["${base-path}/{console,outcomes,ops,recovery,compensator,consumers,store,saga,debezium,sources}/**", "!$test"]
          list-mode: lax
          allow: [github.com/ebbline/ebb/producer/outbox]
          deny:
            - {pkg: github.com/ebbline/ebb/producer, desc: the engine knows the sample only as a source}
            - {pkg: github.com/ebbline/ebb/embedded/simulator, desc: the engine knows the simulator only as a destination}
        sample-handler-uses-the-public-api:
          files: ["${base-path}/consumers/inventory/**", "!$test"]
          list-mode: strict
          allow: [$gostd, github.com/ebbline/ebb/consumers$, github.com/ebbline/ebb/consumers/inventory$]
        pure:
          files: ["${base-path}/saga/**", "${base-path}/producer/order/*.go", "!$test"]
          list-mode: strict
          allow: [$gostd, github.com/ebbline/ebb/internal/wording] # wording names the statuses, and is pure too
        wording-has-no-io:
          files: ["${base-path}/ops/explain/*.go"]
          deny:
            - {pkg: context, desc: package inspect reads the facts}
            - {pkg: github.com/jackc/pgx, desc: package inspect reads the facts}
        outbox-is-a-leaf:
          files: ["${base-path}/producer/outbox/*.go", "!$test"]
          list-mode: strict
          allow: [$gostd, github.com/jackc/pgx/v5, github.com/google/uuid]
        avro-only-in-schemas:
          files: ["!${base-path}/{schemas,embedded/kafkaserver}/**"]
          deny:
            - {pkg: github.com/twmb/avro, desc: package schemas is the only one that knows Avro}
        hamba-only-in-schemas:
          files: ["!${base-path}/schemas/**"]
          deny: [{pkg: github.com/hamba/avro, desc: encode events with package schemas}]
        hamba-subpackages:
          deny: [{pkg: github.com/hamba/avro/v2/, desc: "ocf, registry and soe wrap hamba's unsafe decoders (see SECURITY.md)"}]
  exclusions:
    presets: [std-error-handling, common-false-positives]
    rules:
      - path: _test\.go
        linters: [unparam, gocritic]
      - path: (_test\.go|^(test|examples|internal/pgsession|embedded/pgserver)/)
        linters: [forbidigo]
        text: pgsession
      - path: (_test\.go|^(test|internal/process)/)
        linters: [forbidigo]
        text: process\.Kafka
      - path: ^internal/timetext/
        linters: [forbidigo]
        text: timetext
      - source: 'help:"' # struct tags cannot be wrapped
        linters: [lll]
      - path: _test\.go
        source: '`|^ ' # fixtures in raw strings
        linters: [lll]
      - path: _gen\.go
        linters: [revive, gocritic]
formatters:
  enable: [gofmt]
