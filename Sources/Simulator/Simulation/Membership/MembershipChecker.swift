import Cluster
import EventModel
import Membership
import SansIO

/// Knows which processes run, and compares every view with that.
///
/// - At any time, no view contains a node that does not exist.
/// - If all possible faults are harmless (forgery, lies, duplicates, reordering, clocks, disks, renewals, new keys and
///   roots), no running process is ever declared dead, gone or ejected.
/// - After a calm, every running process considers exactly the running ones alive, at their correct addresses, with all
///   their accounts, and at equal incarnations. It considers exactly the running edges attached, with their
///   certificates and accounts, through the nodes that their claims name and to which they have an uplink.
public final class MembershipChecker: Checker {
    /// Names it in reports.
    public let name = "membership"
    /// Faults that must never make a node look dead.
    public static let harmless: Set<FaultKind> = [
        .duplicate, .reorder, .skew, .disk, .renew, .forge, .keys, .lie, .roots,
    ]
    /// How long a process must have run, or must have been gone, before other nodes must know about it.
    public var patience: Duration = .seconds(60)
    /// The number of running processes that were declared dead.
    public private(set) var falseDeaths: UInt64 = 0

    let world: World
    let workload: MembershipWorkload
    private let allowsDeaths: Bool
    private var found: [String] = []
    private var hash = TraceHash()
    private var machines: [NodeIdentity: Int] = [:]
    /// The open uplinks of each edge, by the index of its machine, and since when they have not changed.
    private var uplinks: [Int: (open: [NodeEndpoint], since: Duration)] = [:]

    /// Attaches a checker to a workload.
    public init(world: World, workload: MembershipWorkload, faults: [FaultKind]) {
        self.world = world
        self.workload = workload
        allowsDeaths = !faults.allSatisfy { Self.harmless.contains($0) }
        workload.onEvent = { [unowned self] machine, event in heard(machine, event) }
    }

    /// A number that depends on everything that the checker has seen.
    public var fingerprint: UInt64 { hash.value }

    private func heard(_ machine: Machine, _ event: MembershipEvent) {
        switch event {
        case .joined(let member), .changed(let member):
            guard subject(member.identity) == nil else { return }
            found.append("\(machine.name) accepts \(member.identity), which does not exist")
        case .died(let member):
            hash.fold(UInt64(machine.index))
            if subject(member.identity)?.isUp == true { falseDeaths += 1 }
            heard(machine, member, is: "dead")
        case .left(let member): heard(machine, member, is: "gone")
        case .ejected(let member, _): heard(machine, member, is: "ejected")
        case .suspected, .recovered, .directory, .alarm, .leaveCompleted: break
        }
    }

    private func heard(_ machine: Machine, _ member: Member, is state: String) {
        guard !allowsDeaths, let subject = subject(member.identity), subject.isUp, subject.membership != nil else {
            return
        }
        found.append("\(machine.name) declares \(subject.name) \(state), although it runs without faults")
    }

    func subject(_ identity: NodeIdentity) -> Machine? {
        for index in machines.count..<max(machines.count, world.machines.count) {
            if let identity = world.machines[index].nodeIdentity { machines[identity] = index }
        }
        return machines[identity].map { world.machines[$0] }
    }

    /// Violations that were found at any time.
    public func violations(at world: World) -> [String] {
        defer { found = [] }
        for machine in world.machines where workload.isEdge(machine) {
            let open = machine.isUp ? machine.edge?.keeper.open.map(\.endpoint) ?? [] : []
            if uplinks[machine.index]?.open != open { uplinks[machine.index] = (open, world.elapsed) }
        }
        return found
    }

    /// Whether the uplinks of an edge have not changed for so long that all nodes must know them.
    func hasSteadyUplinks(_ machine: Machine) -> Bool {
        uplinks[machine.index].map { world.elapsed - $0.since >= patience / 2 } ?? false
    }

    /// Violations after a calm.
    public func violationsOnceSettled(at world: World) -> [String] {
        var texts: [String] = []
        let running = world.machines.filter { $0.isRunning && $0.membership != nil }
        let settled = running.filter { isSettled($0) }
        for observer in settled {
            guard let view = observer.membership?.driver else { continue }
            hash.fold(view.viewFingerprint)
            texts += faults(of: view, at: observer, settled)
            texts += edgeFaults(of: view, at: observer.name)
        }
        guard settled.count == running.count, texts.isEmpty, let first = settled.first?.membership?.driver else {
            return texts
        }
        for other in settled where other.membership?.driver.viewFingerprint != first.viewFingerprint {
            texts.append("\(other.name) has other incarnations than \(settled[0].name)")
        }
        for other in settled where other.membership?.driver.edgeFingerprint != first.edgeFingerprint {
            texts.append("\(other.name) has other statements about edges than \(settled[0].name)")
        }
        return texts
    }

    /// Whether a machine's process has run, or has been gone, for so long that other nodes must know about it.
    func isSettled(_ machine: Machine) -> Bool { world.elapsed - machine.changedAt >= patience }

    /// The errors of a view about members.
    private func faults(of view: MembershipDriver, at observer: Machine, _ settled: [Machine]) -> [String] {
        var texts: [String] = []
        var present: Set<Int> = []
        for member in view.members {
            guard let subject = subject(member.identity) else {
                texts.append("\(observer.name) knows of \(member.identity), which does not exist")
                continue
            }
            guard member.state == .alive || member.state == .suspect else { continue }
            present.insert(subject.index)
            if workload.isEdge(subject) {
                texts.append("\(observer.name) shows the edge \(subject.name) as a member")
            } else if !subject.isUp, isSettled(subject) {
                texts.append("\(observer.name) shows \(subject.name) as \(member.state.rawValue), which is down")
            } else if subject.isUp, member.description.gossip != subject.endpoint {
                texts.append("\(observer.name) has the wrong address of \(subject.name): \(member.description.gossip)")
            } else if subject.isUp, isSettled(subject), member.state == .suspect {
                texts.append("\(observer.name) suspects \(subject.name), which runs")
            }
        }
        for subject in settled {
            guard let accounts = subject.membership?.accounts, present.contains(subject.index) else { continue }
            let missing = accounts.count { account in
                view.directory.entry(for: account)?.nodes.first?.identity != subject.nodeIdentity
            }
            if missing > 0 {
                texts.append("\(observer.name) misses \(missing) of \(accounts.count) accounts of \(subject.name)")
            }
        }
        for subject in settled where !present.contains(subject.index) {
            let state = subject.nodeIdentity.flatMap { view.member($0) }?.state.rawValue
            texts.append("\(observer.name) shows \(subject.name) as \(state ?? "unknown"), which runs")
        }
        return texts
    }
}
