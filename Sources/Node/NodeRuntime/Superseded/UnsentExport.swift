import AdminAPI
import Assembly
import EmbeddedStore
import Encryption
import Logging
import NIOCore
import NIOPosix
import NodeSettings
import Queues
import RootKeys
import Router
import RuleCatalog
import SansIO
import StorePorts

/// Reads the events that wait for targets, the kept letters and the messages in queues from a closed store.
///
/// It loads the node's services, which have the tenants' keys, but starts none, so nothing is delivered or removed.
package struct UnsentExport {
    package struct Report: Equatable {
        package var events: Int = 0
        package var messages: Int = 0
        /// What no call can put again.
        package var others: Int = 0
        package var failures: [String] = []
    }

    private let core: NIOLoopBound<NodeCore>
    private let since: Timestamp
    private let write: ([UInt8]) throws -> Void
    private var report: Report = Report()
    /// What was read ahead in the retry queue of each target.
    private var pages: [UInt64: ArraySlice<ParkedDelivery>] = [:]

    private static let pageRows: Int = 256
    private static let pageBytes: UInt64 = 256 << 10
    private static let maximumPages: Int = 128

    /// Writes a line for everything that was accepted at `since` or later: events in their order, then queue by queue.
    package static func run(
        _ node: NodeConfiguration,
        since: Timestamp,
        log: Logger,
        write: @escaping ([UInt8]) throws -> Void
    ) async throws -> Report {
        var quiet = node
        (quiet.cellMembers, quiet.cluster, quiet.gateway, quiet.traces, quiet.offsite) = (nil, nil, nil, nil, nil)
        quiet.audit.isEnabled = false
        let keys = StoreKeyCache(quiet, file: nil, log: log)
        try await keys.unlock(storeIn: quiet.store.directory, log: log)
        let eventLoop = MultiThreadedEventLoopGroup.singleton.next()
        let core = try await eventLoop.submit { [quiet] in
            NIOLoopBound(try NodeCore(quiet, certificates: nil, eventLoop: eventLoop, log: log), eventLoop: eventLoop)
        }.get()
        var export = UnsentExport(core: core, since: since, write: write)
        var failure: (any Error)?
        do {
            try await EncryptionStart(core: core, keys: keys, configuration: quiet, log: log).unlock()
            try await export.writeEvents()
            try await export.writeQueues(under: QueueKey.keptPrefix)
            try await export.writeQueues(under: QueueKey.configurationPrefix)
        } catch {
            failure = error
        }
        try await core.perform { core, done in core.store.close { done(.success(())) } }
        if let failure { throw failure }
        return export.report
    }

    private mutating func writeEvents() async throws {
        let opened = try await core.perform { $0.router.open(completion: $1) }
        report.failures = opened.report.damage
        let revisions = try await core.eventLoop.submit { [core] in core.value.router.catalog.state.revisions }.get()
        var waiting: [UInt64: [UInt64]] = [:]
        var fresh: [UInt64: RecoveredRecord] = [:]
        // The duplicate window has records and a retry queue too, but no revision.
        for record in try await atWallTimes(opened.recovered, \.acceptedAt) where record.acceptedAt >= since {
            guard record.targets.contains(where: { revisions[$0] != nil }) else { continue }
            (waiting[record.sequence], fresh[record.sequence]) = (record.targets, record)
        }
        for backlog in try await core.perform({ $0.store.backlogTargets(completion: $1) }) {
            guard let revision = revisions[backlog.target] else { continue }
            do {
                var after: UInt64?
                while case let page = try await parked(for: backlog.target, after: after), !page.isEmpty {
                    for one in page where one.acceptedAt >= since {
                        waiting[one.ref.event, default: []].append(backlog.target)
                    }
                    after = page.last?.ref.event
                }
            } catch {
                report.failures.append("the events for \(revision.target.arn) are incomplete: \(error)")
            }
        }
        for (sequence, keys) in waiting.sorted(by: { $0.key < $1.key }) {
            let targets = keys.compactMap { revisions[$0] }
            var stored = fresh[sequence].map { (event: $0.event, time: $0.acceptedAt) }
            if stored == nil { stored = try await next(sequence, for: keys[0]).map { ($0.event, $0.acceptedAt) } }
            let line = stored.flatMap { UnsentLine.event($0.event, accepted: $0.time, targets: targets) }
            try add(line, to: \.events)
        }
    }

    private mutating func next(_ sequence: UInt64, for target: UInt64) async throws -> ParkedDelivery? {
        var page = pages[target]?.drop { $0.ref.event < sequence } ?? []
        if page.isEmpty { page = try await parked(for: target, after: sequence - 1)[...] }
        if pages.count >= Self.maximumPages { pages = [:] }
        pages[target] = page
        return page.first { $0.ref.event == sequence }
    }

    private func parked(for target: UInt64, after: UInt64?) async throws -> [ParkedDelivery] {
        let page = try await core.perform {
            $0.router.encryption.oldest(
                target: target,
                after: after,
                acceptedBefore: .distantFuture,
                limit: Self.pageRows,
                within: .node(bytes: Int(clamping: Self.pageBytes)),
                completion: $1
            )
        }
        return try await atWallTimes(page, \.acceptedAt)
    }

    private mutating func writeQueues(under prefix: String) async throws {
        let rows = try await core.perform {
            $0.router.encryption.configuration(prefix: prefix, within: .nodeWithoutLimit, completion: $1)
        }
        for queue in rows.compactMap({ StoredQueue($0)?.queue }) {
            var after: MessageKey?
            repeat {
                var page: [QueueMessage] = []
                do { page = try await messages(in: queue.number, after: after) } catch {
                    report.failures.append("the messages of \(queue.arn) are incomplete: \(error)")
                }
                for message in page where message.sentAt >= since { try add(message, of: queue.key) }
                after = page.last?.key
            } while after != nil
        }
    }

    private func messages(in queue: UInt64, after: MessageKey?) async throws -> [QueueMessage] {
        let page = try await core.perform {
            $0.router.encryption.messages(
                queue: queue,
                after: after,
                limit: Self.pageRows,
                within: .node(bytes: Int(clamping: Self.pageBytes)),
                completion: $1
            )
        }
        return try await atWallTimes(page, \.sentAt)
    }

    private mutating func add(_ message: QueueMessage, of queue: QueueKey) throws {
        if let source = queue.expiredFrom {
            try add(UnsentLine.message(message.content, in: source, accepted: message.sentAt), to: \.messages)
        } else if queue.isKept {
            try add(UnsentLine.keptLetter(message.content, in: queue, keptAt: message.sentAt), to: \.events)
        } else {
            try add(UnsentLine.message(message.content, in: queue, accepted: message.sentAt), to: \.messages)
        }
    }

    private mutating func add(_ line: [UInt8]?, to count: WritableKeyPath<Report, Int>) throws {
        if let line { try write(line) }
        report[keyPath: line == nil ? \.others : count] += 1
    }

    /// The store has the times of the steady clock.
    private func atWallTimes<Item: Sendable>(_ items: [Item], _ time: any WritableKeyPath<Item, Timestamp> & Sendable)
        async throws -> [Item]
    {
        try await core.eventLoop.submit { [core] in
            items.map { item in
                var item = item
                item[keyPath: time] = core.value.router.clock.wallTime(of: item[keyPath: time])
                return item
            }
        }.get()
    }
}

extension NIOLoopBound<NodeCore> {
    /// Runs an operation of the store on the shard.
    func perform<Outcome: Sendable>(
        _ operation: @escaping @Sendable (NodeCore, @escaping StoreCompletion<Outcome>) -> Void
    ) async throws -> Outcome {
        let promise = eventLoop.makePromise(of: Outcome.self)
        eventLoop.execute { operation(value) { promise.completeWith($0.mapError { $0 }) } }
        return try await promise.futureResult.get()
    }
}
