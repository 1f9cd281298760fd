import AdminAPI
import EventModel
import Foundation
import NodeSettings
import NodeSupport
import TLS
import Transport

/// The part of a reload that is the same for a lone node and for a member of a cell: certificates, admin users and the log.
package struct LocalReload: Sendable {
    package let listeners: NodeListeners
    package let onEvent: @Sendable (CertificateEvent, _ isOfPeers: Bool) -> Void
    private let file: String
    private let certificates: CertificateStore?
    private let cluster: NodeConfiguration.Cluster?
    private let log: LogSettings
    private let settingsAtStart: FileSettings
    private var settings: FileSettings
    private var needsRestart: [String] = []

    private static let certificateFiles: [String] = SettingDeclaration.names {
        $0.scope == .node && $0.reload == .liveWithPeers
    }

    package init(
        _ configuration: NodeConfiguration,
        file: String,
        listeners: NodeListeners,
        certificates: CertificateStore?,
        log: LogSettings,
        onEvent: @escaping @Sendable (CertificateEvent, _ isOfPeers: Bool) -> Void
    ) {
        (self.file, self.listeners, self.certificates, self.log) = (file, listeners, certificates, log)
        (settingsAtStart, settings, cluster) = (configuration.settings, configuration.settings, configuration.cluster)
        self.onEvent = onEvent
    }

    /// Tells whether the certificate in use covers an account.
    package var coverage: (AccountID) -> Bool {
        let scope = certificates?.ownChain.first.map {
            AccountScope($0.identity, trustDomain: cluster?.trustDomain ?? "")
        }
        return { scope?.covers($0) ?? true }
    }

    /// Reads and applies the configuration file, which blocks. Returns nil if the file is not readable as a whole.
    /// `complete` adds what a single node has from elsewhere.
    package mutating func run(
        _ report: inout ReloadReport,
        complete: (ConfigurationFile.Reading) -> ConfigurationFile.Reading = { $0 }
    ) -> ConfigurationFile.Reading? {
        var reading: ConfigurationFile.Reading?
        let variables = EnvironmentFile(beside: file)
        if let refusal = variables.refusal() { report.refused.append(refusal) }
        do {
            let environment: [String: String] = variables.merged()
            reading = try ConfigurationFile.read(ConfigurationFile.text(file), file: file, environment: environment)
        } catch {
            report.refused.append(ReloadRefusal(unreadable: file, error))
        }
        reading = reading.map(complete)
        reloadCertificates(reading, &report)
        if let reading {
            report.applied += listeners.gate.apply(reading)
            if reading.isSound("log") {
                log.values = LogSettings.values(reading.configuration)
                report.applied += settings.take(["log"], from: reading.configuration.settings)
            }
            needsRestart = changesNeedingRestart(reading)
        }
        report.needsRestart = needsRestart
        return reading
    }

    private func changesNeedingRestart(_ reading: ConfigurationFile.Reading) -> [String] {
        var live: [SettingDeclaration.Reload?] = [.live]
        if certificates != nil, reading.tree["peers"] != nil {
            live.append(.liveWithPeers)
            if cluster?.uplink != nil, reading.tree["uplink"] != nil { live.append(.liveOnEdge) }
        }
        var places = settingsAtStart.changes(to: reading.configuration.settings).filter { place in
            !live.contains(SettingDeclaration.of(place)?.reload) && !place.hasSuffix(".tls.clientRevocationLists")
                && !reading.problems.contains {
                    $0.path.isWithin(place) || ($0.isUnknownKey && place.isWithin($0.path))
                }
        }
        if listeners.gate.requiresCredentials, reading.isSound("admin"), reading.configuration.adminAccess.users == nil
        {
            places.append("admin.users")
        }
        return places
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
        for store in listeners.certificates {
            var files = store.files
            if let reading, reading.isSound("listeners"),
                !reading.problems.contains(where: { $0.path.isWithin("admin.tls") })
            {
                files = reading.configuration.listenerFiles(replacing: files)
            }
            let events = store.reload(from: files)
            for event in events { onEvent(event, false) }
            add(events, ["listeners", "admin"])
        }
        guard let certificates else { return }
        let events = certificates.reload(from: reading?.certificateFiles ?? certificates.files)
        for event in events { onEvent(event, true) }
        add(events, Self.certificateFiles)
    }
}
