import EventModel
import PeerProtocol
import Router
import ServiceKit
import StorePorts

/// Reads everything that an account has in this cell, piece by piece: at first only what can go ahead while it is served.
final class AccountSource {
    /// What was read so far.
    var totals: MoveTotals { move.totals }
    /// Whether the steps include all of the account.
    private(set) var isWhole: Bool = false
    private let move: MoveContext
    /// The steps that are left, the next one last.
    private var steps: [ExportStep]
    /// The optional services whose pieces the other cell does not take.
    private var leftOut: Set<String> = []
    /// Identities are one piece. Nodes refuse requests of more than 8 MB from each other, however often they are repeated.
    private static let identityBytes = 7 << 20

    init(_ account: AccountID, to cell: String, _ moves: AccountMoves) {
        let move = MoveContext(account: account, peer: cell, origin: moves.router.context.origin)
        self.move = move
        steps = moves.router.durableServices.all.flatMap { $0.exportAhead(in: move) }.reversed()
    }

    /// Goes on with all that has not been read. The account must be paused and at rest.
    func takeRest(_ moves: AccountMoves) {
        isWhole = true
        steps = ExportStage.allCases.flatMap { stage in
            moves.router.durableServices.all.flatMap { $0.export(stage, in: move) }
        }
        // Last, so that an access key that is deactivated while the rest is copied is not active again in the other cell.
        steps.append(Self.identities(of: move.account, moves.keeper))
        steps.reverse()
    }

    private static func identities(of account: AccountID, _ keeper: (any IdentityKeeper)?) -> ExportStep {
        guard let keeper else { return .failure(MoveFault("this node keeps no identities")) }
        return .deferred { completion in
            keeper.read(account) { result in
                if case .success(let identities) = result, identities.count > identityBytes {
                    let size = "\(identities.count >> 20) MB of users, roles and access keys"
                    return completion(.failure(MoveFault("\(size) are too much for a move; remove some first")))
                }
                completion(result.map { [.piece(.identities($0))] })
            }
        }
    }

    /// Takes back the last piece, which has these rows of a service, and leaves out the service's other pieces.
    func leaveOut(service name: String, rows: Int) {
        leftOut.insert(name)
        let sent = move.totals.services[name, default: 0] - UInt64(rows)
        move.totals.services[name] = sent == 0 ? nil : sent
    }

    /// Completes with the next piece, or with nil after the last one.
    func next(completion: @escaping MoveCompletion<MovePiece?>) {
        switch steps.popLast() {
        case nil: completion(.success(nil))
        case .piece(.service(let name, _, _)) where leftOut.contains(name): next(completion: completion)
        case .piece(let piece):
            if case .service(let name, _, let rows) = piece {
                move.totals.services[name, default: 0] += UInt64(rows.count)
            }
            completion(.success(piece))
        case .deferred(let read):
            read { [self] result in
                guard case .success(let following) = result else { return completion(result.map { _ in nil }) }
                steps += following.reversed()
                next(completion: completion)
            }
        }
    }
}
