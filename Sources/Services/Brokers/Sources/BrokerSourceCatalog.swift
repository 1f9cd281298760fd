import Accounting
import EventModel
import MQTT
import PeerProtocol
import Router
import SansIO
import ServiceKit
import StorePorts

/// The MQTT sources of a cell. It runs those whose accounts this node serves.
package final class BrokerSourceCatalog {
    package enum Failure: ResourceFailure {
        case exists
        /// The source has changed since the call was authorized.
        case conflict
        case refused(BrokerAccess.Failure)

        package init(_ error: ResourceError) { self = .refused(.resource(error)) }
    }

    /// What a call creates or changes.
    package struct Change {
        let bus: String
        let settings: BrokerSourceSettings
        let access: BrokerAccess.Change

        package init(bus: String, settings: BrokerSourceSettings, access: BrokerAccess.Change) {
            (self.bus, self.settings, self.access) = (bus, settings, access)
        }
    }

    package typealias Completion = (Result<BrokerSource, Failure>) -> Void

    /// In each account and region.
    package static let quota: Int = 100
    /// How long a deletion waits for the broker to discard the session.
    private static let patience: Duration = .seconds(2)

    package let table: ResourceTable<BrokerSource>
    /// The messages of all sources, including deleted ones.
    package let total: BrokerSourceActivity = BrokerSourceActivity()
    /// Whether a source of another kind has this name in the account and region.
    package var isNameTaken: (ResourceKey) -> Bool = { _ in false }
    let ports: SourcePorts
    private(set) var runners: [ResourceKey: SourceRunner] = [:]
    private let links: BrokerLinks
    private let echoes: EchoMemory
    private var isServing: Bool = false

    package init(_ router: EventRouter, links: BrokerLinks, echoes: EchoMemory) {
        (ports, self.links, self.echoes) = (SourcePorts(router), links, echoes)
        table = ResourceTable(router.context.secretStorage, quota: Self.quota)
        table.onChange = { [weak self] in self?.changed($0) }
        links.track(table) { $0.access }
        router.durableServices.add(table, self)
        router.deadLetters.plans[.sourceMessage] = { [weak self] in
            self?.handover(of: $0, work: $1) ?? .failure(LetterFault(text: "the node is stopping"))
        }
    }

    /// Creates a source, or changes the one for which the call was authorized.
    package func put(
        _ change: Change,
        at key: ResourceKey,
        replacing authorized: BrokerSource?,
        completion: @escaping Completion
    ) {
        links.prepare(change.access, to: authorized?.access, at: key, in: table) { [self] result in
            switch result {
            case .failure(let failure): completion(.failure(.refused(failure)))
            case .success(let access):
                let revise = { [self] (current: BrokerSource?) throws(Failure) -> BrokerSource in
                    try requireUnchanged(current, since: authorized, at: key)
                    if let conflict = links.conflict(of: access, at: key) { throw .refused(conflict) }
                    if let problem = change.settings.problem(at: access.dialect) { throw .refused(.invalid(problem)) }
                    var source = BrokerSource(
                        name: key.name,
                        bus: change.bus,
                        settings: change.settings,
                        access: access,
                        created: current?.created ?? ports.context.clock.wall
                    )
                    source.isPaused = current?.isPaused ?? false
                    if let current, current.access.hasSameSession(as: access) {
                        source.knownFilters = current.knownFilters
                        source.sessionExpirySeconds = current.sessionExpirySeconds
                    }
                    return source
                }
                table.put(key, revise, completion: completion)
            }
        }
    }

    package func setPaused(
        _ isPaused: Bool,
        _ key: ResourceKey,
        of authorized: BrokerSource,
        completion: @escaping Completion
    ) {
        let change = { [self] (current: BrokerSource?) throws(Failure) -> BrokerSource in
            try requireUnchanged(current, since: authorized, at: key)
            var source = current ?? authorized
            source.isPaused = isPaused
            return source
        }
        table.put(key, change, completion: completion)
    }

    private func requireUnchanged(_ current: BrokerSource?, since authorized: BrokerSource?, at key: ResourceKey)
        throws(Failure)
    {
        guard let authorized else {
            if current != nil || isNameTaken(key) { throw .exists }
            return
        }
        guard let current else { throw Failure(.notFound(key)) }
        guard current.hasSameDefinition(as: authorized) else { throw .conflict }
    }

    /// Deletes a source, and tries once to end its session. A move or a purge leaves the session to whoever serves the account next.
    package func delete(_ key: ResourceKey, completion: @escaping (Result<Void, ResourceError>) -> Void) {
        table.delete(key) { [self] (result: Result<BrokerSource, ResourceError>) in
            guard case .success(let source) = result,
                case .success(let settings) = source.access.settings(at: key, in: table)
            else { return completion(result.map { _ in }) }
            // Waiting keeps the attempt from ending the session of a new source with the same client id.
            var respond: (() -> Void)? = { completion(.success(())) }
            let clock = ports.context.clock
            _ = clock.schedule(after: Self.patience, for: .account(key.account)) { respond.take()?() }
            let memory: AccountMemory = ports.context.ledger[key.account].memory
            BrokerConnection.endSession(settings, clock: clock, port: links, memory: memory) { _ in respond.take()?() }
        }
    }

    private func changed(_ key: ResourceKey) {
        guard let record = table[key] else {
            runners.removeValue(forKey: key)?.stop()
            echoes.remove(key)
            return
        }
        let route = SourceRoute(key, record)
        if let runner = runners[key] {
            runner.intake.route = route
        } else {
            let intake = SourceIntake(route, ports: ports, echoes: echoes, total: total)
            runners[key] = SourceRunner(intake, ports: ports, links: links, table: table)
        }
        let access = record.access
        echoes.add(
            EchoSubscriber(
                key,
                url: access.url,
                version: access.version,
                dialect: access.dialect,
                filters: record.settings.topics
            )
        )
        review(key)
    }

    private func review(_ key: ResourceKey) {
        let isWanted = isServing && table[key]?.isPaused == false
        runners[key]?.run(isWanted && !ports.context.isDraining && !ports.context.isPaused(key.account))
    }

    /// In a repeatable order.
    var keys: [ResourceKey] { Set(runners.keys.map(\.account)).sorted().flatMap(table.keys) }
}

/// The table has the data. The connections follow the life cycle of the node and its accounts.
extension BrokerSourceCatalog: DurableService {
    package var name: String { "mqtt-subscriptions" }

    package func start() {
        isServing = true
        keys.forEach(review)
    }

    package func stop() {
        isServing = false
        for key in keys { runners[key]?.stop() }
    }

    package func drain(_ isDraining: Bool) { keys.forEach(review) }

    package func accountChanged(_ account: AccountID) { table.keys(of: account).forEach(review) }

    package func quiesce(_ account: AccountID) -> () -> AccountActivity {
        let intakes = table.keys(of: account).compactMap { runners[$0]?.intake }
        return { intakes.contains(where: \.isWriting) ? .writing : .idle }
    }

    package func remove(_ account: AccountID, completion: @escaping StoreCompletion<Void>) { completion(.success(())) }
    package func inventory(of account: AccountID) -> [String: Int] { [:] }
    package func export(_ stage: ExportStage, in move: MoveContext) -> [ExportStep] { [] }

    package func adopt(_ piece: MovePiece, in move: MoveContext, completion: @escaping MoveCompletion<Void>) {
        completion(.failure(.unreadable(name)))
    }
}
