apiVersion: v2
name: runnel
description: Self-hosted, replicated Amazon Kinesis Data Streams and Firehose
type: application
version: 0.4.0
appVersion: 0.4.0
kubeVersion: ">=1.27.0-0"
home: https://github.com/runnel-io/runnel
