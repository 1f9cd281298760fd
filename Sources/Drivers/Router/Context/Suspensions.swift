import EventModel
import PeerProtocol
import SansIO
import ServiceKit
import StorePorts

/// The suspended accounts. The catalog counts them as paused, so they stand still as moving ones do (decision 84).
final class Suspensions {
    typealias Completion = (Result<Bool, SuspensionFault>) -> Void

    /// Ends a change without a write.
    private enum Stop: ResourceFailure {
        case unchanged
        case fault(SuspensionFault)

        init(_ error: ResourceError) {
            guard case .store(let cause) = error else {
                self = .fault(.store("the suspension cannot be stored: \(error)"))
                return
            }
            self = .fault(.store(cause.message))
        }
    }

    /// An unreadable row must neither lift a suspension nor let data expire.
    private static let unreadable: SuspensionRecord.Current = SuspensionRecord.Current(
        reason: "the record of its suspensions cannot be read",
        start: .zero
    )

    /// Called when an account has been suspended or resumed.
    var onChange: (AccountID) -> Void = { _ in }
    private let table: ResourceTable<SuspensionRecord>
    private let catalog: Catalog
    private let clock: SteadyClock
    private var records: [AccountID: SuspensionRecord] = [:]

    init(_ storage: ResourceStorage, catalog: Catalog, clock: SteadyClock) {
        table = ResourceTable(storage, quota: 1)
        self.catalog = catalog
        self.clock = clock
        table.onReplace = { [weak self] key, _, record in self?.apply(record, of: key.account) }
    }

    subscript(account: AccountID) -> Suspension? {
        records[account]?.current.map { Suspension(reason: $0.reason, since: clock.wallTime(of: $0.start)) }
    }

    /// The present age at which data of an account has spent `limit` outside of suspensions.
    func extending(_ limit: Duration, of account: AccountID) -> Duration {
        records[account]?.extending(limit, at: clock.now) ?? limit
    }

    func suspend(_ account: AccountID, reason: String, completion: @escaping Completion) {
        guard Suspension.isValid(reason: reason) else { return completion(.failure(.invalidReason)) }
        change(account, completion: completion) { [clock] record in
            record.current = SuspensionRecord.Current(reason: reason, start: record.current?.start ?? clock.now)
        }
    }

    func resume(_ account: AccountID, completion: @escaping Completion) {
        change(account, completion: completion) { [clock] record in
            if record.current != nil { record.resume(at: clock.now) }
        }
    }

    private func change(
        _ account: AccountID,
        completion: @escaping Completion,
        _ edit: @escaping (inout SuspensionRecord) -> Void
    ) {
        table.put(key(of: account), usesReserve: true) { [self] _ throws(Stop) in
            guard catalog.state.accounts.contains(account) else { throw .fault(.notHosted(account)) }
            guard !catalog.state.moving.contains(account) else { throw .fault(.moving(account)) }
            let former: SuspensionRecord = records[account] ?? SuspensionRecord()
            var record: SuspensionRecord = former
            edit(&record)
            guard record != former else { throw .unchanged }
            return record
        } completion: { (result: Result<SuspensionRecord, Stop>) in
            switch result {
            case .success: completion(.success(true))
            case .failure(.unchanged): completion(.success(false))
            case .failure(.fault(let fault)): completion(.failure(fault))
            }
        }
    }

    private func key(of account: AccountID) -> ResourceKey { table.key("account", of: account) }

    private func apply(_ record: SuspensionRecord?, of account: AccountID) {
        let wasSuspended: Bool = records[account]?.current != nil
        records[account] = record
        guard wasSuspended != (record?.current != nil) else { return }
        catalog.setSuspended(!wasSuspended, account)
        onChange(account)
    }
}

/// The table's own service, except for unreadable rows and for the clocks of a move.
extension Suspensions: DurableService {
    var name: String { table.name }
    var keyPrefixes: [String] { table.keyPrefixes }

    func load(completion: @escaping StoreCompletion<[String]>) {
        table.load { [self] result in
            if case .success(let skipped) = result {
                var record: SuspensionRecord = SuspensionRecord()
                record.current = Self.unreadable
                for row in skipped {
                    let segment: Substring? = row.split(separator: "/").dropFirst(2).first
                    if let segment, let account = AccountID(segment) { apply(record, of: account) }
                }
            }
            completion(result)
        }
    }

    func inventory(of account: AccountID) -> [String: Int] { table.inventory(of: account) }

    func quiesce(_ account: AccountID) -> () -> AccountActivity { table.quiesce(account) }

    func remove(_ account: AccountID, completion: @escaping StoreCompletion<Void>) {
        table.remove(account) { [self] result in
            if case .success = result { apply(nil, of: account) }
            completion(result)
        }
    }

    func obstacle(toMoving account: AccountID) -> String? { table.obstacle(toMoving: account) }

    func export(_ stage: ExportStage, in move: MoveContext) -> [ExportStep] { table.export(stage, in: move) }

    func adopt(_ piece: MovePiece, in move: MoveContext, completion: @escaping MoveCompletion<Void>) {
        var rows: [MoveEntry] = []
        for row in piece.rows {
            guard row.key == key(of: move.account).text, let record = ResourceRow<SuspensionRecord>(decoding: row.value)
            else { return completion(.failure(.unreadable(row.key))) }
            let own: SuspensionRecord = record.record.later(by: move.clockOffset)
            rows.append(MoveEntry(key: row.key, value: JSONValue.object(own.object).bytes))
        }
        table.adopt(.service(name: name, format: format, rows), in: move, completion: completion)
    }
}

extension RouterContext {
    /// A retention period or a maximum age of an account, lengthened by the suspensions that lie within it.
    package func lifetime(_ limit: Duration, of account: AccountID) -> Duration {
        suspensions.extending(limit, of: account)
    }

    /// The first day whose data an account still has under a retention of whole days.
    package func firstDay(keeping days: Int, of account: AccountID) -> Int64 {
        (clock.now + (.zero - lifetime(.seconds(Int64(days) * 86_400), of: account))).day
    }

    /// What others are told about a suspended account of this cell; nil for any other account.
    package func suspensionNotice(of account: AccountID) -> String? {
        catalog.state.suspended.contains(account) ? SuspensionNotice.text(account) : nil
    }
}
