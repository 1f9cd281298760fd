import AccountMigration
import EventModel
import Foundation
import NIOCore
import NIOPosix
import NodeSettings
import ServiceKit

/// Takes the users, roles and access keys of accounts that move out of the identity file, and puts them there.
///
/// It belongs to the shard, and works with files beside it.
package final class MovingIdentities: IdentityKeeper {
    private let file: String
    private let eventLoop: any EventLoop
    private let reloads: ReloadEndpoint

    /// - Parameters:
    ///   - file: the configuration file of the node.
    ///   - eventLoop: the shard.
    ///   - reloads: lets the node read its files again.
    package init(file: String, eventLoop: any EventLoop, reloads: ReloadEndpoint) {
        self.file = file
        self.eventLoop = eventLoop
        self.reloads = reloads
    }

    private func run<Value: Sendable>(
        _ work: @escaping @Sendable (TenantFiles) throws -> Value,
        completion: @escaping (Result<Value, MoveFault>) -> Void
    ) {
        let file = file
        NIOThreadPool.singleton.runIfActive(eventLoop: eventLoop) { try work(TenantFiles(file)) }
            .assumeIsolated().whenComplete { completion($0.mapError { MoveFault("\($0)") }) }
    }

    package func check(_ account: AccountID, isLeaving: Bool, completion: @escaping (String?) -> Void) {
        run({ files in
            if isLeaving { try files.checkDeparture(of: account) } else { try files.checkArrival(of: account) }
            try files.checkWriting()
        }) { completion($0.fault) }
    }

    package func read(_ account: AccountID, completion: @escaping (Result<[UInt8], MoveFault>) -> Void) {
        run({ try $0.exported(account) }, completion: completion)
    }

    package func add(_ identities: [UInt8], of account: AccountID, completion: @escaping (String?) -> Void) {
        run({ try $0.take(identities, of: account) }) { [self] in finish($0, completion) }
    }

    package func withdraw(_ identities: [UInt8], of account: AccountID, completion: @escaping (String?) -> Void) {
        run({ try $0.withdraw(identities, of: account) }) { [self] in finish($0, completion) }
    }

    package func remove(_ account: AccountID, completion: @escaping (String?) -> Void) {
        run({ try $0.removeIfPresent(account) }) { [self] in finish($0, completion) }
    }

    /// Lets the node use what the file says now.
    private func finish(
        _ result: Result<Void, MoveFault>,
        tries: Int = 10,
        _ completion: @escaping (String?) -> Void
    ) {
        if let fault = result.fault { return completion(fault) }
        // In a cell, the move goes on only when a failover would keep the change.
        let reloaded = { (report: ReloadReport) in
            completion(report.refused.first { $0.reason.hasPrefix(ReloadReport.notShared) }?.reason)
        }
        if let start = reloads.start, start(reloaded) { return }
        guard tries > 1 else { return completion("the node cannot read its files again now") }
        // Reloads begin a moment after the node.
        eventLoop.assumeIsolated().scheduleTask(in: .seconds(1)) { [self] in
            finish(result, tries: tries - 1, completion)
        }
    }
}

extension Result where Failure == MoveFault {
    fileprivate var fault: String? {
        if case .failure(let fault) = self { fault.text } else { nil }
    }
}
