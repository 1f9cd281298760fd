import Delivery
import Encryption
import Queues
import ServiceKit
import StorePorts

extension EventRouter {
    /// What the router found when it started.
    public struct StartReport: Sendable, Equatable {
        /// Intake records that were unresolved when the process ended.
        public var recoveredRecords = 0
        /// Deliveries in retry queues.
        public var parkedDeliveries: UInt64 = 0
        /// Lines about damage in the intake journal.
        public var damage: [String] = []
        /// Keys of catalog entries that could not be read and were left alone.
        public var unreadableEntries: [String] = []
    }

    /// Recovers the intake, loads the services, and resumes deliveries.
    public func start(completion: @escaping (Result<StartReport, StoreError>) -> Void) {
        open { [self] result in
            guard case .success((let recovered, var report)) = result else { return completion(result.map(\.report)) }
            // A FIFO queue would otherwise drop a new message as a repeat of one from before the downtime.
            if context.queues.hasFIFOQueue { context.marks.countDowntime(upTo: Deduplication.period) }
            startSchedules(recovered) { [self] result in
                guard case .success(let unreadable) = result else { return completion(result.map { _ in report }) }
                report.unreadableEntries += unreadable
                resume(recovered, report, completion: completion)
            }
        }
    }

    /// The unresolved intake records, decrypted.
    package typealias Opened = (recovered: [RecoveredRecord], report: StartReport)

    /// The first half of the start, after which the store can be read. It delivers nothing.
    package func open(completion: @escaping StoreCompletion<Opened>) {
        var report = StartReport()
        var recovered: [RecoveredRecord] = []
        context.store.recover { records in
            recovered.append(contentsOf: records)
        } completion: { [self] result in
            switch result {
            case .failure(let error): completion(.failure(error))
            case .success(let damage):
                report.damage = damage
                report.recoveredRecords = recovered.count
                loadPrerequisites { [self] result in
                    if case .failure(let error) = result { return completion(.failure(error)) }
                    load(recovered, report, completion: completion)
                }
            }
        }
    }

    private func loadPrerequisites(completion: @escaping StoreCompletion<Void>) {
        encryption.load { [self] result in
            guard case .success = result else { return completion(result) }
            context.marks.load { [self] result in
                if case .failure(let error) = result { return completion(.failure(error)) }
                context.edgeRetentions.load { [self] result in
                    guard case .success = result else { return completion(result) }
                    context.knownAccounts.load { [self] result in
                        guard case .success = result else { return completion(result) }
                        credentialSealer.load(candidate: secureRandom(32), completion: completion)
                    }
                }
            }
        }
    }

    private func load(
        _ recovered: [RecoveredRecord],
        _ report: StartReport,
        completion: @escaping StoreCompletion<Opened>
    ) {
        durableServices.load { [self] result in
            completion(
                result.map { unreadable in
                    var (recovered, report) = (recovered, report)
                    report.unreadableEntries = unreadable
                    report.damage += encryption.decrypt(recovered: &recovered)
                    return (recovered, report)
                }
            )
        }
    }

    private func resume(
        _ recovered: [RecoveredRecord],
        _ report: StartReport,
        completion: @escaping (Result<StartReport, StoreError>) -> Void
    ) {
        var report = report
        context.accounts.reviewAll()
        targets.delivery.start(ignoring: context.duplicates.keys) { [self] result in
            guard case .success(let backlogs) = result else {
                if case .failure(let error) = result { completion(.failure(error)) }
                return
            }
            for backlog in backlogs where !context.duplicates.keys.contains(backlog.target) {
                report.parkedDeliveries += backlog.size.count
                noteRecovered(backlog.target, backlog.size.count)
            }
            for record in recovered where !context.duplicates.adopt(record) {
                for target in record.targets { noteRecovered(target, 1) }
                targets.delivery.accept(
                    sequence: record.sequence,
                    acceptedAt: record.acceptedAt,
                    event: record.event,
                    targets: record.targets,
                    mayRepeat: true
                )
            }
            targets.retireUnused()
            context.isServing = true
            for service in durableServices.all { service.start() }
            encryption.resume()
            completion(.success(report))
        }
    }

    private func noteRecovered(_ target: UInt64, _ count: UInt64) {
        // Preparing the target lets ``retryForwards(to:)`` find it when the cell that hosts its bus is reachable again.
        guard let revision = targets.target(target)?.target.revision else { return }
        context.books[revision.book, default: BusBook()].recovered += count
    }

    /// Ends waiting receives and starts no further attempts. Waiting deliveries stay in the store.
    public func stop() {
        context.isServing = false
        for service in durableServices.all { service.stop() }
        for observer in stopObservers { observer() }
        context.marks.stop()
    }
}
