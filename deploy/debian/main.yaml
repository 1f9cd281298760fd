# A node on this machine: `busbar tenant add 111122223333 --name shop` makes its first account, and
# `systemctl enable --now busbar@main` starts the node. /usr/share/doc/busbar/docs/operations/installation.md describes how to let other machines reach it.
cell: main
node: node-1
data: /var/lib/busbar/main
listeners:
  - host: 127.0.0.1      # other machines need HTTPS: add `tls` before you change this address
    port: 8080
admin:
  host: 127.0.0.1
  port: 9090
  users:
    - {name: admin, role: operator, tokenFile: /etc/busbar/admin.token}
identities:
  file: /var/lib/busbar/main/identities.json
  sealingKeyFile: /etc/busbar/identities.key
encryption:
  rootKey: {file: /etc/busbar/root.key}   # keep a copy elsewhere: the data and its backups are useless without it
