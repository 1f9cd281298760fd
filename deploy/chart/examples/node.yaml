# A lone node. docs/operations/kubernetes.md says how to make the secrets first.
mode: node
config:
  accounts:
    - id: "111122223333"
      keys:
        - {id: AKIAEXAMPLESHOP00000, secretFile: /etc/busbar/shop.secret}
