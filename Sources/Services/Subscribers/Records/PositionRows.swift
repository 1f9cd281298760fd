import EventModel
import PeerProtocol
import RetainedModel
import SansIO
import ServiceKit
import StorePorts

/// The stored ``Progress`` of subscribers.
///
/// Each has a row for each kind of write, because the store keeps no order between these. A later row can lack what an earlier one
/// has, if that write had not ended yet. So the progress is what all rows say together.
final class PositionRows: DurableService {
    /// The write that a row belongs to, and the end of its key.
    enum Kind: String, CaseIterable {
        case lazy = ""
        case queued = "/queued"
        case parked = "/parked"
    }

    static let prefix: String = "subscriber-position/"

    let name: String = "subscriber-position"
    let keyPrefixes: [String] = [PositionRows.prefix]
    /// The present progress of the subscribers of an account.
    var current: (AccountID) -> [(subscriber: SubscriberARN, progress: Progress)] = { _ in [] }
    private let store: any StorePort
    /// What was loaded or adopted, by the key of the lazy row, until its subscriber takes it.
    private var found: [String: Progress] = [:]

    init(_ store: any StorePort) { self.store = store }

    static func key(of subscriber: SubscriberARN, kind: Kind = .lazy) -> String {
        "\(prefix)\(subscriber.region)/\(subscriber.account)/\(subscriber.id)\(kind.rawValue)"
    }

    /// A position lets the owner delete events, so a full disk takes it.
    static func change(key: String, to value: [UInt8]?) -> ConfigurationChange {
        var change = ConfigurationChange(key: key, value: value)
        change.usesReserve = true
        return change
    }

    func take(_ subscriber: SubscriberARN) -> Progress? { found.removeValue(forKey: Self.key(of: subscriber)) }

    func load(completion: @escaping StoreCompletion<[String]>) {
        store.configuration(prefix: Self.prefix, within: .nodeWithoutLimit) { [self] result in
            completion(result.map { entries in entries.filter { !note($0) }.map { $0.key } })
        }
    }

    private func note(_ entry: ConfigurationEntry) -> Bool {
        guard let progress = Progress(bytes: entry.value) else { return false }
        let kind: Kind = [.queued, .parked].first { entry.key.hasSuffix($0.rawValue) } ?? .lazy
        let key: String = String(entry.key.dropLast(kind.rawValue.count))
        found[key] = found[key]?.joined(with: progress) ?? progress
        return true
    }

    /// The subscribers are counted.
    func inventory(of account: AccountID) -> [String: Int] { [:] }

    func remove(_ account: AccountID, completion: @escaping StoreCompletion<Void>) {
        found = found.filter { !Self.isKey($0.key, of: account) }
        store.removeRows(of: account, under: Self.prefix, completion: completion)
    }

    /// The positions go first, so that each subscriber finds its own when it arrives.
    func export(_ stage: ExportStage, in move: MoveContext) -> [ExportStep] {
        guard stage == .prerequisites else { return [] }
        return ExportStep.batches(of: current(move.account)) { [name, format] items in
            let rows: [MoveEntry] = items.map {
                MoveEntry(key: Self.key(of: $0.subscriber), value: $0.progress.bytes(isPulled: false))
            }
            return ExportStep.pieces(of: rows) { .service(name: name, format: format, $0) }
        }
    }

    func adopt(_ piece: MovePiece, in move: MoveContext, completion: @escaping MoveCompletion<Void>) {
        var changes: [ConfigurationChange] = []
        for row in piece.rows {
            guard Self.isKey(row.key, of: move.account), var progress = Progress(bytes: row.value) else {
                return completion(.failure(.unreadable(row.key)))
            }
            // Received messages have become rows, unless their events could not be read again after a crash.
            progress.receipts = progress.receipts.map { $0.moved(later: move.clockOffset, ref: store.nextSequence) }
            found[row.key] = progress
            changes.append(Self.change(key: row.key, to: progress.bytes(isPulled: false)))
        }
        store.configure(changes) { completion($0.mapError(MoveFault.init)) }
    }

    private static func isKey(_ key: String, of account: AccountID) -> Bool {
        let parts: [Substring] = key.split(separator: "/")
        return key.hasPrefix(prefix) && parts.count == 4 && parts[2] == account.description
    }
}
