import EventModel
import PeerProtocol
import ServiceKit
import StorePorts

/// Keeps an account from moving to a cell that would ignore a feature of its endpoints. Their tables own the data.
final class EndpointRequirement: DurableService {
    let name: String
    private let isUsed: (AccountID) -> Bool

    init(name: String, isUsed: @escaping (AccountID) -> Bool) { (self.name, self.isUsed) = (name, isUsed) }

    func addRequirements(of account: AccountID, to offer: inout MoveOffer) {
        if isUsed(account) { offer.services[name] = format }
    }

    func inventory(of account: AccountID) -> [String: Int] { [:] }

    func remove(_ account: AccountID, completion: @escaping StoreCompletion<Void>) { completion(.success(())) }

    func export(_ stage: ExportStage, in move: MoveContext) -> [ExportStep] { [] }

    func adopt(_ piece: MovePiece, in move: MoveContext, completion: @escaping MoveCompletion<Void>) {
        completion(.failure(.unreadable()))
    }
}
