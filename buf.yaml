version: v2
modules:
  - path: proto
lint:
  use:
    - STANDARD
  ignore_only:
    # proto/runnel is what users see; what nodes say to each other lies beside it.
    PACKAGE_DIRECTORY_MATCH:
      - proto/node
      - proto/mirror
    # What the Raft streams carry is no request and no response.
    RPC_REQUEST_STANDARD_NAME:
      - proto/node/v1/raft.proto
    RPC_RESPONSE_STANDARD_NAME:
      - proto/node/v1/raft.proto
    RPC_REQUEST_RESPONSE_UNIQUE:
      - proto/node/v1/raft.proto
breaking:
  use:
    - FILE
