import Consensus
import MemoryPorts
import SansIO
import TestSupport
import Testing

struct ReplicaWorldTests {
    /// Machines crash, and the network fails; in the end, all members have the same.
    @Test(arguments: TestScale.seeds(1, long: 6))
    func everythingFails(seed: UInt64) throws {
        let problems = try ReplicaWorld(seed: seed).run()
        #expect(problems.isEmpty, "seed \(seed)")
    }
}

/// A cell in which something fails all the time, and a client that submits changes.
struct ReplicaWorld {
    let seed: UInt64
    let net: ReplicaNet

    init(seed: UInt64) throws {
        self.seed = seed
        net = try ReplicaNet(seed: seed, keptBytes: 20_000)
    }

    func run() throws -> [String] {
        net.lost = Int(net.upTo(20))
        net.damaged = Int(net.upTo(5))
        let end = net.shard.uptime.milliseconds + 60_000
        var value: UInt64 = 0
        while net.shard.uptime.milliseconds < end {
            try change(&value)
            net.shard.advance(by: .milliseconds(net.upTo(30)))
        }
        return try settle()
    }

    private func change(_ value: inout UInt64) throws {
        for machine in net.machines.values.sorted(by: { $0.member.id < $1.member.id }) {
            guard let replica = machine.replica, case .active = replica.role else { continue }
            var changes: [[UInt8]] = []
            for _ in 0...net.upTo(3) {
                value += 1
                var bytes = [UInt8](repeating: 0, count: Int(net.upTo(200)))
                bytes.appendInteger(value)
                changes.append(bytes)
            }
            _ = try? replica.submit(changes)
        }
        let id = UInt64(net.upTo(Int64(net.machines.count - 1))) + 1
        switch net.upTo(400) {
        case 0...3: net.kill(id, losesWrites: net.upTo(1) == 0)
        case 4: for id in net.machines.keys.sorted() { net.kill(id) }
        case 5...20: for id in net.machines.keys.sorted() where net.upTo(1) == 0 { try net.start(id) }
        case 21...24: net.isolated = [id]
        case 25...35: net.isolated = []
        case 36...38: try? net.active?.replica?.handOver(to: net.upTo(1) == 0 ? id : nil)
        case 39: net.latency = net.upTo(1) == 0 ? 4 : net.upTo(400)
        case 40...60:
            if let machine = net.machines[id] { machine.replica?.persisted(upTo: machine.applied) }
        case 61...62:
            if net.machines.count < 5, net.active != nil { try net.addMachine(UInt64(net.machines.count) + 1) }
        case 63...70: net.active?.replica?.add(ReplicaNet.member(id)) { _ in }
        case 71: net.active?.replica?.remove(id) { _ in }
        default: break
        }
    }

    /// Ends the faults, and lets the members become the same.
    private func settle() throws -> [String] {
        (net.lost, net.damaged, net.latency, net.isolated) = (0, 0, 4, [])
        for id in net.machines.keys.sorted() { try net.start(id) }
        guard net.run(.seconds(60), until: { net.active != nil && net.submit([[1]]) != nil }) else {
            return net.problems + ["no member becomes active: \(state)"]
        }
        let last = net.active?.log?.lastIndex ?? 0
        let members = Set(net.active?.replica?.members.map(\.id) ?? [])
        let isSame = net.run(.seconds(60)) {
            net.machines.values.allSatisfy { !members.contains($0.member.id) || $0.applied >= last }
        }
        let failures = net.machines.values.flatMap(\.failures).map { "\($0)" }
        return net.problems + failures + (isSame ? [] : ["not all members have entry \(last): \(state)"])
    }

    private var state: String {
        net.machines.values.sorted { $0.member.id < $1.member.id }
            .map {
                let members = $0.replica?.members.map { "\($0.id)\($0.votes ? "" : "-")" }.joined(separator: " ") ?? ""
                return
                    "\($0.member.id): \($0.replica?.role as Any) log \($0.log?.firstIndex ?? 0) to \($0.log?.lastIndex ?? 0), "
                    + "applied \($0.applied), members \(members)"
            }
            .joined(separator: "; ")
    }
}
