apiVersion: v2
name: ternmq
description: TernMQ, a clustered MQTT 3.1, 3.1.1 and 5.0 broker replicated with Raft
type: application
version: 0.9.0
appVersion: "0.9.0"
kubeVersion: ">=1.25.0-0"
keywords: [mqtt, broker, iot]
