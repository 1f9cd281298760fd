import Accounting
import EventModel
import Foundation
import HTTPTargets
import Logging
import NIOCore
import NIOPosix
import NodeSettings
import Router
import SansIO
import Scheduler
import TLS
import Transport

/// Reads the files of a running node again and applies what is right. Everything that takes long happens beside the shard,
/// which then replaces its tables in one step.
struct NodeReload: Sendable {
    private let node: RunningNode
    private let file: String
    private let log: LogSettings
    private let settingsAtStart: FileSettings
    /// The settings that are in force, as far as reloads apply them.
    private var settings: FileSettings
    private var accounts: AccountFiles
    private var quotas: [Quota: Int]
    private var services: [NodeConfiguration.Service]
    private var needsRestart: [String] = []

    /// What one reload has prepared.
    private struct Work: Sendable {
        var report: ReloadReport
        var tables: AccountTables
        var links: Links
        /// The services that are elsewhere; nil to keep the present ones.
        var services: [NodeConfiguration.Service]?
        /// What happens to missed times of schedules; nil to keep the present choice.
        var missed: ScheduleSettings.Missed?
        /// What the store of a cell must contain of the identity file; nil for a lone node.
        var exchange: IdentityExchange.Outcome?
        /// What the node is to become; nil if it remains what it is.
        var future: Future?
    }

    /// What a node is to become, with its new configuration.
    private struct Future: Sendable {
        var change: CellChange
        var configuration: NodeConfiguration
        /// Why it would not start so; nil if it would.
        var obstacle: String?
    }

    /// What a reload replaces of the links to other cells; nil to keep what is there.
    private struct Links: Sendable {
        var cells: [NodeConfiguration.Cell]?
        /// The addresses that an edge dials.
        var seeds: [NodeEndpoint]?
    }

    /// The settings that a reload applies, besides accounts, identities and the files of the certificates.
    private static let logSettings = ["log.level", "log.format"]
    private static let certificateFiles = ["certificate", "key", "roots", "revocationLists"].map { "peers.\($0)" }

    init(_ node: RunningNode, file: String, log: LogSettings) {
        self.node = node
        self.file = file
        self.log = log
        settingsAtStart = node.configuration.settings
        settings = settingsAtStart
        accounts = AccountFiles(node.configuration, file: file)
        quotas = node.configuration.accountQuotas
        services = node.configuration.services
    }

    /// Reloads, and writes to the log what was applied, what was refused and what needs a restart.
    mutating func run() async -> ReloadReport {
        let shared: SharedIdentities?
        do {
            shared = try await node.sharedIdentities()
        } catch {
            return ReloadReport(
                time: .system,
                refused: [.init(file: file, reason: "the store cannot be read: \(error)")]
            )
        }
        let prepared = try? await NIOThreadPool.singleton.runIfActive { [self] in
            var next = self
            let work = next.prepare(shared)
            return (next, work)
        }
        guard let (next, done) = prepared else {
            return ReloadReport(time: .system, refused: [.init(file: file, reason: "the node is stopping")])
        }
        self = next
        var work = done
        // First, so that whoever uses a new account finds it at the next active member, too.
        if let exchange = work.exchange, let fault = await node.share(exchange) {
            work.report.refused.append(exchange.refusal("\(fault)", file: accounts.identities?.file ?? file))
        }
        if let future = work.future { await decide(future, &work.report) }
        let core = node.core
        let outcome = try? await node.eventLoop.submit { [work] () -> (AccountTables, ReloadReport) in
            var report = work.report
            core.value.cluster?.reloadKeyRing(&report)
            let former = core.value.admit(work.tables)
            if let cells = work.links.cells { core.value.cluster?.use(cells) }
            if let seeds = work.links.seeds { core.value.cluster?.dial(seeds) }
            if let services = work.services { core.value.router.services = ServiceDirectory(services) }
            if let missed = work.missed { core.value.router.schedules.settings.missed = missed }
            core.value.admin.reloads.last = report
            core.value.audit?.changes.record(report)
            return (former, report)
        }.get()
        let report = outcome?.1 ?? work.report
        ReloadLog.write(report, to: node.log)
        return report
    }

    /// Has the node become something else after this reload, unless something is in the way.
    private func decide(_ future: Future, _ report: inout ReloadReport) async {
        var obstacle = report.refused.isEmpty ? future.obstacle : "first correct what is refused"
        if obstacle == nil { obstacle = await node.obstacle(to: future.change, future.configuration) }
        if let obstacle {
            report.refused.append(.init(file: file, reason: future.change.refusal(obstacle)))
        } else {
            report.applied.append("cell.members: \(future.change)")
            // The new image reads everything.
            report.needsRestart = []
            report.change = future.change
        }
    }

    private func future(_ reading: ConfigurationFile.Reading, _ environment: [String: String]) -> Future? {
        let former = node.configuration
        guard let change = CellChange(from: former, to: reading) else { return nil }
        let ports = node.listeners.ports(former)
        let obstacle = change.obstacle(in: reading, after: former, ports: ports, environment: environment)
        return Future(change: change, configuration: reading.configuration, obstacle: obstacle)
    }

    private mutating func prepare(_ shared: SharedIdentities?) -> Work {
        var report = ReloadReport(time: .system)
        let environment = ProcessInfo.processInfo.environment
        var reading: ConfigurationFile.Reading?
        do {
            reading = try ConfigurationFile.read(
                try ConfigurationFile.text(file),
                file: file,
                environment: environment
            )
        } catch {
            let problems = (error as? ConfigurationFile.Invalid)?.problems ?? ["\(error)"]
            let reason = "nothing of this file changes: \(problems.joined(separator: "; "))"
            report.refused.append(.init(file: file, reason: reason))
        }
        // First, because a new certificate may cover new accounts.
        reloadCertificates(reading, &report)
        let former = AccountFacts(accounts.accounts)
        let domain = node.configuration.cluster?.trustDomain ?? ""
        let scope = node.certificates?.ownChain.first.map { AccountScope($0.identity, trustDomain: domain) }
        var exchange: IdentityExchange.Outcome?
        report.refused += accounts.update(reading, environment: environment) {
            scope?.covers($0) ?? true
        } prepare: { files in
            guard let shared else { return [] }
            let outcome = IdentityExchange(files, node.configuration, environment).settle(shared)
            exchange = outcome
            return outcome.problem.map { [outcome.refusal($0, file: files.identities?.file ?? file)] } ?? []
        }
        if let replacement = exchange?.replacement { report.applied.append("the identity file: \(replacement)") }
        report.applied += former.changes(to: AccountFacts(accounts.accounts))
        let links = reading.map { applySettings(of: $0, &report) } ?? Links()
        let changed = reading.flatMap { applyServices(of: $0, &report) }
        var missed: ScheduleSettings.Missed?
        if let reading, reading.isSound("schedules") {
            missed = reading.configuration.schedules.missed
            report.applied += settings.take(["schedules"], from: reading.configuration.settings)
        }
        report.needsRestart = needsRestart
        let tables = AccountTables(accounts.accounts, quotas: quotas)
        return Work(
            report: report,
            tables: tables,
            links: links,
            services: changed,
            missed: missed,
            exchange: exchange,
            future: reading.flatMap { future($0, environment) }
        )
    }

    /// Finds the services that are elsewhere from now on; nil if they stay as they are.
    private mutating func applyServices(
        of reading: ConfigurationFile.Reading,
        _ report: inout ReloadReport
    ) -> [NodeConfiguration.Service]? {
        guard reading.isSound("services") else { return nil }
        let places = settings.take(["services"], from: reading.configuration.settings)
        report.applied += places
        guard reading.configuration.services != services else { return nil }
        services = reading.configuration.services
        if places.isEmpty { report.applied.append("services: changed credentials") }
        return services
    }

    private func reloadCertificates(_ reading: ConfigurationFile.Reading?, _ report: inout ReloadReport) {
        func add(_ events: [CertificateEvent], _ sections: [String]) {
            // The reader of the configuration has named some of the mistakes.
            let isKnown = reading?.problems.contains { problem in sections.contains { problem.path.isWithin($0) } }
            for event in events {
                if case .reloaded = event { report.applied.append("\(event)") }
                if case .reloadFailed = event, isKnown != true {
                    report.refused.append(.init(file: file, reason: "\(event)"))
                }
            }
        }
        for store in node.listeners.certificates {
            var files = store.files
            if let reading, reading.isSound("listeners"),
                !reading.problems.contains(where: { $0.path.isWithin("admin.tls") })
            {
                files = reading.configuration.listenerFiles(replacing: files)
            }
            let events = store.reload(from: files)
            for event in events { node.report(event) }
            add(events, ["listeners", "admin"])
        }
        guard let certificates = node.certificates else { return }
        let events = certificates.reload(from: reading?.certificateFiles ?? certificates.files)
        for event in events { node.take(event) }
        add(events, Self.certificateFiles)
    }

    /// Applies the settings that can change while the node runs, and finds those that cannot.
    ///
    /// - Returns: the links to use from now on.
    private mutating func applySettings(of reading: ConfigurationFile.Reading, _ report: inout ReloadReport) -> Links {
        let new = reading.configuration.settings
        var live =
            Self.logSettings + ["identities", "quotas", "services", "schedules", "admin.users", "admin.allowedHosts"]
        report.applied += node.listeners.gate.apply(reading)
        if reading.isSound("log") {
            log.values = LogSettings.values(reading.configuration)
            report.applied += settings.take(Self.logSettings, from: new)
        }
        if reading.isSound("quotas") {
            quotas = reading.configuration.accountQuotas
            report.applied += settings.take(["quotas"], from: new)
        }
        var links = Links()
        if node.certificates != nil, reading.tree["peers"] != nil {
            live += Self.certificateFiles + ["cells"]
            links.cells = take("cells", of: reading, &report)?.cells
            // A node becomes an edge, or ceases to be one, only with a restart.
            if node.configuration.cluster?.uplink != nil, reading.tree["uplink"] != nil {
                live.append("uplink.seeds")
                links.seeds = take("uplink.seeds", of: reading, &report)?.uplink?.seeds
            }
        }
        needsRestart = settingsAtStart.changes(to: new).filter { place in
            !live.contains { place.isWithin($0) } && !place.hasSuffix(".tls.clientRevocationLists")
                && !reading.problems.contains { $0.path.isWithin(place) }
        }
        if node.listeners.gate.requiresCredentials, reading.isSound("admin"),
            reading.configuration.adminAccess.users == nil
        {
            needsRestart.append("admin.users")
        }
        return links
    }

    /// Takes over a section about other cells. Returns the configuration that has it; nil if it is not applied.
    private mutating func take(
        _ section: String,
        of reading: ConfigurationFile.Reading,
        _ report: inout ReloadReport
    ) -> NodeConfiguration.Cluster? {
        let new = reading.configuration.settings
        guard reading.isSound(section) else { return nil }
        if let cluster = reading.configuration.cluster {
            report.applied += settings.take([section], from: new)
            return cluster
        }
        if !settings.changes(to: new, within: [section]).isEmpty {
            let reason = "\(section) is not applied until the mistakes in peers are corrected"
            report.refused.append(.init(file: file, reason: reason))
        }
        return nil
    }
}

extension FileSettings {
    /// The places within sections whose value differs.
    func changes(to others: FileSettings, within sections: [String]) -> [String] {
        changes(to: others).filter { place in sections.contains { place.isWithin($0) } }
    }

    /// Takes over sections of other settings. Returns the changes, one line each.
    mutating func take(_ sections: [String], from others: FileSettings) -> [String] {
        let places = changes(to: others, within: sections)
        for place in places { values[place] = others.values[place] }
        return places.map { "\($0): changed" }
    }
}

extension ClusterNode {
    /// Uses the keys that the file of the key ring has now. Reads it on the shard, like `busbar cluster keys`, so that neither
    /// brings back the keys of before the other.
    fileprivate func reloadKeyRing(_ report: inout ReloadReport) {
        guard let gossip, let file = configuration.gossip?.keyRing else { return }
        do {
            let ring = try GossipKeyRing.load(file)
            guard gossip.sealer.ring != ring else { return }
            try gossip.use(ring)
            report.applied.append("the key ring of gossip: changed")
        } catch {
            // The reader of the configuration may have named the mistake.
            guard !report.refused.contains(where: { $0.reason.hasPrefix("gossip.keyRing ") }) else { return }
            report.refused.append(.init(file: file, reason: "\(error)"))
        }
    }
}
