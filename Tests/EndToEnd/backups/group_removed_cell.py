"""The middle cell of a group is removed. Its backup stays in the bucket, and neither a rehearsal nor a recovery takes it."""

import shutil

import installed_group
import yaml
from group_recovery_scene import (
    C,
    add,
    await_uploads,
    bucket,
    first,
    hosted,
    kept,
    options,
    recover,
    second,
)
from harness import A, check, equal, part
from installed_hosts import WORK
from recovery_scene import refused

LEFT = ["hub", "hub-c"]

first.run(f"busbar init --address {first.place.host} --name {installed_group.NAME} --cells 3 --kit {WORK}/hub.kit --start")
first.run(f"busbar backup enable {bucket.url} {options}")
add(A, "hub")
add(C, "hub-c")
await_uploads(first)
first.run("busbar backup /var/lib/busbar-backups/hub/earlier", 180)
shutil.copytree(first.root / "lib/busbar-backups/hub", WORK / "copies")

part("on a machine of the group, the rehearsal of a directory passes for all cells")
printed = first.run(f"busbar recover /var/lib/busbar-backups/hub/earlier --kit {WORK}/hub.kit --address {first.place.host} --rehearse", 300)
check(printed.count("The rehearsal has passed") == 3 and "inconclusive" not in printed, printed)

part("hub-b is removed while it is down, so its own backup does not know")
first.kill("hub-b")
refused(first, "busbar cell retire hub-b --yes", "its usage cannot be kept")
first.run("busbar cell retire hub-b --yes --force", 180)
refused(first, f"busbar recover /var/lib/busbar-backups/hub/earlier --kit {WORK}/hub.kit --rehearse", "older than the removal of hub-b")
for cell, url in {"hub": bucket.url, "hub-c": f"{bucket.url}/cells/hub-c"}.items():
    first.run(f"busbar backup enable {url} --config /etc/busbar/{cell}.yaml")
first.kill()

part("elsewhere, the earlier directory passes only for the cell that cannot be removed")
printed = second.run(f"busbar recover {WORK}/copies/earlier --kit {WORK}/hub.kit --address {second.place.host} --rehearse", 300)
equal((printed.count("The rehearsal has passed"), printed.count("busbar kit rehearsed")), (1, 1), printed)
check(all(f"The rehearsal of {cell} is inconclusive" in printed for cell in ("hub-b", "hub-c")), printed)

part("it is refused by name, and otherwise skipped")
for more in ("--rehearse", "--start --yes"):
    refused(second, recover(second, f"--cell hub-b {more}"), "cell hub-b was retired")
printed = second.run(recover(second, "--rehearse"), 300)
check(printed.count("The rehearsal has passed") == 2 and "not recovered: hub-b" in printed, printed)
printed = second.run(recover(second, "--start --yes 2>&1"), 300)
check("not recovered: hub-b" in printed and "This machine serves hub, hub-c" in printed, printed)
equal([yaml.safe_load((second.etc / f"busbar/{cell}.yaml").read_text())["group"]["cells"] for cell in LEFT], [LEFT] * 2)
equal((hosted(second, LEFT), (second.etc / "busbar/hub-b.yaml").exists()), ({"hub": {A}, "hub-c": {C}}, False))
equal([kept(second, A, "hub"), kept(second, C, "hub-c")], [{"early"}] * 2)

part("the gap stays when its backup is deleted")
for name in bucket.objects():
    if name.startswith("cells/hub-b/"):
        bucket.remove(name)
await_uploads(second)
equal(second.run(f"busbar backup verify {bucket.url} --kit {WORK}/hub.kit {options}").count("is whole"), 2)
