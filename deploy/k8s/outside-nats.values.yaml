# The chart's values for quorate.yaml. They match the manifest of 0.1.0, and the names in NATS's own Helm chart.
externalNats:
  servers:
    - nats://nats-0.nats-headless:4222
    - nats://nats-1.nats-headless:4222
    - nats://nats-2.nats-headless:4222
  existingSecret: quorate-nats
