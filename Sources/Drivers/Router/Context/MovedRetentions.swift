import EventModel
import PeerProtocol
import SansIO
import ServiceKit
import StorePorts

/// The retentions of edges that accounts have brought from their former cells. An edge tells only the cells that it dials.
///
/// A row has the hours for one sender and one receiver. 0 says only that the former cell knew the receiver.
final class MovedRetentions: DurableService {
    private struct Row {
        let sender: AccountID
        let receiver: AccountID
        let hours: Int

        var key: String { "\(MovedRetentions.prefix)global/\(sender)/\(receiver)" }
        var value: [UInt8] { Array(String(hours).utf8) }
    }

    let name: String = "edge-retentions"
    let keyPrefixes: [String] = [MovedRetentions.prefix]
    let isOptional: Bool = true

    private unowned let context: RouterContext
    /// By sender and receiver.
    private var hours: [AccountID: [AccountID: Int]] = [:]

    static let prefix: String = "moved-retention/"

    init(_ context: RouterContext) { self.context = context }

    func retention(for receiver: AccountID, from sender: AccountID) -> Duration {
        .seconds((hours[sender]?[receiver] ?? 0) * 3_600)
    }

    func names(_ receiver: AccountID) -> Bool { hours.values.contains { $0[receiver] != nil } }

    private static func row(_ entry: MoveEntry) -> Row? {
        let accounts: [AccountID] = entry.key.split(separator: "/").compactMap { AccountID($0) }
        guard accounts.count == 2, let hours = Int(String(decoding: entry.value, as: UTF8.self)),
            (0...EdgeRetentions.hours.upperBound).contains(hours)
        else { return nil }
        return Row(sender: accounts[0], receiver: accounts[1], hours: hours)
    }

    private func install(_ rows: [Row]) {
        for row in rows { hours[row.sender, default: [:]][row.receiver] = row.hours }
    }

    func load(completion: @escaping StoreCompletion<[String]>) {
        context.store.configuration(prefix: Self.prefix, within: .nodeWithoutLimit) { [self] result in
            guard case .success(let entries) = result else { return completion(result.map { _ in [] }) }
            install(entries.compactMap { Self.row(MoveEntry($0)) })
            completion(.success(entries.filter { Self.row(MoveEntry($0)) == nil }.map(\.key)))
        }
    }

    func inventory(of account: AccountID) -> [String: Int] { [:] }

    func remove(_ account: AccountID, completion: @escaping StoreCompletion<Void>) {
        guard let receivers = hours[account]?.keys.sorted() else { return completion(.success(())) }
        let keys: [String] = receivers.map { Row(sender: account, receiver: $0, hours: 0).key }
        context.store.configure(keys.map { ConfigurationChange(key: $0, value: nil) }) { [self] result in
            if case .success = result { hours[account] = nil }
            completion(result)
        }
    }

    /// The rows precede the deliveries, which could otherwise expire on arrival.
    func export(_ stage: ExportStage, in move: MoveContext) -> [ExportStep] {
        guard stage == .resources else { return [] }
        let state: CatalogState = context.catalog.state
        let arns: [String] = state.index.revisions(of: move.account).flatMap { state.revision($0)?.target.arns ?? [] }
        let receivers: Set<AccountID> = Set(arns.compactMap { AccountID(owning: $0) }).subtracting([move.account])
        let own: Duration = context.settings.peers?.isEdge == true ? context.backlogs?.retention ?? .zero : .zero
        let rows: [MoveEntry] = receivers.sorted().compactMap { receiver in
            let longest: Duration = max(own, context.edgeRetention(for: receiver, from: move.account))
            guard longest > .zero || context.remembers(receiver) else { return nil }
            let hours: Int = min(Int(longest.components.seconds / 3_600), EdgeRetentions.hours.upperBound)
            let row: Row = Row(sender: move.account, receiver: receiver, hours: hours)
            return MoveEntry(key: row.key, value: row.value)
        }
        return ExportStep.pieces(of: rows) { [name, format] in .service(name: name, format: format, $0) }
    }

    func adopt(_ piece: MovePiece, in move: MoveContext, completion: @escaping MoveCompletion<Void>) {
        let rows: [Row] = piece.rows.compactMap(Self.row).filter { $0.sender == move.account }
        guard rows.count == piece.rows.count else { return completion(.failure(.unreadable("a retention"))) }
        context.store.configure(rows.map { ConfigurationChange(key: $0.key, value: $0.value) }) { [self] result in
            if case .success = result { install(rows) }
            completion(result.mapError(MoveFault.init))
        }
    }
}
