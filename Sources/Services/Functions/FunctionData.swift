import EventModel
import PeerProtocol
import Router
import ServiceKit
import StorePorts

/// The functions of accounts.
final class FunctionData: DurableService {
    let name: String = "functions"
    let keyPrefixes: [String] = [FunctionRecord.prefix, VersionRecord.prefix]
    private unowned let router: EventRouter
    private let workers: FunctionWorkers

    init(_ router: EventRouter, _ workers: FunctionWorkers) { (self.router, self.workers) = (router, workers) }

    func stop() { workers.stop() }

    private func functions(of account: AccountID) -> [FunctionAddress] {
        router.catalog.state.functions.keys.filter { $0.account == account }.sorted()
    }

    func inventory(of account: AccountID) -> [String: Int] { ["functions": functions(of: account).count] }

    func remove(_ account: AccountID, completion: @escaping StoreCompletion<Void>) {
        workers.failures.forget(account)
        let deltas = functions(of: account).flatMap { router.catalog.state.removal(of: $0) }
        router.catalog.write(whilePaused: deltas, usesReserve: true, completion: completion)
    }

    /// Every release that moves accounts reads these pieces. A deployed function has code, which states the requirement.
    func addRequirements(of account: AccountID, to offer: inout MoveOffer) {}

    func export(_ stage: ExportStage, in move: MoveContext) -> [ExportStep] {
        guard stage == .resources else { return [] }
        let (catalog, addresses) = (router.catalog, functions(of: move.account))
        let versions = addresses.flatMap { address in
            catalog.state.versions(of: address).sorted { $0.key < $1.key }.map {
                VersionRecord(address: address, number: $0.key, version: $0.value)
            }
        }
        return catalog.export(addresses) { .function($0, $1.functions[$0]) }
            + catalog.export(versions) { version, _ in .record(version) }
    }

    func owns(_ piece: MovePiece) -> Bool { piece.hasRows(under: keyPrefixes) }

    func adopt(_ piece: MovePiece, in move: MoveContext, completion: @escaping MoveCompletion<Void>) {
        router.catalog.adopt(piece, completion: completion) { delta in
            if case .record(let record as VersionRecord) = delta { return record.owner == move.account ? delta : nil }
            guard case .record(let record as FunctionRecord) = delta, var function = record.function,
                record.address.account == move.account
            else {
                return nil
            }
            function.invocations = function.invocations.map {
                move[TargetRenumbering.self].key(for: $0, in: router.catalog)
            }
            for (id, key) in function.targets.sorted(by: { $0.key < $1.key }) {
                function.targets[id] = move[TargetRenumbering.self].key(for: key, in: router.catalog)
            }
            return .function(record.address, function)
        }
    }
}
