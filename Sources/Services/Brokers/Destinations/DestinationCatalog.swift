import Accounting
import Delivery
import EventModel
import MQTT
import PeerProtocol
import Router
import SansIO
import ServiceKit
import StorePorts

/// The MQTT destinations of a cell, and their connections.
package final class DestinationCatalog {
    /// The fields of a request. Nil keeps a value.
    package struct Change {
        package var access: BrokerAccess.Change
        package var topic: String?
        package var retains: Bool?
        package var payloadFormat: PayloadFormat?

        package init(access: BrokerAccess.Change, topic: String?, retains: Bool?) {
            (self.access, self.topic, self.retains) = (access, topic, retains)
        }
    }

    package enum Failure: ResourceFailure {
        case exists
        /// The destination has changed while the request was validated.
        case conflict
        case refused(BrokerAccess.Failure)

        package init(_ error: ResourceError) { self = .refused(.resource(error)) }
    }

    /// In each account and region. Each has a connection.
    package static let quota: Int = 100

    package let table: ResourceTable<BrokerDestination>
    /// One for each row.
    private(set) var outlets: [ResourceKey: Outlet] = [:]
    private let context: RouterContext
    private(set) weak var targets: TargetDispatcher?
    private let links: BrokerLinks
    private let echoes: EchoMemory
    private var isRunning: Bool = false

    package init(_ router: EventRouter, links: BrokerLinks, echoes: EchoMemory) {
        (context, targets, self.links, self.echoes) = (router.context, router.targets, links, echoes)
        table = ResourceTable(router.context.secretStorage, quota: Self.quota)
        table.onChange = { [weak self] in self?.changed($0) }
        table.onAccountChange = table.onChange
        links.track(table, access: \.access)
        router.durableServices.add(table, self)
        router.register(BrokerTarget.self, backend: self)
    }

    package func isConnected(_ key: ResourceKey) -> Bool { outlets[key]?.isConnected ?? false }

    package func activity(of key: ResourceKey) -> DestinationActivity {
        outlets[key]?.activity ?? DestinationActivity()
    }

    /// Why a destination has no working connection.
    package func problems(of key: ResourceKey) -> [String] { outlets[key]?.problems ?? [] }

    /// The destinations of all accounts that have problems, by ARN.
    package var troubled: [(arn: String, problems: [String])] {
        outlets.compactMap { $1.problems.isEmpty ? nil : ($0.destinationARN, $1.problems) }.sorted { $0.arn < $1.arn }
    }

    /// Creates a destination, or changes what the request names.
    package func put(
        _ change: Change,
        at key: ResourceKey,
        isCreation: Bool,
        completion: @escaping (Result<BrokerDestination, Failure>) -> Void
    ) {
        let former = table[key]
        guard (former == nil) == isCreation else {
            return completion(.failure(isCreation ? .exists : Failure(.notFound(key))))
        }
        let topic: TopicTemplate
        do { topic = try TopicTemplate(change.topic ?? former?.topic.text ?? "") } catch {
            return completion(.failure(.refused(.invalid(error.message))))
        }
        links.prepare(change.access, to: former?.access, at: key, in: table) { [self] result in
            let make = { [self] (current: BrokerDestination?) throws(Failure) -> BrokerDestination in
                guard current?.access == former?.access else { throw isCreation ? .exists : .conflict }
                let access = try result.mapError(Failure.refused).get()
                if let conflict = links.conflict(of: access, at: key) { throw .refused(conflict) }
                return BrokerDestination(
                    access: access,
                    topic: change.topic == nil ? current?.topic ?? topic : topic,
                    retains: change.retains ?? current?.retains ?? false,
                    created: current?.created ?? context.clock.wall,
                    payloadFormat: change.payloadFormat ?? current?.payloadFormat ?? .json,
                    isPaused: current?.isPaused ?? false,
                    resumed: current?.resumed
                )
            }
            table.put(key, make, completion: completion)
        }
    }

    /// A paused destination stays connected, and its deliveries wait.
    package func setPaused(
        _ isPaused: Bool,
        at key: ResourceKey,
        completion: @escaping (Result<BrokerDestination, Failure>) -> Void
    ) {
        let make = { [context] (current: BrokerDestination?) throws(Failure) -> BrokerDestination in
            guard var destination = current else { throw Failure(.notFound(key)) }
            if destination.isPaused, !isPaused { destination.resumed = context.clock.wall }
            destination.isPaused = isPaused
            return destination
        }
        table.put(key, make, completion: completion)
    }

    private func changed(_ key: ResourceKey) {
        guard let record = table[key] else { return outlets.removeValue(forKey: key)?.stop() ?? () }
        let outlet = outlets[key] ?? makeOutlet(key, record)
        outlets[key] = outlet
        outlet.record = record
        // A node that drains, or whose account moves, connects only while it still has something to deliver.
        outlet.staysConnected =
            isRunning && !context.isDraining && !context.isPaused(key.account)
    }

    private func makeOutlet(_ key: ResourceKey, _ record: BrokerDestination) -> Outlet {
        let usage: AccountUsage = context.ledger[key.account]
        let connection = BrokerConnection(
            clock: context.clock,
            port: links,
            seed: context.generator.next(),
            memory: usage.memory
        ) {
            [table] in
            table[key]?.access.settings(at: key, in: table) ?? .failure(BrokerProblem(.closed, "it was deleted"))
        }
        return Outlet(key, record, connection: connection, echoes: echoes, clock: context.clock, work: usage.work) {
            [weak targets] in targets?.delivery.retryNow($0)
        }
    }

    private var keys: [ResourceKey] { outlets.keys.map { ($0.text, $0) }.sorted { $0.0 < $1.0 }.map(\.1) }
}

/// The table has the data. This service only starts and stops the connections.
extension DestinationCatalog: DurableService {
    package var name: String { "mqtt-destination-connections" }

    package func start() {
        isRunning = true
        keys.forEach(changed)
    }

    package func drain(_ isDraining: Bool) { keys.forEach(changed) }

    package func stop() {
        isRunning = false
        for key in keys { outlets[key]?.stop() }
    }

    package func inventory(of account: AccountID) -> [String: Int] { [:] }
    package func remove(_ account: AccountID, completion: @escaping StoreCompletion<Void>) { completion(.success(())) }
    package func export(_ stage: ExportStage, in move: MoveContext) -> [ExportStep] { [] }

    package func adopt(_ piece: MovePiece, in move: MoveContext, completion: @escaping MoveCompletion<Void>) {
        completion(.failure(.unreadable(name)))
    }
}
