import Backups
import EventModel
import SansIO
import Simulation

/// The life of an installation: an operator's actions amid faults, and leaps of time between them.
package final class TrustRun {
    /// The faults that it knows.
    package static let faults: [FaultKind] = [.loss, .partition, .pause, .crash, .leave, .skew, .disk]
    package static let usualDuration: Duration = .seconds(2 * 365 * 86_400)

    private let options: SimulationOptions
    private let installation: Installation
    private let user: Operator
    private var generator: SeededGenerator
    /// Each action as often as this world favours it.
    private var urn: [TrustAction] = []
    /// The probability that time passes before an action. The busier the operator, the longer the sequence.
    private let idleness: Double

    /// `actions` limits what is drawn. `narrate` gets each command, each fault, and the log lines of the nodes.
    package init(
        _ options: SimulationOptions,
        actions: [TrustAction] = TrustAction.allCases,
        planted: PlantedFault? = nil,
        narrate: ((String) -> Void)? = nil
    ) {
        precondition(options.faults.allSatisfy(Self.faults.contains), "the caller has checked the faults")
        self.options = options
        installation = Installation(seed: options.seed)
        user = Operator(installation, faults: options.faults)
        generator = installation.world.generator(for: "run")
        idleness = [0.3, 0.6, 0.9, 1, 1, 1][generator.below(6)]
        installation.planted = planted
        installation.narrate = narrate
        installation.hasRouters = Self.hasRouters(seed: options.seed)
        installation.lifetime = .seconds([30, 180, 365, 365][generator.below(4)] * 86_400)
        for action in actions {
            urn += Array(repeating: action, count: action.weight << (action.hasFixedWeight ? 0 : generator.below(3)))
        }
    }

    /// The options in one line, which is enough to repeat the run.
    package static func summary(of options: SimulationOptions) -> String {
        let kinds: String = options.faults == faults ? "all" : options.faults.map(\.rawValue).joined(separator: ",")
        return "seed \(options.seed), \(options.duration / .seconds(3_600)) h, faults \(kinds.isEmpty ? "none" : kinds)"
    }

    /// Whether the world of a seed has real routers, which cost many times as much.
    package static func hasRouters(seed: UInt64) -> Bool { seed % 25 == 0 }

    /// The figures of the report count each action that has succeeded, by its name.
    ///
    /// With a `script`, the run has these actions in their order, however long it takes. The seed decides all the rest.
    package func run(script: [TrustAction]? = nil) -> SimulationReport {
        var report: SimulationReport = SimulationReport(options)
        do {
            try begin()
            for action in script ?? [] { try step(among: [action]) }
            while script == nil, installation.world.elapsed < options.duration { try step(among: urn) }
        } catch {
            let breach: Breach = error as? Breach ?? Breach(.completion, "\(error)")
            report.violations = [Violation(at: installation.world.elapsed, of: breach.rule.rawValue, breach.text)]
        }
        report.elapsed = installation.world.elapsed
        report.events = installation.world.eventCount
        report.faults = user.mishaps.counts
        report.settlings = user.settlings
        report.figures = user.figures
        report.figures["refusals of revoked certificates"] = user.revocations.refusals
        report.figures["ordered events"] = user.ordered.delivered
        report.figures["certificates"] = installation.certificates.issued.count
        installation.world.note(user.generator.next())
        report.unseed = installation.world.unseed
        installation.narrate = nil
        user.mishaps.heal()
        installation.end()
        return report
    }

    private func begin() throws {
        try user.initialize()
        for name in RouterNode.cells {
            if name != Installation.issuingCell { try user.addCell(name) }
            guard let site = installation.site(name), let account = RouterNode.account(of: name) else { continue }
            try user.add(Tenant(account: account, organization: "o-first"), to: site)
        }
        try user.addEdge()
        try user.settle()
    }

    private func step(among actions: [TrustAction]) throws {
        if user.mishaps.allows(.pause), generator.chance(0.3) { try beginOutage() }
        if generator.chance(idleness) { passTime() }
        for _ in 0..<100 {
            guard let action = generator.pick(actions), let work = user.prepare(action) else { continue }
            installation.say("action: \(action)")
            try work()
            user.figures[action.rawValue, default: 0] += 1
            break
        }
        // What has succeeded must outlast its leader.
        if user.mishaps.allows(.crash), generator.chance(0.2),
            let host = generator.pick(installation.present)?.leader?.process.host
        {
            installation.say("fault: \(host.name) restarts")
            host.restart()
        }
        try user.settle()
    }

    /// A site or a member is away until a command needs it, and another site restarts meanwhile. The rest must go on.
    private func beginOutage() throws {
        guard let absent = generator.pick(installation.present) else { return }
        if absent.seats.count == 3, generator.chance(0.5) {
            return user.mishaps.switchOff(installation.machine(of: absent.hosts[generator.below(3)]))
        }
        user.mishaps.switchOff(absent.hosts)
        let rest: [Site] = installation.present.filter { $0 !== absent }
        for host in generator.pick(rest.filter { $0.role == .node })?.hosts ?? [] {
            installation.say("fault: \(host.name) restarts")
            host.restart()
        }
        try user.expect { user.checker.traffic(among: rest) }
    }

    private func passTime() {
        // Certificates have a third of their lifetime left, and are renewed for 90 days after that.
        let longest: Duration = installation.lifetime / 3 + .seconds(85 * 86_400)
        let time: Duration = longest * min(1 + generator.below(160), 100) / 100
        installation.say("\(time.components.seconds / 86_400) days pass")
        for site in installation.sites where site.isGivenUp && generator.chance(0.7) {
            for host in site.hosts where host.site === site { host.stop() }
            installation.sites.removeAll { $0 === site }
        }
        // A removed member is shut down, also if its site has gone since.
        for host in installation.hosts where host.site != nil || host.process != nil {
            if host.site?.hosts.contains(where: { $0 === host }) != true { host.clear() }
        }
        installation.leap(by: time)
        installation.run(for: .seconds(1))
    }
}

extension TrustAction {
    /// These draw no number when a run begins, so that a seed with a script of the other actions keeps its meaning.
    fileprivate var hasFixedWeight: Bool {
        switch self {
        case .putGuardrail, .removeGuardrail, .changeRetention, .holdEvents: true
        case .growGroup, .joinGroup, .shrinkGroup, .commandGroup, .recoverGroup: true
        default: false
        }
    }

    /// Actions that need others before them would be rare otherwise.
    fileprivate var weight: Int {
        switch self {
        case .restoreDirectory: 30
        case .enrollEdgeAgain, .recoverFromDirectory, .switchBack: 10
        case .putGuardrail, .removeGuardrail, .growGroup, .joinGroup, .shrinkGroup, .recoverGroup: 6
        case .commandGroup, .changeRetention, .holdEvents: 3
        case .addCell, .addMember, .enableBackup, .recover, .recoverUntil, .switchSites: 3
        case .backUpToDirectory, .removeMember, .moveTenant, .rehearse, .changeSetting, .labelEdge: 2
        case .retireCell, .replaceKit: 2
        default: 1
        }
    }
}
