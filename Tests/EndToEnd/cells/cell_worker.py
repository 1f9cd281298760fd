"""A worker whose host name resolves to all members leaves one that accepts its requests, but is cut off from the leader."""

import asyncio
import contextlib
import threading

import cell_members  # First, because it prepares what the others read.
import cluster
from failover_scene import WORK, invocations, start_worker
from harness import REGION, A, entry, equal, part, put, until

loop = asyncio.new_event_loop()


class Member(cell_members.Member):
    """A member that the others reach through a relay, which can drop everything."""

    is_cut = False

    def open_relay(self):
        self.relay = loop.run_until_complete(asyncio.start_server(self._relay, self.host, 0))
        self.relay_port = self.relay.sockets[0].getsockname()[1]

    async def _relay(self, reader, writer):
        with contextlib.suppress(OSError), contextlib.closing(writer):
            inner_reader, inner_writer = await asyncio.open_connection(self.host, self.ports["peers"])
            await asyncio.gather(self._copy(reader, inner_writer), self._copy(inner_reader, writer))

    async def _copy(self, reader, writer):
        with contextlib.suppress(OSError), contextlib.closing(writer):
            while data := await reader.read(65_536):
                if not self.is_cut:
                    writer.write(data)

    @property
    def peer_address(self):
        return f"{self.host}:{self.relay_port}"

    @property
    def configuration(self):
        value = super().configuration
        value["peers"]["advertisePort"] = self.relay_port
        return value


def expect_invocations(*numbers):
    for number in numbers:
        put(events, entry(number))
        until(f"the function gets event {number}", lambda n=number: n in invocations(), 60)


cell_members.Member = Member
cell = cell_members.Cell()
for member in cell.members:
    member.ports = cell.members[0].ports
    member.open_relay()
threading.Thread(target=loop.run_forever, daemon=True).start()
leader = cell.start().await_active()
victim = cell.others(leader)[0]
events = leader.service("events")
cluster.route(events, A, "default", "note", f"arn:aws:lambda:{REGION}:{A}:function:note")
hosts = WORK / "hosts"
own_hosts = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', str(hosts)]
endpoint = f"http://west.test:{leader.ports['api']}"

part("the worker's member is cut off")
hosts.write_text(f"{victim.host} west.test\n")
worker = start_worker(endpoint, prefix=own_hosts)
expect_invocations(1)
with hosts.open("a") as file:
    file.writelines(f"{member.host} west.test\n" for member in cell.others(victim))
victim.is_cut = True
until("the member has lost its leader", lambda: not victim.view()["active"])
expect_invocations(2, 3)

part("a new worker avoids that member")
worker.terminate()
equal(worker.wait(30), 0, "status of the worker")
start_worker(endpoint, prefix=own_hosts)
expect_invocations(4)
