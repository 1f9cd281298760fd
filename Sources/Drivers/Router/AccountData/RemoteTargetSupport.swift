import EventModel
import PeerProtocol
import ServiceKit
import StorePorts

/// Keeps an account from moving to a release that reaches queues and functions only within a cell. It owns no data: such a
/// release refuses the name of this service.
final class RemoteTargetSupport: DurableService {
    private static let name: String = "remote-targets"
    /// An empty piece, for a need that shows only during the copy.
    static var requirement: MovePiece { .service(name: name, format: 1, []) }

    var name: String { Self.name }
    private let context: RouterContext

    init(_ context: RouterContext) { self.context = context }

    /// The accounts other than `user` whose queues or functions a target uses.
    static func foreignOwners(in definition: JSONObject, of user: AccountID) -> [AccountID] {
        [definition["Arn"], definition["DeadLetterConfig"]?.object?["Arn"]]
            .compactMap { $0?.string.flatMap(RuleTarget.owner(ofQueueOrFunction:)) }.filter { $0 != user }
    }

    func addRequirements(of account: AccountID, to offer: inout MoveOffer) {
        let isNeeded = context.catalog.state.revisions.values.contains { revision in
            let owners = Self.foreignOwners(in: revision.target.definition, of: revision.bus.account)
            return revision.bus.account == account ? !owners.isEmpty : owners.contains(account)
        }
        if isNeeded { offer.services[name] = format }
    }

    func inventory(of account: AccountID) -> [String: Int] { [:] }
    func remove(_ account: AccountID, completion: @escaping StoreCompletion<Void>) { completion(.success(())) }
    func export(_ stage: ExportStage, in move: MoveContext) -> [ExportStep] { [] }

    func adopt(_ piece: MovePiece, in move: MoveContext, completion: @escaping MoveCompletion<Void>) {
        completion(.success(()))
    }
}
