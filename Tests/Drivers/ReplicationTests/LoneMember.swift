import Consensus
import MemoryPorts
import SansIO
import Simulation

/// The only member of a cell, which is active.
struct LoneMember {
    let shard: VirtualShard
    let files = SimulatedLogFiles(seed: 1)
    let log: CellLog
    let replica: Replica

    init() throws {
        let (shard, member) = (
            VirtualShard(), CellMember(id: 1, name: "a", endpoint: NodeEndpoint(host: "a", port: 7401))
        )
        let log = try CellLog(files: files)
        try log.reset(to: LogBase(index: 1, term: 1, members: [member], membersIndex: 1))
        let synchronise = { (done: @escaping (LogError?) -> Void) in
            shard.post {
                do throws(LogError) { try log.synchronise() } catch { return done(error) }
                done(nil)
            }
        }
        replica = Replica(id: member.id, log: log, synchronise: synchronise, clock: shard, seed: 1)
        (self.shard, self.log) = (shard, log)
        try replica.start()
        shard.advance(by: .seconds(5))
    }
}
