import Consensus
import MemoryPorts
import SansIO

/// Replicas that send each other messages over a bad network, on machines that crash. Everything follows from the seed.
///
/// It checks at all times: no two members apply different entries, no two are active in one term, and nobody becomes active before the
/// lease of another one has ended.
final class ReplicaNet {
    /// One machine.
    final class Machine {
        let member: CellMember
        let files = ReplicaFiles()
        var replica: Replica?
        var log: CellLog?
        var applied: UInt64 = 0
        var roles: [CellRole] = []
        var failures: [LogError] = []
        /// Counts the starts, so that a crash ends what was under way.
        var life = 0
        var fsyncDelay: Duration = .zero

        init(member: CellMember) { self.member = member }
    }

    let shard = VirtualShard()
    private(set) var machines: [UInt64: Machine] = [:]
    private(set) var problems: [String] = []
    /// What was committed, by index.
    private(set) var committed: [UInt64: LogEntry] = [:]
    /// How many checkpoints members got.
    private(set) var checkpoints = 0
    private var activeMembers: [UInt64: UInt64] = [:]
    private(set) var random: SeededGenerator
    private var settings = Replica.Settings()
    /// Of a thousand messages, how many get lost, and how many are damaged.
    var lost = 0
    var damaged = 0
    /// Changes messages on their way.
    var alter: (([UInt8]) -> [UInt8])?
    /// The longest way of a message in milliseconds.
    var latency: Int64 = 4
    /// The formats of changes that members read from their next start on, if it is not 1.
    var formats: [UInt64: UInt8] = [:]
    /// Members that nobody reaches.
    var isolated: Set<UInt64> = []
    private var arrivals: [[UInt64]: Int64] = [:]

    static func member(_ id: UInt64, votes: Bool = true) -> CellMember {
        CellMember(id: id, name: "node-\(id)", endpoint: NodeEndpoint(host: "10.0.0.\(id)", port: 7401), votes: votes)
    }

    /// Creates a cell whose members have ids from 1 on.
    init(seed: UInt64, members count: UInt64 = 3, keptBytes: Int = 1 << 30) throws {
        random = SeededGenerator(seed: seed)
        settings.keptBytes = keptBytes
        guard count > 0 else { return }
        let members = (1...count).map { Self.member($0) }
        for member in members {
            let machine = Machine(member: member)
            machines[member.id] = machine
            let base = LogBase(index: 1, term: 1, members: members, membersIndex: 1)
            try CellLog(files: machine.files).reset(to: base)
            try start(member.id)
        }
    }

    deinit { shard.crash() }

    /// A number from zero to `limit`.
    func upTo(_ limit: Int64) -> Int64 { Int64.random(in: 0...limit, using: &random) }

    /// Adds a machine without a log, which waits to be added.
    func addMachine(_ id: UInt64) throws {
        machines[id] = Machine(member: Self.member(id))
        try start(id)
    }

    func start(_ id: UInt64) throws {
        guard let machine = machines[id], machine.replica == nil else { return }
        machine.life += 1
        let life = machine.life
        let log = try CellLog(files: machine.files)
        settings.format = formats[id] ?? 1
        let replica = Replica(
            id: id,
            log: log,
            synchronise: { [unowned self, unowned machine] done in
                var failure: LogError?
                do throws(LogError) { try log.synchronise() } catch { failure = error }
                _ = shard.schedule(after: .milliseconds(upTo(3)) + machine.fsyncDelay, for: .node) {
                    if machine.life == life { done(failure) }
                }
            },
            clock: shard,
            seed: random.next(),
            settings: settings
        )
        machine.log = log
        machine.replica = replica
        machine.applied = log.base.index
        replica.send = { [unowned self] message, member, isReply in carry(message, from: id, to: member.id) }
        replica.onRole = { [unowned self, unowned machine] role in note(role, of: machine) }
        replica.onCommit = { [unowned self, unowned machine] index in apply(upTo: index, on: machine) }
        replica.onFailure = { [unowned machine] in machine.failures.append($0) }
        replica.onCheckpointNeeded = { [unowned self, unowned machine] active in fetch(from: active.id, to: machine) }
        try replica.start()
    }

    /// Ends a member's process. A crash of the machine also takes what was not on its disk.
    func kill(_ id: UInt64, losesWrites: Bool = true) {
        guard let machine = machines[id], let replica = machine.replica else { return }
        replica.stop()
        machine.life += 1
        machine.replica = nil
        machine.log = nil
        if losesWrites { machine.files.crash() }
    }

    private func carry(_ message: [UInt8], from sender: UInt64, to receiver: UInt64) {
        guard upTo(999) >= lost, let life = machines[receiver]?.life else { return }
        var message = message
        if upTo(999) < damaged { message[Int(upTo(Int64(message.count - 1)))] ^= 1 << UInt8(upTo(7)) }
        message = alter?(message) ?? message
        let now = shard.uptime.milliseconds
        let time = max(arrivals[[sender, receiver]] ?? 0, now + 1 + upTo(latency))
        arrivals[[sender, receiver]] = time
        _ = shard.schedule(after: .milliseconds(time - now), for: .node) { [unowned self] in
            guard !isolated.contains(sender), !isolated.contains(receiver), let machine = machines[receiver],
                machine.life == life
            else { return }
            machine.replica?.receive(message, from: sender)
        }
    }

    private func note(_ role: CellRole, of machine: Machine) {
        machine.roles.append(role)
        guard case .active(let term) = role else { return }
        let id = machine.member.id
        if let other = activeMembers[term] { problems.append("members \(other) and \(id) are active in term \(term)") }
        activeMembers[term] = id
        let now = shard.uptime.milliseconds
        for other in machines.values where other.member.id != id && other.replica?.leaseEnd ?? 0 > now {
            problems.append("member \(id) is active before the lease of \(other.member.id) ends")
        }
    }

    private func apply(upTo index: UInt64, on machine: Machine) {
        guard let log = machine.log else { return }
        while machine.applied < index {
            guard let entries = try? log.entries(from: machine.applied + 1, bytes: 1 << 20), !entries.isEmpty else {
                problems.append("member \(machine.member.id) has no entry \(machine.applied + 1)")
                return
            }
            for entry in entries.prefix(Int(index - machine.applied)) {
                machine.applied += 1
                if let known = committed[machine.applied], known != entry {
                    problems.append("member \(machine.member.id) applies another entry \(machine.applied)")
                }
                committed[machine.applied] = entry
            }
        }
    }

    /// Makes a checkpoint, and starts the receiver with it a while later.
    private func fetch(from active: UInt64, to machine: Machine) {
        guard let source = machines[active], let replica = source.replica else { return }
        let index = source.applied
        let life = machine.life
        guard let base = replica.base(at: index) else {
            _ = shard.schedule(after: .milliseconds(50), for: .node) { [unowned self] in
                fetch(from: active, to: machine)
            }
            return
        }
        replica.keep(after: index)
        _ = shard.schedule(after: .milliseconds(200 + upTo(1000)), for: .node) { [unowned self] in
            guard machine.life == life else { return replica.keep(after: nil) }
            let id = machine.member.id
            kill(id)
            checkpoints += 1
            do {
                try CellLog(files: machine.files).reset(to: base)
                try start(id)
            } catch {
                problems.append("member \(id) does not start: \(error)")
            }
            _ = shard.schedule(after: .seconds(5), for: .node) { replica.keep(after: nil) }
        }
    }

    /// The active member, if exactly one is.
    var active: Machine? {
        let all = machines.values.filter { if case .active = $0.replica?.role { true } else { false } }
        return all.count == 1 ? all[0] : nil
    }

    /// Lets time pass until the condition holds; false if it does not within `limit`.
    func run(_ limit: Duration = .seconds(20), until condition: () -> Bool) -> Bool {
        let end = shard.uptime.milliseconds + limit.milliseconds
        while !condition() {
            guard shard.uptime.milliseconds < end else { return false }
            shard.advance(by: .milliseconds(5))
        }
        return true
    }

    /// Submits changes at the active member; returns the last one's index.
    func submit(_ changes: [[UInt8]]) -> UInt64? {
        guard let replica = active?.replica else { return nil }
        return try? replica.submit(changes)
    }

    /// Waits until all running members have applied everything up to an entry.
    func waitForAll(_ index: UInt64, _ limit: Duration = .seconds(20)) -> Bool {
        run(limit) { machines.values.allSatisfy { $0.replica == nil || $0.applied >= index } }
    }
}
