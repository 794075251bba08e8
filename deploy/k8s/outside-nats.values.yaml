# The chart's values for quorate.yaml. They match the manifest of 0.1.0, and the names in NATS's own Helm chart.
# Give Quorate's account a route of its own on each server (docs/shared-nats.md): cluster { accounts: [quorate] }
externalNats:
  servers:
    - nats://nats-0.nats-headless:4222
    - nats://nats-1.nats-headless:4222
    - nats://nats-2.nats-headless:4222
  existingSecret: quorate-nats
