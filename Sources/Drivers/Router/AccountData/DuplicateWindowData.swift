import EventModel
import PeerProtocol
import SansIO
import ServiceKit
import StorePorts

/// The ids of deliveries that the buses of accounts took in lately.
final class DuplicateWindowData: DurableService {
    let name: String = "duplicate-window"
    private let context: RouterContext

    init(_ context: RouterContext) {
        self.context = context
    }

    func load(completion: @escaping StoreCompletion<[String]>) {
        loadWindow { [context] result in
            guard case .success = result, context.duplicates.isReady else { return completion(result.map { [] }) }
            context.inboxWindow.load(context.queues) { completion($0.map { [] }) }
        }
    }

    func start() { context.inboxWindow.start() }

    /// Reads the duplicate window and the number of this store (``EventRouter/origin``).
    private func loadWindow(completion: @escaping (Result<Void, StoreError>) -> Void) {
        context.duplicates.load(isNeeded: context.settings.peers != nil) { [self] result in
            guard case .success = result, context.settings.peers != nil else { return completion(result) }
            let key: String = StoreOrigins.initialKey
            context.store.configuration(keys: [key, StoreOrigins.key]) { [self] result in
                switch result {
                case .failure(let error): completion(.failure(error))
                case .success(let entries):
                    context.origins = StoreOrigins(entries[1]?.value)
                    if let entry = entries[0], let number = UInt64(String(decoding: entry.value, as: UTF8.self)) {
                        context.origins.initial = number
                        return completion(.success(()))
                    }
                    let number = context.generator.next() | 1
                    let change = ConfigurationChange(key: key, value: Array(String(number).utf8))
                    context.store.configure([change]) { [self] result in
                        if case .success = result { context.origins.initial = number }
                        completion(result)
                    }
                }
            }
        }
    }

    func inventory(of account: AccountID) -> [String: Int] { [:] }

    /// The ids share their rows with those of other accounts, and expire with the window.
    func remove(_ account: AccountID, completion: @escaping StoreCompletion<Void>) { completion(.success(())) }

    func export(_ stage: ExportStage, in move: MoveContext) -> [ExportStep] {
        guard stage == .contents else { return [] }
        return context.duplicates.window.sources(of: move.account.description).map { source in
            .deferred { [context] completion in
                let record = context.duplicates.window.record(from: source.cell, on: source.bus)
                completion(.success(record.pieces(of: 64 << 10).map { .piece(.window($0.encoded)) }))
            }
        }
    }

    func owns(_ piece: MovePiece) -> Bool {
        if case .window = piece { true } else { false }
    }

    func adopt(_ piece: MovePiece, in move: MoveContext, completion: @escaping MoveCompletion<Void>) {
        guard case .window(let bytes) = piece, let record = try? WindowRecord(decoding: bytes) else {
            return completion(.failure(MoveFault("ids cannot be read")))
        }
        // Ids of another account's bus would let that bus discard events as repeated ones.
        guard record.sections.allSatisfy({ ARN($0.bus)?.account == move.account.description }) else {
            return completion(.failure(MoveFault("the ids belong to another account")))
        }
        // From now on, what rules of the sending cell send comes from another cell, and what rules of this cell send does not.
        let (own, peer) = (RouterContext.ownSender, DuplicateWindow.Sender(cell: move.peer, origin: move.origin))
        let ids = record.renamed { $0 == own ? peer : $0 == context.sender ? own : $0 }
        context.duplicates.adopt(ids) { completion($0.mapError(MoveFault.init)) }
    }
}
