apiVersion: v2
name: kvorum
description: A replicated, durable key-value server that speaks the Redis protocol
type: application
version: 0.1.0
appVersion: "0.1.0"
kubeVersion: ">=1.27.0-0"
keywords: [database, key-value, raft, redis]
