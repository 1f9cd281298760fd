import Accounting
import AdminAPI
import Assembly
import Authorization
import Brokers
import Cluster
import Foundation
import HTTPTargets
import Logging
import NIOCore
import NIOPosix
import NodeCluster
import NodeSettings
import NodeSupport
import Partners
import Replication
import Router
import SansIO
import Scheduler
import Sessions
import WebhookSources
import Webhooks

/// Reads the files of a lone node again and applies what is right. Everything that takes long happens beside the shard,
/// which then replaces its tables in one step.
struct NodeReload: Sendable {
    let node: RunningNode
    let file: String
    var shared: SingleNodeSettings
    private var local: LocalReload
    /// The settings that are in force, as far as reloads apply them.
    private var settings: FileSettings
    var identities: SingleNodeIdentities
    private var quotas: [Quota: Int]
    private var issuers: [IssuerSettings]
    private var serviceEvents: [ServiceEventGrant]
    private var brokers: [BrokerGrant]
    private var networks: [NetworkRule]
    private var services: [NodeConfiguration.Service]

    /// What one reload has prepared.
    private struct Work: Sendable {
        var report: ReloadReport
        var tables: AccountTables
        var links: Links
        /// The services that are elsewhere; nil to keep the present ones.
        var services: [NodeConfiguration.Service]?
        /// What happens to missed times of schedules; nil to keep the present choice.
        var missed: ScheduleSettings.Missed?
        /// What the node is to become; nil if it remains what it is.
        var plan: CellChange.Plan?
        /// The registered partners; nil to keep the present ones.
        var partners: PartnerRegistry?
        var offsite: OffsiteSettings?
        /// What the node cannot use of the settings that commands have set.
        var problems: [String]
    }

    /// What a reload replaces of the links to other cells; nil to keep what is there.
    private struct Links: Sendable {
        var cells: [NodeConfiguration.Cell]?
        /// The addresses that an edge dials.
        var seeds: [NodeEndpoint]?
        var relay: RelaySettings?
    }

    init(
        _ node: RunningNode,
        file: String,
        shared: SingleNodeSettings,
        identities: SingleNodeIdentities,
        log: LogSettings
    ) {
        self.node = node
        self.shared = shared
        self.file = file
        local = LocalReload(
            node.configuration,
            file: file,
            listeners: node.listeners,
            certificates: node.certificates,
            log: log
        ) {
            if $1 { node.take($0) } else { node.report($0) }
        }
        settings = node.configuration.settings
        self.identities = identities
        quotas = node.configuration.accountQuotas
        issuers = node.configuration.issuers
        serviceEvents = node.configuration.serviceEvents
        brokers = node.configuration.brokers
        networks = node.configuration.networks
        services = node.configuration.services
    }

    /// Reloads, and writes to the log what was applied, what was refused and what needs a restart. Harmful edits of the
    /// shared settings, and those of an earlier file, are held back unless they are confirmed.
    mutating func run(with consent: ReloadConsent = .init()) async -> ReloadReport {
        let prepared = try? await NIOThreadPool.singleton.runIfActive { [self] in
            var next = self
            let work = next.prepare(with: consent)
            return (next, work)
        }
        guard let (next, done) = prepared else {
            return ReloadReport(time: .system, refused: [.init(file: file, reason: "the node is stopping")])
        }
        self = next
        var work = done
        await saveIdentities(&work.report)
        await saveSettings(problems: work.problems, &work.report)
        if let plan = work.plan { await node.decide(plan, file: file, &work.report) }
        let core = node.core
        let outcome = try? await node.eventLoop.submit {
            [work, issuers, serviceEvents, brokers, networks] () -> (AccountTables, ReloadReport) in
            var report = work.report
            core.value.cluster?.reloadKeyRing(&report)
            let former = core.value.admit(work.tables)
            if let cells = work.links.cells { core.value.cluster?.use(cells) }
            if let relay = work.links.relay { core.value.cluster?.tunnels.relay.settings = relay }
            if let seeds = work.links.seeds { core.value.cluster?.dial(seeds) }
            if let services = work.services { core.value.parts.outbound.services = ServiceDirectory(services) }
            if let missed = work.missed { core.value.router.schedules.settings.missed = missed }
            core.value.parts.webhookSources.grants.all = serviceEvents
            core.value.parts.brokers.grants = brokers
            core.value.parts.networks.rules = networks
            if let partners = work.partners { core.value.parts.partners.registry = partners }
            core.value.parts.webIdentities.issuers = issuers
            core.value.offsiteControl?.use(work.offsite)
            core.value.admin.reloads.last = report
            core.value.audit?.changes.record(report)
            return (former, report)
        }.get()
        let report = outcome?.1 ?? work.report
        ReloadLog.write(report, to: node.log)
        return report
    }

    private mutating func prepare(with consent: ReloadConsent) -> Work {
        var report = ReloadReport(time: .system)
        // First, because a new certificate may cover new accounts.
        var next: SingleNodeSettings = shared
        var held: [ReloadRefusal] = []
        let reading = local.run(&report) { [self] reading in
            var reading: ConfigurationFile.Reading = reading
            if !consent.isConfirmed { held = refusals(in: reading) }
            next.take(reading, isConfirmed: consent.isConfirmed, except: held.compactMap(\.entry), at: .system)
            _ = next.apply(to: &reading.configuration)
            return reading
        }
        shared = next
        report.refused += held + shared.refusals
        var inForce: NodeConfiguration = shared.editor.own
        let problems: [String] = shared.apply(to: &inForce)
        if let reading, reading.isSound("offsite") {
            report.applied += settings.take(["offsite"], from: reading.configuration.settings)
        }
        takeIdentities(with: consent, &report)
        let links = reading.map { applySettings(of: $0, &report) } ?? Links()
        let changed = reading.flatMap { applyServices(of: $0, &report) }
        var missed: ScheduleSettings.Missed?
        if let reading, reading.isSound("schedules") {
            missed = reading.configuration.schedules.missed
            report.applied += settings.take(["schedules"], from: reading.configuration.settings)
        }
        let plan = reading.flatMap(node.plan)
        var partners: PartnerRegistry?
        if let reading, reading.isSound("partners") {
            partners = reading.configuration.partners
            report.applied += settings.take(["partners"], from: reading.configuration.settings)
        }
        return Work(
            report: report,
            tables: tables,
            links: links,
            services: changed,
            missed: missed,
            plan: plan,
            partners: partners,
            offsite: inForce.offsite,
            problems: problems
        )
    }

    var tables: AccountTables { AccountTables(shared.marking(identities.accounts), quotas: quotas) }

    mutating func takeIdentities(with consent: ReloadConsent, _ report: inout ReloadReport) {
        let former: CellState = identities.state
        var next: SingleNodeIdentities = identities
        do {
            try next.take(
                consent.isConfirmed ? .confirm : .apply,
                disowns: consent.disowns,
                at: .system,
                covers: local.coverage,
                hasData: node.dataCheck()
            )
            identities = next
        } catch {
            return report.refused.append(ReloadRefusal(file: file, reason: "no identity changes: \(error)"))
        }
        report.refused += next.refusals.filter { !report.refused.contains($0) }
        if let problem = next.sealingProblem {
            report.refused.append(ReloadRefusal(file: file, reason: "identities: \(problem)"))
        }
        report.applied += StateChanges.lines(from: former, to: next.state)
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

    /// Applies the quotas, the issuers and the grants, and returns the links to use from now on.
    private mutating func applySettings(of reading: ConfigurationFile.Reading, _ report: inout ReloadReport) -> Links {
        if reading.isSound("quotas") {
            quotas = reading.configuration.accountQuotas
            report.applied += settings.take(["quotas"], from: reading.configuration.settings)
        }
        if reading.isSound("serviceEvents") {
            serviceEvents = reading.configuration.serviceEvents
            report.applied += settings.take(["serviceEvents"], from: reading.configuration.settings)
        }
        if reading.isSound("mqtt") {
            brokers = reading.configuration.brokers
            report.applied += settings.take(["mqtt"], from: reading.configuration.settings)
        }
        if reading.isSound("networks") {
            networks = reading.configuration.networks
            report.applied += settings.take(["networks"], from: reading.configuration.settings)
        }
        if reading.isSound("issuers") {
            issuers = reading.configuration.issuers
            report.applied += settings.take(["issuers"], from: reading.configuration.settings)
        }
        var links = Links()
        if node.certificates != nil, reading.tree["peers"] != nil {
            links.relay = take("relay", of: reading, &report)?.relay
            links.cells = take("cells", of: reading, &report)?.cells
            if node.configuration.cluster?.uplink != nil, reading.tree["uplink"] != nil {
                links.seeds = take("uplink.seeds", of: reading, &report)?.uplink?.seeds
            }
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
