import AccountMigration
import EventModel
import NIOCore
import NodeSettings
import NodeSupport
import ServiceKit

/// Gives the users, roles and access keys of accounts to other cells, and takes those that come. Belongs to the shard.
package final class MovingIdentities: IdentityKeeper {
    private typealias Completion<Value> = (Result<Value, any Error>) -> Void

    /// Set when the admin API exists.
    package weak var tenants: TenantEndpoints?
    private let side: SideWork

    private static let author: String = "a move"

    package init(side: SideWork) { self.side = side }

    package func check(_ account: AccountID, isLeaving: Bool, completion: @escaping (String?) -> Void) {
        inspect { book in
            if isLeaving { try book.checkDeparture(of: account) } else { try book.checkArrival(of: account) }
        } completion: {
            completion($0.fault)
        }
    }

    package func read(_ account: AccountID, completion: @escaping (Result<[UInt8], MoveFault>) -> Void) {
        inspect({ try $0.exported(account) }, completion: completion)
    }

    package func add(_ identities: [UInt8], of account: AccountID, completion: @escaping (String?) -> Void) {
        change({ try $0.take(identities, of: account) }, completion: completion)
    }

    package func withdraw(_ identities: [UInt8], of account: AccountID, completion: @escaping (String?) -> Void) {
        change({ try $0.withdraw(identities, of: account) }, completion: completion)
    }

    package func remove(_ account: AccountID, completion: @escaping (String?) -> Void) {
        change({ $0.release(account) }, completion: completion)
    }

    private func inspect<Value: Sendable>(
        _ body: @escaping @Sendable (TenantBook) throws -> Value,
        completion: @escaping (Result<Value, MoveFault>) -> Void
    ) {
        withKeeper(completion: completion) { [side] keeper, end in
            keeper.readTenants { book in side.run({ Result { try body(book.get()) } }, then: end) }
        }
    }

    private func change(
        _ body: @escaping @Sendable (inout TenantBook) throws -> Void,
        completion: @escaping (String?) -> Void
    ) {
        withKeeper(completion: { completion($0.fault) }) { (keeper, end: @escaping Completion<Void>) in
            keeper.change(by: Self.author, body, completion: end)
        }
    }

    /// The keeper begins a moment after the node, and may be busy.
    private func withKeeper<Value>(
        tries: Int = 10,
        completion: @escaping (Result<Value, MoveFault>) -> Void,
        _ call: @escaping (any TenantKeeper, @escaping Completion<Value>) -> Void
    ) {
        let end: Completion<Value> = { [self] result in
            guard case .failure(let refusal as AdminRefusal) = result, refusal.status == 503, tries > 1 else {
                return completion(result.mapError { MoveFault(($0 as? AdminRefusal)?.text ?? "\($0)") })
            }
            side.eventLoop.assumeIsolated().scheduleTask(in: .seconds(1)) { [self] in
                withKeeper(tries: tries - 1, completion: completion, call)
            }
        }
        guard let keeper = tenants?.keeper else {
            return end(.failure(AdminRefusal("the node is starting", status: 503)))
        }
        call(keeper, end)
    }
}

extension Result where Failure == MoveFault {
    fileprivate var fault: String? {
        if case .failure(let fault) = self { fault.text } else { nil }
    }
}
