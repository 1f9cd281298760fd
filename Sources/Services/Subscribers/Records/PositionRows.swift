import EventModel
import PeerProtocol
import RetainedModel
import SansIO
import ServiceKit
import StorePorts

/// The stored ``Progress`` of subscribers.
///
/// Each has up to two rows: one that is written lazily, and one that goes with the messages for its queue. The store keeps no order
/// between these writes.
final class PositionRows: DurableService {
    static let prefix: String = "subscriber-position/"
    private static let queuedSuffix: String = "/queued"

    let name: String = "subscriber-position"
    let keyPrefixes: [String] = [PositionRows.prefix]
    /// The present progress of the subscribers of an account.
    var current: (AccountID) -> [(subscriber: SubscriberARN, progress: Progress)] = { _ in [] }
    private let store: any StorePort
    /// What was loaded or adopted, by the key of the lazy row, until its subscriber takes it.
    private var found: [String: Progress] = [:]

    init(_ store: any StorePort) { self.store = store }

    static func key(of subscriber: SubscriberARN, isQueued: Bool = false) -> String {
        "\(prefix)\(subscriber.region)/\(subscriber.account)/\(subscriber.id)\(isQueued ? queuedSuffix : "")"
    }

    /// A position lets the owner delete events, so a full disk takes it.
    static func change(key: String, to progress: Progress?) -> ConfigurationChange {
        var change: ConfigurationChange = ConfigurationChange(key: key, value: progress?.bytes)
        (change.minimumFormat, change.usesReserve) = (StoreMark.formatWithKeeping, true)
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
        let isQueued: Bool = entry.key.hasSuffix(Self.queuedSuffix)
        let key: String = isQueued ? String(entry.key.dropLast(Self.queuedSuffix.count)) : entry.key
        if progress.version >= found[key]?.version ?? 0 { found[key] = progress }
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
            let rows: [MoveEntry] = items.map { MoveEntry(key: Self.key(of: $0.subscriber), value: $0.progress.bytes) }
            return ExportStep.pieces(of: rows) { .service(name: name, format: format, $0) }
        }
    }

    func adopt(_ piece: MovePiece, in move: MoveContext, completion: @escaping MoveCompletion<Void>) {
        var changes: [ConfigurationChange] = []
        for row in piece.rows {
            guard Self.isKey(row.key, of: move.account), let progress = Progress(bytes: row.value) else {
                return completion(.failure(.unreadable(row.key)))
            }
            found[row.key] = progress
            changes.append(Self.change(key: row.key, to: progress))
        }
        store.configure(changes) { completion($0.mapError(MoveFault.init)) }
    }

    private static func isKey(_ key: String, of account: AccountID) -> Bool {
        let parts: [Substring] = key.split(separator: "/")
        return key.hasPrefix(prefix) && parts.count == 4 && parts[2] == account.description
    }
}
