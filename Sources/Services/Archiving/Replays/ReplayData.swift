import EventModel
import PeerProtocol
import Router
import ServiceKit
import StorePorts

/// The replays of accounts.
final class ReplayData: DurableService {
    let name: String = "replays"
    let keyPrefixes: [String] = [ReplayAddress.keyPrefix]
    private let replays: Replays
    private var context: RouterContext { replays.context }

    init(_ replays: Replays) { self.replays = replays }

    func load(completion: @escaping StoreCompletion<[String]>) { replays.load(completion: completion) }
    func start() { replays.resume() }
    func stop() { replays.stop() }
    func inventory(of account: AccountID) -> [String: Int] { ["replays": replays.count(of: account)] }

    func quiesce(_ account: AccountID) -> () -> AccountActivity {
        // Writes of replays may be waiting for those of live events.
        replays.writeWaiting()
        let writes = context.writes.begun
        return { [context] in context.writes.ended >= writes ? .idle : .writing }
    }

    func remove(_ account: AccountID, completion: @escaping StoreCompletion<Void>) {
        replays.removeAll(of: account, completion: completion)
    }

    /// Replays move only together with archives, and a cell that supports archives supports replays.
    func addRequirements(of account: AccountID, to offer: inout MoveOffer) {}

    func export(_ stage: ExportStage, in move: MoveContext) -> [ExportStep] {
        guard stage == .resources, move.totals.archives > 0 else { return [] }
        let rows = replays.entries(of: move.account).map { MoveEntry(key: $0.key, value: $0.value) }
        return ExportStep.pieces(of: rows, as: MovePiece.configuration)
    }

    func owns(_ piece: MovePiece) -> Bool { piece.hasRows(under: keyPrefixes) }

    func adopt(_ piece: MovePiece, in move: MoveContext, completion: @escaping MoveCompletion<Void>) {
        var replays: [(address: ReplayAddress, replay: Replay)] = []
        for row in piece.rows {
            guard let address = ReplayAddress(key: row.key), address.account == move.account,
                var replay = ReplayCoding.decode(row.value)
            else { return completion(.failure(.unreadable(row.key))) }
            replay.archive = move[ArchiveRenumbering.self].numbers[replay.archive] ?? 0
            // The replay repeats its current minute, because positions within a minute differ between stores.
            replay.cursor = replay.cursor.map { ArchiveCursor(minute: $0.minute &- 1, day: .max, sequence: .max) }
            replays.append((address, replay))
        }
        self.replays.adopt(replays) { completion($0.mapError(MoveFault.init)) }
    }
}
