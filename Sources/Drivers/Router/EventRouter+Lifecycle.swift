import Delivery
import EventModel
import Queues
import SansIO
import Scheduler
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

    /// Recovers the intake, loads the catalog and the queues, and resumes deliveries.
    public func start(completion: @escaping (Result<StartReport, StoreError>) -> Void) {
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
                context.marks.load { [self] result in
                    if case .failure(let error) = result { return completion(.failure(error)) }
                    load(recovered, report, completion: completion)
                }
            }
        }
    }

    private func load(
        _ recovered: [RecoveredRecord],
        _ report: StartReport,
        completion: @escaping (Result<StartReport, StoreError>) -> Void
    ) {
        var report = report
        catalog.load { [self] result in
            switch result {
            case .failure(.store(let error)): return completion(.failure(error))
            case .failure: return completion(.failure(StoreError(.corrupt, "the catalog cannot be loaded")))
            case .success(let unreadable): report.unreadableEntries = unreadable
            }
            queues.load { [self] result in
                switch result {
                case .failure(let error): completion(.failure(error))
                case .success(let unreadable):
                    report.unreadableEntries += unreadable
                    loadPeers { [self] result in
                        if case .failure(let error) = result { return completion(.failure(error)) }
                        startSchedules(recovered) { [self] result in
                            switch result {
                            case .failure(let error): completion(.failure(error))
                            case .success(let unreadable):
                                report.unreadableEntries += unreadable
                                resume(recovered, report, completion: completion)
                            }
                        }
                    }
                }
            }
        }
    }

    /// Reads the duplicate window and the number of this store (``origin``).
    private func loadPeers(completion: @escaping (Result<Void, StoreError>) -> Void) {
        context.duplicates.load(isNeeded: context.settings.peers != nil) { [self] result in
            guard case .success = result, context.settings.peers != nil else { return completion(result) }
            let key = "meta/origin"
            context.store.configuration(prefix: key) { [self] result in
                switch result {
                case .failure(let error): completion(.failure(error))
                case .success(let entries):
                    if let entry = entries.first, let number = UInt64(String(decoding: entry.value, as: UTF8.self)) {
                        origin = number
                        return completion(.success(()))
                    }
                    let number = context.generator.next() | 1
                    let change = ConfigurationChange(key: key, value: Array(String(number).utf8))
                    context.store.configure([change]) { [self] result in
                        if case .success = result { origin = number }
                        completion(result)
                    }
                }
            }
        }
    }

    private func resume(
        _ recovered: [RecoveredRecord],
        _ report: StartReport,
        completion: @escaping (Result<StartReport, StoreError>) -> Void
    ) {
        var report = report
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
            isServing = true
            ruleSchedules.start()
            scheduledTargets.review()
            moves.resume()
            endpoints.resume()
            archives.start()
            metrics.start()
            startReplays(report, completion: completion)
        }
    }

    private func startReplays(
        _ report: StartReport,
        completion: @escaping (Result<StartReport, StoreError>) -> Void
    ) {
        replays.load { [self] result in
            if case .success = result { replays.resume() }
            completion(
                result.map { unreadable in
                    var report = report
                    report.unreadableEntries += unreadable
                    return report
                }
            )
        }
    }

    private func noteRecovered(_ target: UInt64, _ count: UInt64) {
        // Preparing the target lets ``retryForwards(to:)`` find it when the cell that hosts its bus is reachable again.
        guard let revision = targets.target(target)?.target.revision else { return }
        context.books[revision.bus, default: BusBook()].recovered += count
    }

    /// Ends waiting receives and starts no further attempts. Waiting deliveries stay in the store.
    public func stop() {
        isServing = false
        schedules.stop()
        ruleSchedules.stop()
        targets.delivery.stop()
        replays.stop()
        archives.stop()
        metrics.stop()
        queues.shutDown()
        context.functions.stop()
        context.marks.stop()
    }
}
