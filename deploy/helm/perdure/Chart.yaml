apiVersion: v2
name: perdure
description: A durable-execution server that is wire-compatible with Restate
type: application
version: 0.4.0
appVersion: 0.4.0
kubeVersion: ">=1.27.0-0"
