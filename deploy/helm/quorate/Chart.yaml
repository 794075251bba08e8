apiVersion: v2
name: quorate
description: A strongly consistent, replicated key-value store with etcd's API, on NATS
type: application
version: 0.12.0
appVersion: 0.12.0
kubeVersion: '>=1.30.0-0'
keywords: [etcd, nats, raft, key-value]
