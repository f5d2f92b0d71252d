apiVersion: v2
name: kvorum
description: A replicated, durable key-value server that speaks the Redis protocol
type: application
# The build takes the version of the program, the library and the package from this line.
version: &version "2.0.0"
appVersion: *version
kubeVersion: ">=1.27.0-0"
keywords: [database, key-value, raft, redis]
