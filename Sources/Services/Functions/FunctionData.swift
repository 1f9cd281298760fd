import EventModel
import PeerProtocol
import Router
import ServiceKit
import StorePorts

/// The functions of accounts.
final class FunctionData: DurableService {
    let name: String = "functions"
    let keyPrefixes: [String] = [FunctionRecord.prefix]
    private unowned let router: EventRouter

    init(_ router: EventRouter) { self.router = router }

    func stop() { router.functions.stop() }

    private func functions(of account: AccountID) -> [FunctionAddress] {
        router.catalog.state.functions.keys.filter { $0.account == account }.sorted()
    }

    func inventory(of account: AccountID) -> [String: Int] { ["functions": functions(of: account).count] }

    func remove(_ account: AccountID, completion: @escaping StoreCompletion<Void>) {
        router.catalog.write(whilePaused: functions(of: account).map { .function($0, nil) }, completion: completion)
    }

    /// Every release that moves accounts reads these pieces.
    func addRequirements(of account: AccountID, to offer: inout MoveOffer) {}

    func export(_ stage: ExportStage, in move: MoveContext) -> [ExportStep] {
        guard stage == .resources else { return [] }
        return router.catalog.export(functions(of: move.account)) { .function($0, $1.functions[$0]) }
    }

    func owns(_ piece: MovePiece) -> Bool { piece.hasRows(under: keyPrefixes) }

    func adopt(_ piece: MovePiece, in move: MoveContext, completion: @escaping MoveCompletion<Void>) {
        router.catalog.adopt(piece, completion: completion) { delta in
            guard case .record(let record as FunctionRecord) = delta, var function = record.function,
                record.address.account == move.account
            else {
                return nil
            }
            function.invocations = function.invocations.map {
                move[TargetRenumbering.self].key(for: $0, in: router.catalog)
            }
            return .function(record.address, function)
        }
    }
}
