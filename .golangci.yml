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
          msg: wait for a condition, or use internal/process/sleep, which honors the context
        - pattern: ^time\.ParseDuration$
          msg: use internal/parse/timetext, which also accepts days
        - pattern: ^(pgx\.(Connect|ParseConfig)|pgxpool\.(New|ParseConfig)|sql\.Open)$
          msg: use internal/process/pgsession, which detects dead peers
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
    # Outside tests, imports go only down this list, which is the code map of ARCHITECTURE.md:
    #   cmd, examples, deploy, the root package, internal/services, compensator, consumers,
    #   internal/console, internal/outcomes, internal/ops, internal/recovery,
    #   debezium,
    #   internal/destinations, internal/store, internal/saga, internal/cdc, internal/sources,
    #   producer,
    #   internal/kafka, internal/embedded,
    #   schemas, docs,
    #   internal/wording, internal/process, internal/parse
    # Each rule is named after the directory that it protects. Nothing can import examples, which is a module of programs.
    depguard:
      rules:
        # The upper half of the list. Only the directories in a rule may import its directory.
        cmd:
          files: ["!${base-path}/{test,cmd}/**", "!$test"]
          deny: [{pkg: github.com/ebbline/ebb/cmd, desc: imports go down}]
        deploy:
          files: ["!${base-path}/{test,cmd,examples,deploy}/**", "!$test"]
          deny: [{pkg: github.com/ebbline/ebb/deploy, desc: imports go down}]
        root:
          files: ["!${base-path}/{test,cmd,examples}/**", "!$test"]
          deny: [{pkg: github.com/ebbline/ebb$, desc: imports go down}]
        services:
          files: ["!${base-path}/{test,cmd,examples,deploy,internal/services}/**", "!${base-path}/*.go", "!$test"]
          deny: [{pkg: github.com/ebbline/ebb/internal/services, desc: imports go down}]
        compensator:
          files: ["!${base-path}/{test,cmd,examples,deploy,internal/services,compensator}/**", "!${base-path}/*.go", "!$test"]
          deny: [{pkg: github.com/ebbline/ebb/compensator, desc: imports go down}]
        consumers:
          files: ["!${base-path}/{test,cmd,examples,deploy,internal/services,compensator,consumers}/**", "!${base-path}/*.go", "!$test"]
          deny: [{pkg: github.com/ebbline/ebb/consumers, desc: imports go down}]
        console:
          files: ["!${base-path}/{test,cmd,examples,deploy,internal/services,compensator,consumers,internal/console}/**", "!${base-path}/*.go", "!$test"]
          deny: [{pkg: github.com/ebbline/ebb/internal/console, desc: imports go down}]
        outcomes:
          files: ["!${base-path}/{test,cmd,examples,deploy,internal/services,compensator,consumers,internal/{console,outcomes}}/**", "!${base-path}/*.go", "!$test"]
          deny: [{pkg: github.com/ebbline/ebb/internal/outcomes, desc: imports go down}]
        ops:
          files: ["!${base-path}/{test,cmd,examples,deploy,internal/services,compensator,consumers,internal/{console,outcomes,ops}}/**", "!${base-path}/*.go", "!$test"]
          deny: [{pkg: github.com/ebbline/ebb/internal/ops, desc: imports go down}]
        recovery:
          files: ["!${base-path}/{test,cmd,examples,deploy,internal/services,compensator,consumers,internal/{console,outcomes,ops,recovery}}/**", "!${base-path}/*.go", "!$test"]
          deny: [{pkg: github.com/ebbline/ebb/internal/recovery, desc: imports go down}]
        debezium:
          files: ["!${base-path}/{test,cmd,examples,deploy,internal/services,compensator,consumers,debezium,internal/{console,outcomes,ops,recovery}}/**", "!${base-path}/*.go", "!$test"]
          deny: [{pkg: github.com/ebbline/ebb/debezium, desc: imports go down}]
        destinations:
          files: ["!${base-path}/{test,cmd,examples,deploy,internal/services,compensator,consumers,debezium,internal/{console,outcomes,ops,recovery,destinations}}/**", "!${base-path}/*.go", "!$test"]
          deny: [{pkg: github.com/ebbline/ebb/internal/destinations, desc: imports go down}]

        # The lower half. The directories in a rule must not import its directory.
        store:
          files: ["${base-path}/{producer,schemas,docs,internal/{saga,cdc,sources,kafka,embedded,wording,process,parse}}/**", "!$test"]
          deny: [{pkg: github.com/ebbline/ebb/internal/store, desc: imports go down}]
        saga:
          files: ["${base-path}/{producer,schemas,docs,internal/{cdc,sources,kafka,embedded,wording,process,parse}}/**", "!$test"]
          deny: [{pkg: github.com/ebbline/ebb/internal/saga, desc: imports go down}]
        cdc:
          files: ["${base-path}/{producer,schemas,docs,internal/{sources,kafka,embedded,wording,process,parse}}/**", "!$test"]
          deny: [{pkg: github.com/ebbline/ebb/internal/cdc, desc: imports go down}]
        sources:
          files: ["${base-path}/{producer,schemas,docs,internal/{kafka,embedded,wording,process,parse}}/**", "!$test"]
          deny: [{pkg: github.com/ebbline/ebb/internal/sources, desc: imports go down}]
        producer:
          files: ["${base-path}/{schemas,docs,internal/{kafka,embedded,wording,process,parse}}/**", "!$test"]
          deny: [{pkg: github.com/ebbline/ebb/producer, desc: imports go down}]
        kafka:
          files: ["${base-path}/{schemas,docs,internal/{embedded,wording,process,parse}}/**", "!$test"]
          deny: [{pkg: github.com/ebbline/ebb/internal/kafka, desc: imports go down}]
        embedded:
          files: ["${base-path}/{schemas,docs,internal/{wording,process,parse}}/**", "!$test"]
          deny: [{pkg: github.com/ebbline/ebb/internal/embedded, desc: imports go down}]
        schemas:
          files: ["${base-path}/{docs,internal/{wording,process,parse}}/**", "!$test"]
          deny: [{pkg: github.com/ebbline/ebb/schemas, desc: imports go down}]
        docs:
          files: ["${base-path}/internal/{wording,process,parse}/**", "!$test"]
          deny: [{pkg: github.com/ebbline/ebb/docs, desc: imports go down}]
        wording:
          files: ["${base-path}/internal/{process,parse}/**", "!$test"]
          deny: [{pkg: github.com/ebbline/ebb/internal/wording, desc: imports go down}]
        process:
          files: ["${base-path}/internal/parse/**", "!$test"]
          deny: [{pkg: github.com/ebbline/ebb/internal/process, desc: imports go down}]

        # Additional rules.
        test:
          files: ["!${base-path}/test/**", "!$test"]
          deny: [{pkg: github.com/ebbline/ebb/test, desc: only tests import test helpers}]
        embedded-servers:
          files: ["!${base-path}/{test,cmd,consumers/consumertest,internal/embedded}/**", "!$test"]
          deny:
            - {pkg: github.com/ebbline/ebb/internal/embedded/kafkaserver, desc: only commands and tests start servers}
            - {pkg: github.com/ebbline/ebb/internal/embedded/pgserver, desc: only commands and tests start servers}
        order-service:
          files: ["${base-path}/{compensator,consumers,debezium,internal}/**", "!$test"]
          deny:
            - {pkg: github.com/ebbline/ebb/producer/sample, desc: the engine knows the sample only as a source}
            - {pkg: github.com/ebbline/ebb/internal/embedded/simulator, desc: the engine knows the simulator only as a destination}
        sample-handler-uses-the-public-api:
          files: ["${base-path}/consumers/inventory/**", "!$test"]
          list-mode: strict
          allow: [$gostd, github.com/ebbline/ebb/consumers$, github.com/ebbline/ebb/consumers/inventory$]
        pure:
          files: ["${base-path}/internal/saga/**", "${base-path}/producer/sample/order/*.go", "!$test"]
          list-mode: strict
          allow: [$gostd, github.com/ebbline/ebb/internal/wording$] # wording names the statuses, and is pure too
        wording-has-no-io:
          files: ["${base-path}/internal/ops/explain/*.go"]
          deny:
            - {pkg: context, desc: package inspect reads the facts}
            - {pkg: github.com/jackc/pgx, desc: package inspect reads the facts}
        outbox-is-a-leaf:
          files: ["${base-path}/producer/outbox/*.go", "!$test"]
          list-mode: strict
          allow: [$gostd, github.com/jackc/pgx/v5, github.com/google/uuid]
        avro-only-in-schemas:
          files: ["!${base-path}/{schemas,internal/embedded/kafkaserver}/**"]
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
      - path: (_test\.go|^(test|examples|internal/process/pgsession|internal/embedded/pgserver)/)
        linters: [forbidigo]
        text: pgsession
      - path: (_test\.go|^test/|^internal/process/\w+\.go) # not its subpackages
        linters: [forbidigo]
        text: process\.Kafka
      - path: ^internal/parse/timetext/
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
