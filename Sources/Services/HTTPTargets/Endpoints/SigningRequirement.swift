import EventModel
import PeerProtocol
import ServiceKit
import StorePorts

/// Keeps an account with a signing connection from moving to a cell that cannot sign. The connections' table owns the data.
final class SigningRequirement: DurableService {
    let name: String = "signed-webhooks"
    private let endpoints: Endpoints

    init(_ endpoints: Endpoints) { self.endpoints = endpoints }

    func addRequirements(of account: AccountID, to offer: inout MoveOffer) {
        let signs = endpoints.connections.keys(of: account).contains { endpoints.connection($0)?.isSigning == true }
        if signs { offer.services[name] = format }
    }

    func inventory(of account: AccountID) -> [String: Int] { [:] }

    func remove(_ account: AccountID, completion: @escaping StoreCompletion<Void>) { completion(.success(())) }

    func export(_ stage: ExportStage, in move: MoveContext) -> [ExportStep] { [] }

    func adopt(_ piece: MovePiece, in move: MoveContext, completion: @escaping MoveCompletion<Void>) {
        completion(.failure(.unreadable()))
    }
}
