import Accounting
import EventModel
import MQTT
import Router
import SansIO
import ServiceKit

/// Where an MQTT source is. The raw value is in responses, and a label of metrics.
package enum BrokerSourceState: String, CaseIterable {
    /// This node does not serve its account, or is draining.
    case stopped
    case connecting
    /// The broker has not granted all filters.
    case connected
    case subscribed
    /// It is connected, but leaves the messages at the broker.
    case holding
    /// Its owner has paused it.
    case paused
}

/// Keeps the connection of one source in line with its record, and with whether this node serves its account.
final class SourceRunner {
    let intake: SourceIntake
    var route: SourceRoute { intake.route }

    private let ports: SourcePorts
    private let links: BrokerLinks
    private unowned let table: ResourceTable<BrokerSource>
    private var connection: BrokerConnection?
    /// The record with which the connection was started.
    private var applied: BrokerSource?
    private var isWanted: Bool = false
    private var isStoringSession: Bool = false
    private static let pauseAfterFailedWrite: Duration = .seconds(5)

    init(_ intake: SourceIntake, ports: SourcePorts, links: BrokerLinks, table: ResourceTable<BrokerSource>) {
        (self.intake, self.ports, self.links, self.table) = (intake, ports, links, table)
        intake.acknowledge = { [weak self] in self?.connection?.acknowledge($0) }
        intake.onStuck = { [weak self] in self?.connection?.giveWay() }
        intake.onWritten = { [weak self] in self?.reconcile() }
    }

    var state: BrokerSourceState {
        if route.record.isPaused { return .paused }
        guard let status = connection?.status, status.state != .stopped else { return .stopped }
        guard status.state == .connected else { return .connecting }
        if intake.obstacle != nil { return .holding }
        return status.subscriptions.allSatisfy { $0.state == .granted || $0.state == .lowered }
            ? .subscribed : .connected
    }

    /// What the connection and the intake have met.
    var problems: [String] {
        if route.record.isPaused { return expiryProblem.map { [$0] } ?? [] }
        let texts = (connection?.problems ?? []).map { problem in
            // A host name or a URL keeps its spelling.
            let isWord = problem.message.prefix { $0 != " " }.allSatisfy(\.isLetter)
            return isWord ? "\(problem.message.prefix(1).uppercased())\(problem.message.dropFirst())" : problem.message
        }
        // The connection reports a broker that keeps no session at all.
        let expiry: String? = sessionExpirySeconds == 0 ? nil : expiryProblem
        return texts + intake.problems + [expiry, overlapProblem].compactMap { $0 }
    }

    /// What the broker last said, to this process or an earlier one.
    var sessionExpirySeconds: UInt32? {
        guard let status = connection?.status, status.connections > 0,
            applied?.access.hasSameSession(as: route.record.access) == true
        else { return route.record.sessionExpirySeconds }
        return status.sessionExpirySeconds
    }

    private var expiryProblem: String? {
        guard let seconds = sessionExpirySeconds, Int(seconds) < route.record.settings.minimumSessionSeconds ?? .max
        else { return nil }
        return "The broker keeps the session for only \(seconds) seconds without a connection, "
            + "so a longer outage or pause loses messages"
    }

    /// NATS has only MQTT 3.1.1, in which a client cannot recognize it.
    private var overlapProblem: String? {
        guard route.record.access.dialect == .auto, route.record.access.version == .v311,
            let overlap = route.record.settings.overlapAtNATS
        else { return nil }
        return "If the broker is NATS, the filters \(overlap.first) and \(overlap.second) overlap, and a message makes "
            + "two events. Change one, or set the Dialect"
    }

    /// A write in flight ends first and is acknowledged, so that the broker does not repeat its messages.
    func run(_ isWanted: Bool) {
        self.isWanted = isWanted
        if !intake.isWriting { reconcile() }
    }

    /// Disconnects at once.
    func stop() {
        isWanted = false
        disconnect()
    }

    private func disconnect() {
        guard let connection, connection.status.state != .stopped else { return }
        connection.stop()
        intake.abandon()
    }

    private func reconcile() {
        guard isWanted else { return disconnect() }
        if let applied, isOutdated(applied) {
            disconnect()
            if !applied.access.hasSameSession(as: route.record.access) { connection = nil }
            self.applied = nil
        }
        if applied == nil { applied = route.record }
        if connection == nil { connection = makeConnection() }
        connection?.start()
    }

    private func isOutdated(_ applied: BrokerSource) -> Bool {
        applied.access != intake.route.record.access
            || !applied.settings.topics.hasSameBytes(as: intake.route.record.settings.topics)
    }

    private func makeConnection() -> BrokerConnection {
        let (key, limit) = (route.key, ports.context.settings.quotas.putEventsBytes)
        let connection = BrokerConnection(
            clock: ports.context.clock,
            port: links,
            seed: ports.context.generator.next(),
            memory: ports.context.ledger[key.account].memory,
            knownFilters: route.record.knownFilters
        ) { [weak self] in
            guard let self, let applied else { return .failure(BrokerProblem(.closed, "the source was deleted")) }
            return applied.access.settings(at: key, in: table, filters: applied.settings.topics).map {
                var settings = $0
                settings.options.maximumPayloadBytes = min(limit, settings.options.maximumPayloadBytes)
                return settings
            }
        }
        connection.onEvent = { [weak self] in self?.handle($0) }
        return connection
    }

    private func handle(_ event: BrokerEvent) {
        switch event {
        case .received(let messages): intake.receive(messages, areLate: connection?.isBehind ?? false)
        case .knownFiltersChanged: storeSession()
        case .connected(let lostSession):
            storeSession()
            if let expiryProblem {
                ports.log(.warning, "an MQTT broker limits the session of a source", of: route, reason: expiryProblem)
            }
            guard lostSession else { return }
            intake.activity.noteLostSession()
            ports.log(.error, "an MQTT broker lost the session of a source", of: route, reason: "its backlog is gone")
        case .disconnected(let problem):
            intake.abandon()
            ports.log(.warning, "an MQTT source has no connection", of: route, reason: problem.withoutQuotes)
        }
    }

    private func storeSession() {
        let expiry: UInt32? = sessionExpirySeconds
        guard isWanted, !isStoringSession, let filters = connection?.knownFilters, let access = applied?.access,
            access.hasSameSession(as: route.record.access),
            !filters.hasSameBytes(as: route.record.knownFilters) || expiry != route.record.sessionExpirySeconds
        else { return }
        isStoringSession = true
        let (key, created) = (route.key, route.record.created)
        table.put(key) { current throws(ResourceError) in
            guard var source = current, source.created == created, source.access.hasSameSession(as: access) else {
                throw .notFound(key)
            }
            source.knownFilters = filters
            source.sessionExpirySeconds = expiry
            return source
        } completion: { [weak self, clock = ports.context.clock, account = route.key.account] result in
            let pause: Duration = if case .success = result { .zero } else { Self.pauseAfterFailedWrite }
            _ = clock.schedule(after: pause, for: .account(account)) {
                self?.isStoringSession = false
                self?.storeSession()
            }
        }
    }
}
