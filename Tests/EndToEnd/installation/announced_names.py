"""An edge of the release in the argument stores the names of its cell, and looks for the cell there."""

import socket
import sys

import installed_hosts
import namespaces
from harness import check, until
from installed_hosts import WORK, Host

NAME = "api.example.com"


class FormerHost(Host):
    def start(self, text, **options):
        return super().start(f"export PATH={WORK}/former:$PATH\n{text}", **options)


installed_hosts.prepare(f"{namespaces.HUB} {NAME}\n")
(WORK / "former").mkdir()
(WORK / "former/busbar").symlink_to(sys.argv[1])
hub, edge = Host(namespaces.Place(1)), FormerHost(namespaces.Place(2))
hub.run(f"busbar init --address 10.99.0.1 --name {NAME} --start")
edge.run(f"busbar join {hub.run('busbar edge invite --account 777788889999 --name shop').strip()} --start")
until("the edge knows the name", lambda: f"{NAME}:7401" in edge.log.read_text())
check("succession" not in edge.attempt("busbar doctor")[1])
hub.kill()
edge.kill()
with socket.create_server((namespaces.HUB, 7401)) as listener:
    listener.settimeout(120)
    edge.run("systemctl start busbar@shop")
    check(listener.accept()[1][0] == edge.place.host)
