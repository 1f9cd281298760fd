"""A token and a backup in a directory that are older than the issuing cell's leader and its root CA."""

import re
import shutil

import installed_hosts
import namespaces
from harness import check, part
from installed_hosts import WORK, Host
from recovery_scene import eventually, output, refused

installed_hosts.prepare("")
first, second, third, east, spare = (Host(namespaces.Place(number)) for number in range(1, 6))


def back_up(host, name):
    host.run(f"busbar backup /var/lib/busbar-backups/{name}/last")
    shutil.copytree(host.root / f"lib/busbar-backups/{name}/last", WORK / name)


part("a hub of one node, and a cell with a kit and a backup")
first.run(f"busbar init --address {first.place.host} --name hub.example.com --start")
first.run(f"cp hub.kit {WORK}/hub.kit")
east.run(f"busbar join {first.run('busbar cell invite --new-cell east').strip()} --start")
east.run(f"busbar kit write {WORK}/east.kit")
eventually(east, "busbar kit list", "with a recovery credential")
back_up(east, "east")
back_up(first, "hub")

part("the rehearsal of the hub warns of peers that its directory cannot know")
printed = output(spare, f"busbar recover {WORK}/hub --kit {WORK}/hub.kit --address {spare.place.host} --rehearse")
check(re.search(r"enrolled or moved since the backup would not find .*hub\.example\.com points there", printed), printed)

part("a mistyped address and another cell's kit are pointed out")
refused(spare, f"busbar recover {WORK}/hub --kit {WORK}/hub.kit --address {third.place.host}", f"{third.place.host} is no address of this machine")
refused(first, f"busbar rotate node-ca --kit {WORK}/east.kit --yes", "is a kit of east, not of hub")
refused(first, f"busbar rotate root-ca --kit {WORK}/east.kit --new-kit wrong.kit --yes", "is a kit of east, not of hub")

part("a token leads to a leader that it does not name")
tokens = [first.run(f"busbar cell invite {name}").strip() for name in ("hub-2", "hub-3")]
second.run(f"busbar join {tokens[0]} --start")
eventually(first, "busbar cell hand-over hub-2", "hub-2 is already the leader")
third.run(f"busbar join {tokens[1]} --start")

part("the cell enrolls with that leader, under a root that its backup lacks")
first.run("busbar rotate root-ca --kit hub.kit --new-kit hub-2.kit --yes", seconds=400)
first.run("busbar rotate root-ca --clients-ready", seconds=400)
eventually(first, "busbar cell hand-over hub-2", "hub-2 is already the leader")
east.kill()
printed = output(spare, f"busbar recover {WORK}/east --kit {WORK}/east.kit --address {spare.place.host} --start --yes")
check(re.search(r"east-\w{6} serves east", printed) and "cannot enroll" not in printed, printed)
check("no address of this machine" not in printed, printed)
eventually(first, "busbar cell registry", r"east-1 .*revoked")

part("a replaced kit is no model for the kit with a new root")
first.run("busbar kit replace hub-3.kit --from hub-2.kit --yes", seconds=400)
refused(first, "busbar rotate root-ca --kit hub-2.kit --new-kit hub-4.kit", "hub-4.kit will not recover it")

part("a kit with the new CAs recovers a backup from before their rotation")
printed = first.run(f"busbar recover {WORK}/hub --kit hub-3.kit --address {first.place.host} --rehearse 2>&1", seconds=400)
check("no escrow for this kit" in printed and "The rehearsal has passed" in printed, printed)
