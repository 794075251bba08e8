servers: nats://127.0.0.1:4222
inbox-prefix: _INBOX.quorate.admin
nats-user: quorate-admin
nats-password: cefec71bfaaedc0836e1f3cab450965d9760076208193f22
cluster-name: quorate
user: root
password: 64eef76bf20a095a54328e9a78268289896c1d4f2b0d1eec
