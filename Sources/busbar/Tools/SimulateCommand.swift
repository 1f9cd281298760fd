import ArgumentParser
import SansIO
import Simulation
import TrustSimulation

struct SimulateCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "simulate",
        abstract: "Run a deterministic simulation of many nodes with faults.",
        discussion: """
            The nodes' own code runs on simulated machines, clocks, disks and a simulated network. After each period \
            of faults, all nodes must converge. The same options always give the same unseed, a fingerprint of the \
            run. Exits with 1 if a check fails.
            """
    )

    @Option(help: "The random seed; by default a new one.")
    var seed: UInt64?

    enum WorkloadName: String, ExpressibleByArgument, CaseIterable {
        /// The nodes gossip about members and hosted accounts.
        case membership
        /// The nodes are cells of one node each that forward events to each other.
        case forwarding
        /// Like `forwarding`, but gossip tells the cells which accounts the others host.
        case cells
        /// Like `cells`, with two edges that dial different relays.
        case tunnels
        /// The nodes are the three members of one cell, which replicate its log.
        case cell
        /// One cell grows and shrinks behind slow links, and must commit whenever a majority is connected.
        case quorum
        /// Two gateways relay calls to cells of two members, and one more cell lies.
        case gateways
        /// Rules deliver to queues and functions of other cells, and one cell lies.
        case targets
        /// Subscribers of a retained bus pause, rewind, move and are revoked, in several cells and on an edge.
        case retained
        /// Like `retained`, with pull queues whose consumers are slow, crash, stay away and get stuck.
        case pull
        /// An operator changes, loses and recovers cells and edges over years.
        case trust
    }

    @Option(
        help: """
            What the nodes do: membership, forwarding (at least 3 cells send events to each other), cells (both), tunnels \
            (cells with edges behind relays) or cell (3 \
            members replicate the log of one cell). With quorum, one cell grows and shrinks, and must commit whenever a majority \
            is connected. With gateways, calls are relayed to cells, one of which lies. \
            With targets, rules deliver to queues and functions of other cells. With retained, subscribers in several cells \
            read a retained bus, and with pull they do so through pull queues. With trust, an operator enrolls, revokes, \
            rotates, backs up and recovers cells and edges over years.
            """
    )
    var workload = WorkloadName.membership

    @Option(help: "How many nodes take part, 1 to 1000.")
    var nodes = 10

    @Option(help: "Additional edges, 0 to 1000, which the first three nodes announce.")
    var leaves = 0

    @Option(help: "The simulated duration; by default 1 hour, and two years with --workload trust.")
    var hours: Double?

    @Option(
        help: "What goes wrong: all, none, or some of \(FaultKind.allCases.map(\.rawValue).joined(separator: ","))."
    )
    var faults = "all"

    @Flag(help: "Run it twice and compare the unseeds.")
    var twice = false

    @Flag(help: "With --workload trust, print each command, each fault and the log lines of the nodes.")
    var trace: Bool = false

    func validate() throws {
        if let hours, !(hours > 0 && hours <= 100_000) {
            throw ValidationError("--hours must be above 0, at most 100000.")
        }
        guard workload != .trust else { return try validateTrust() }
        guard !trace else { throw ValidationError("--trace needs --workload trust.") }
        guard (1...1000).contains(nodes) else { throw ValidationError("--nodes must be 1 to 1000.") }
        guard workload == .membership || nodes >= 3 else {
            throw ValidationError("--workload \(workload.rawValue) takes at least 3 nodes.")
        }
        guard workload != .cell || nodes == 3 || nodes == 10 else {
            throw ValidationError("--workload cell has 3 nodes.")
        }
        guard workload != .quorum || nodes == 10 else {
            throw ValidationError("--workload quorum takes no --nodes: its cell has between 1 and 5.")
        }
        guard workload != .gateways || (7...200).contains(nodes) else {
            throw ValidationError("--workload gateways takes 7 to 200 nodes.")
        }
        guard (0...1000).contains(leaves) else { throw ValidationError("--leaves must be 0 to 1000.") }
        guard workload == .membership || leaves == 0 else {
            let reason =
                workload == .gateways
                ? "it has no edges"
                : workload == .cell || workload == .quorum
                    ? "its nodes are one cell" : "its last cell always dials out only"
            throw ValidationError("--workload \(workload.rawValue) takes no --leaves: \(reason).")
        }
        switch FaultKind.list(faults) {
        case .failure(let error): throw ValidationError("\(error).")
        case .success(let kinds):
            guard workload != .membership, faults != "all",
                let kind = kinds.first(where: { !supports($0) })
            else { return }
            let reason = workload == .quorum ? "it leaves open who is connected" : "it may rightly lose events"
            throw ValidationError("--workload \(workload.rawValue) takes no \(kind.rawValue): \(reason).")
        }
    }

    private func validateTrust() throws {
        guard nodes == 10, leaves == 0 else {
            throw ValidationError("--workload trust takes no --nodes or --leaves: its operator adds and removes them.")
        }
        switch FaultKind.list(faults) {
        case .failure(let error): throw ValidationError("\(error).")
        case .success(let kinds):
            guard faults != "all", let kind = kinds.first(where: { !supports($0) }) else { return }
            let known: String = TrustRun.faults.map(\.rawValue).joined(separator: ", ")
            throw ValidationError("--workload trust takes no \(kind.rawValue); its faults are \(known).")
        }
    }

    private func supports(_ kind: FaultKind) -> Bool {
        guard workload != .trust else { return TrustRun.faults.contains(kind) }
        guard workload != .quorum else { return FaultKind.ofQuorum.contains(kind) }
        return workload == .membership || !FaultKind.ofMembership.contains(kind)
            || (workload == .tunnels && kind == .lie)
    }

    func run() async throws {
        guard case .success(let all) = FaultKind.list(faults) else { return }
        let kinds = all.filter(supports)
        let usual: Duration = workload == .trust ? TrustRun.usualDuration : .seconds(3_600)
        let duration: Duration = hours.map { .milliseconds(Int64($0 * 3_600_000)) } ?? usual
        let seed = seed ?? .random(in: 1...UInt64(UInt32.max))
        var options = SimulationOptions(seed: seed, nodes: nodes, duration: duration, faults: kinds)
        options.edges = leaves
        if workload == .cell { options = .cell(seed: seed, duration: duration, faults: kinds) }
        if workload == .quorum { options = .quorum(seed: seed, duration: duration, faults: kinds) }
        if workload == .retained { options = .retainedBus(seed: seed, nodes: nodes, duration: duration, faults: kinds) }
        if workload == .pull { options = .pullQueues(seed: seed, nodes: nodes, duration: duration, faults: kinds) }
        print("workload \(workload.rawValue), \(workload == .trust ? TrustRun.summary(of: options) : options.summary)")
        let report = simulate(options)
        print("faults: \(report.faultLine)")
        if workload == .retained || workload == .pull { print(Self.counts(of: report)) }
        for violation in report.violations { print("violation \(violation)") }
        print("unseed \(Hexadecimal.text(report.unseed))")
        if twice {
            let again = simulate(options)
            guard again.unseed == report.unseed else {
                print(
                    "the second run ends with \(Hexadecimal.text(again.unseed)): something does not follow from the seed"
                )
                throw ExitCode(1)
            }
            print("the second run ends with the same number")
        }
        if !report.violations.isEmpty { throw ExitCode(1) }
    }

    /// Prints progress at most once in ten minutes of simulated time.
    private func simulate(_ options: SimulationOptions) -> SimulationReport {
        guard workload != .trust else { return simulateTrust(options) }
        var shown: Duration = .zero
        let show: (SimulationReport) -> Void = { report in
            guard report.elapsed - shown >= .seconds(600) else { return }
            shown = report.elapsed
            print(report.progressLine)
        }
        let report = SimulationRun(options, progress: show) { world in
            switch workload {
            case .membership: Scenario.membership(in: world, faults: options.faults, edges: options.edges)
            case .forwarding: Scenario.forwarding(in: world, cells: options.nodes)
            case .cells: Scenario.forwarding(in: world, cells: options.nodes, isGossiping: true)
            case .gateways: Scenario.gateways(in: world)
            case .targets: Scenario.remoteTargets(in: world, nodes: options.nodes)
            case .retained: Scenario.retainedBus(in: world, nodes: options.nodes)
            case .pull: Scenario.pullQueues(in: world, nodes: options.nodes)
            case .tunnels: Scenario.forwarding(in: world, cells: options.nodes, isGossiping: true, hasTunnels: true)
            case .cell: Scenario.cell(faults: options.faults)
            case .quorum: Scenario.quorum(faults: options.faults)
            case .trust: preconditionFailure("it has a run of its own")
            }
        }.run()
        if report.elapsed > shown { print(report.progressLine) }
        return report
    }

    private func simulateTrust(_ options: SimulationOptions) -> SimulationReport {
        let narrate: (String) -> Void = { print($0) }
        let report: SimulationReport = TrustRun(options, narrate: trace ? narrate : nil).run()
        let days: Int64 = report.elapsed.components.seconds / 86_400
        print(
            "\(days) days: \(report.events) events, settled \(report.settlings) times, \(report.violations.count) violations"
        )
        print(Self.counts(of: report))
        return report
    }

    private static func counts(of report: SimulationReport) -> String {
        "counts: " + report.figures.sorted { $0.key < $1.key }.map { "\($0.key) \($0.value)" }.joined(separator: ", ")
    }
}
