import EventModel
import Metrics
import SansIO
import StorePorts

/// Writes the figures of one minute to the rows of their accounts. One durable write serves many accounts.
final class MetricWrite {
    /// Ends the write. An error comes with the figures that are not in the store.
    typealias Completion = (StoreError?, [AccountID: MetricFigures]) -> Void

    private let minute: MetricStore.Minute
    private let metrics: MetricStore
    private var store: any StorePort { metrics.context.store }
    private var rest: [AccountID: MetricFigures]
    private var changes: [ConfigurationChange] = []
    private var bytes = 0
    /// The accounts whose figures are in `changes`.
    private var prepared: [AccountID] = []
    private static let accountsPerWrite = 64
    private static let bytesPerWrite = 1 << 20

    private var day: Int64 { minute.number / MetricStore.minutesPerDay }
    private var hour: Int { Int(minute.number % MetricStore.minutesPerDay / 60) }

    init(_ minute: MetricStore.Minute, _ metrics: MetricStore) {
        self.minute = minute
        self.metrics = metrics
        rest = minute.accounts
    }

    func run(completion: @escaping Completion) {
        goOn(minute.accounts.keys.sorted()[...], completion)
    }

    private func goOn(_ accounts: ArraySlice<AccountID>, _ completion: @escaping Completion) {
        let isFull = prepared.count >= Self.accountsPerWrite || bytes >= Self.bytesPerWrite
        guard let account = accounts.first, !isFull else {
            guard !prepared.isEmpty else { return completion(nil, [:]) }
            return store.configure(changes) { [self] result in
                if case .failure(let error) = result { return completion(error, rest) }
                for account in prepared { rest[account] = nil }
                (changes, bytes, prepared) = ([], 0, [])
                goOn(accounts, completion)
            }
        }
        prepare(account) { [self] error in
            if let error { return completion(error, rest) }
            goOn(accounts.dropFirst(), completion)
        }
    }

    /// Adds the changes of an account.
    private func prepare(_ account: AccountID, then: @escaping (StoreError?) -> Void) {
        let key = MetricStore.directoryKey(account, day: day)
        store.configuration(keys: [key]) { [self] result in
            let row: [UInt8]?
            switch result {
            case .failure(let error): return then(error)
            case .success(let entries): row = entries.first.flatMap { $0?.value }
            }
            prepared.append(account)
            guard var directory = MetricDirectory(row, of: account), let figures = minute.accounts[account] else {
                // A later version of the program has written the row. It stays.
                return then(nil)
            }
            var groups: [Int: [(place: Int, values: [Metric: MetricValue])]] = [:]
            // As work of the account, this would make an idle one with a full queue count as active every minute.
            metrics.context.clock.inPieces(figures.pieces[...], for: .node, of: 1) { [self] piece in
                for entry in piece {
                    guard let number = directory.number(of: entry, hour: hour) else {
                        metrics.leftOut += 1
                        continue
                    }
                    groups[number / MetricRow.subjects, default: []].append((number % MetricRow.subjects, entry.values))
                }
            } then: { [self] in
                if directory.isChanged { put(key, directory.encoded) }
                append(groups.sorted { $0.key < $1.key }, of: account, then: then)
            }
        }
    }

    private func append(
        _ groups: [(key: Int, value: [(place: Int, values: [Metric: MetricValue])])],
        of account: AccountID,
        then: @escaping (StoreError?) -> Void
    ) {
        let keys = groups.map { MetricStore.rowKey(account, day: day, hour: hour, group: $0.key) }
        store.configuration(keys: keys) { [self] result in
            switch result {
            case .failure(let error): then(error)
            case .success(let entries):
                for ((_, figures), (key, entry)) in zip(groups, zip(keys, entries)) {
                    // A change of a cell has a largest size.
                    guard bytes < 16 << 20, var row = MetricRow(entry?.value) else {
                        metrics.leftOut += UInt64(figures.count)
                        continue
                    }
                    row.append(minute: Int(minute.number % 60), writer: metrics.writer, figures)
                    put(key, row.bytes)
                }
                then(nil)
            }
        }
    }

    private func put(_ key: String, _ value: [UInt8]) {
        changes.append(ConfigurationChange(key: key, value: value))
        bytes += value.count
    }
}
