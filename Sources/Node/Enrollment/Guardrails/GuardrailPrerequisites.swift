import EventModel
import PeerProtocol
import ServiceKit
import StorePorts
import Trust

/// Keeps an account from moving to a cell that would not enforce its guardrails.
///
/// Guardrails do not move. A move carries the names and digests of those that bind the account, and the receiving cell refuses
/// the account unless it has stored the same ones.
package final class GuardrailPrerequisites: DurableService {
    package let name: String = "guardrails"
    private let keeper: GuardrailKeeper

    package init(_ keeper: GuardrailKeeper) { self.keeper = keeper }

    package func addRequirements(of account: AccountID, to offer: inout MoveOffer) {
        if !keeper.digests(binding: account).isEmpty { offer.services[name] = format }
    }

    package func inventory(of account: AccountID) -> [String: Int] { [:] }

    package func remove(_ account: AccountID, completion: @escaping StoreCompletion<Void>) { completion(.success(())) }

    package func export(_ stage: ExportStage, in move: MoveContext) -> [ExportStep] {
        guard stage == .prerequisites else { return [] }
        let rows: [MoveEntry] = keeper.digests(binding: move.account).sorted { $0.key < $1.key }.map {
            MoveEntry(key: $0.key, value: Array($0.value.utf8))
        }
        return ExportStep.pieces(of: rows) { .service(name: name, format: format, $0) }
    }

    package func adopt(_ piece: MovePiece, in move: MoveContext, completion: @escaping MoveCompletion<Void>) {
        for row in piece.rows {
            let digest: String = String(decoding: row.value, as: UTF8.self)
            if let text = keeper.obstacle(toEnforcing: row.key, digest: digest) {
                return completion(.failure(MoveFault(text)))
            }
        }
        completion(.success(()))
    }
}
