import EventModel
import PeerProtocol
import Router
import SansIO
import ServiceKit
import StorePorts

/// The parts of zips. The manifests are a service of their own, which precedes this one.
extension CodeStore: DurableService {
    package var name: String { "function-code-parts" }
    package var keyPrefixes: [String] { [CodeManifest.partPrefix] }

    package func start() {
        for account in context.catalog.state.accounts.sorted() { accountChanged(account) }
    }

    package func stop() { isStopped = true }

    /// Deletes what a crash or a move has left of uploads.
    package func accountChanged(_ account: AccountID) {
        let functions = manifests.keys(of: account).map {
            FunctionAddress(region: $0.region, account: account, name: String($0.name.prefix { $0 != "/" }))
        }
        guard !functions.isEmpty else { return }
        context.clock.inPieces(Set(functions).sorted()[...], for: .account(account)) { [weak self] in
            self?.collect($0)
        } then: {
        }
    }

    package func inventory(of account: AccountID) -> [String: Int] {
        ["parts of zips": manifests.keys(of: account).reduce(0) { $0 + (manifests[$1]?.parts.count ?? 0) }]
    }

    package func remove(_ account: AccountID, completion: @escaping StoreCompletion<Void>) {
        context.store.removeRows(of: account, under: CodeManifest.partPrefix, completion: completion)
    }

    package func export(_ stage: ExportStage, in move: MoveContext) -> [ExportStep] {
        guard stage == .contents else { return [] }
        return manifests.keys(of: move.account).map { key in
            .deferred { [self] completion in
                completion(
                    .success((manifests[key]?.parts ?? 0..<0).map { export(CodeManifest.key(ofPart: $0, of: key)) })
                )
            }
        }
    }

    /// An upload that the move has interrupted lacks some parts.
    private func export(_ part: String) -> ExportStep {
        .read({ [context] in context.store.configuration(keys: [part], completion: $0) }) { [name, format] rows in
            rows.compactMap { $0 }.map { .piece(.service(name: name, format: format, [MoveEntry($0)])) }
        }
    }

    package func adopt(_ piece: MovePiece, in move: MoveContext, completion: @escaping MoveCompletion<Void>) {
        if let row = piece.rows.first(where: { !isAnnounced($0, by: move.account) }) {
            return completion(.failure(.unreadable(row.key)))
        }
        context.store.configure(piece.rows.map { ConfigurationChange(key: $0.key, value: $0.value) }) { result in
            completion(result.mapError(MoveFault.init))
        }
    }

    private func isAnnounced(_ row: MoveEntry, by account: AccountID) -> Bool {
        let path = row.key.split(separator: "/")
        guard path.count == 6, let index = Int(path[5]), row.value.count <= CodeManifest.partBytes else { return false }
        let key = manifests.key("\(path[3])/\(path[4])", of: account, region: String(path[1]))
        return manifests[key]?.parts.contains(index) == true && row.key == CodeManifest.key(ofPart: index, of: key)
    }
}
