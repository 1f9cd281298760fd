"""A cell that is recovered after a rotation of its root still knows the former CAs, whose certificates its offline edges have."""

import shutil

import installed_hosts
import namespaces
from harness import check, part, until
from installed_hosts import WORK, Host

installed_hosts.prepare("")
hub, shop, kiosk = (Host(namespaces.Place(number)) for number in (1, 2, 3))
hub.run(f"busbar init --address {hub.place.host} --kit {WORK}/hub.kit --edge-accounts 7000xxxxxxxx && systemctl start busbar@hub")
until("the hub serves", lambda: hub.attempt("busbar edge list")[0] == 0, 60)
for name, edge in {"shop": shop, "kiosk": kiosk}.items():
    edge.run(f"busbar join {hub.run(f'busbar edge invite --name {name}').strip()}")

part("the root is replaced while the edges are offline")
hub.run(f"busbar rotate root-ca --kit {WORK}/hub.kit --new-kit {WORK}/hub-2.kit --yes", seconds=300)
hub.run("busbar rotate root-ca --clients-ready --yes", seconds=400)
status, printed, error = hub.attempt(f"busbar kit replace {WORK}/hub-3.kit --from {WORK}/hub.kit --yes")
check(status == 1 and "--new-kit" in error and not (WORK / "hub-3.kit").exists(), printed, error)
hub.run("busbar backup /var/lib/busbar-backups/hub/rotated")
shutil.copytree(hub.root / "lib/busbar-backups/hub/rotated", WORK / "backup")
hub.kill()

part("the recovered cell revokes one without a warning, and renews the other")
heir = Host(hub.place)
heir.run(f"busbar recover {WORK}/backup --kit {WORK}/hub-2.kit --address {heir.place.host} --start --yes", seconds=300)
status, printed, error = heir.attempt("busbar edge revoke kiosk")
check(status == 0, printed, error)
shop.run("systemctl start busbar@shop")
until("the edge is connected", lambda: " connected " in heir.run("busbar edge list"), 120)
