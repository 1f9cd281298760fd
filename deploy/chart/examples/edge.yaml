# An edge of the cell in the namespace `events`. docs/operations/kubernetes.md#install-with-helm says how to make the certificate and secrets first.
mode: edge
cell: shop-7
config:
  uplink:
    seeds:
      - busbar-0.busbar-nodes.events.svc:7401
      - busbar-1.busbar-nodes.events.svc:7401
      - busbar-2.busbar-nodes.events.svc:7401
  accounts:
    - id: "444455556666"
      keys:
        - {id: AKIAEXAMPLEEDGE00000, secretFile: /etc/busbar/shop.secret}
