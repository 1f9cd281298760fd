# One machine of three, with a member of each cell. `./prepare` copies this file into the folder of each machine.
# docs/reference/by-hand.md has the steps.
x-member: &member
  image: busbar:latest
  pull_policy: never             # deploy/package makes the image; no registry has it
  user: "${BUSBAR_USER:?run ./prepare first}"
  network_mode: host
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  restart: unless-stopped
  stop_grace_period: 60s
  volumes: ["./etc:/etc/busbar:ro", "./data:/var/lib/busbar"]
services:
  a:
    <<: *member
    command: [serve, --config, /etc/busbar/a.yaml]
    environment: {BUSBAR_CONFIG: /etc/busbar/a.yaml}
  b:
    <<: *member
    command: [serve, --config, /etc/busbar/b.yaml]
    environment: {BUSBAR_CONFIG: /etc/busbar/b.yaml}
  c:
    <<: *member
    command: [serve, --config, /etc/busbar/c.yaml]
    environment: {BUSBAR_CONFIG: /etc/busbar/c.yaml}
