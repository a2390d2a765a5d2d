# go vet and staticcheck with their default checks. One program runs both, so the sources are type-checked once.
version: "2"
run:
  build-tags: [grpcnotrace, integration, faults, soak, clients, real, release]
linters:
  default: none
  enable: [govet, staticcheck, unused]
  settings:
    staticcheck:
      checks: [all, -QF*, -SA9003, -ST1000, -ST1003, -ST1016, -ST1020, -ST1021, -ST1022, -ST1023]
  exclusions:
    rules:
      # Tests read our CBOR with AWS's decoder. Its successor needs a generated schema for each message.
      - path: _test\.go$
        text: "SA1019: github.com/aws/smithy-go/encoding/cbor"
issues:
  max-issues-per-linter: 0
  max-same-issues: 0
