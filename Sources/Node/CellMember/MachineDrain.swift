import AdminAPI
import Foundation
import Logging
import NIOCore
import NodeSettings
import NodeSupport
import Transport

/// What the drain of a machine adds to that of a member: clients are refused, and a restart does not end it. Belongs to the shard.
final class MachineDrain {
    private let shard: any EventLoop
    /// Exists while the machine is drained.
    private let marker: String
    private var servers: [HTTPServer] = []
    private var isChanging: Bool = false
    /// Whether ``withdraw(_:log:)`` has closed the listeners.
    private var isWithdrawn: Bool = false
    private(set) var isSet: Bool
    /// Whether the listeners are closed as soon as they have opened, as by ``withdraw(_:log:)``.
    var startsWithdrawn: Bool = false

    init(_ setup: CellSetup) {
        shard = setup.shard
        marker = setup.configuration.dataDirectory + "/drained"
        isSet = FileManager.default.fileExists(atPath: marker)
    }

    /// Takes the listeners of clients, which have just opened, and closes them if the machine is drained or the member withdrawn.
    func control(_ servers: [HTTPServer]) -> EventLoopFuture<Void> {
        self.servers = servers
        isWithdrawn = startsWithdrawn
        return shard.makeFutureWithTask { [isClosed = isSet || isWithdrawn] in
            for server in servers where isClosed { try await server.setAccepting(false) }
        }
    }

    /// Closes the same listeners for a ``SharedPortWatch``, or opens them again. A drain prevails, and a later call repeats a failed one.
    func withdraw(_ isWanted: Bool, log: Logger) {
        guard isWanted != isWithdrawn, !isSet, !isChanging, !servers.isEmpty else { return }
        isChanging = true
        let change: EventLoopFuture<Void> = shard.makeFutureWithTask { [servers] in
            for server in servers { try await server.setAccepting(!isWanted) }
        }
        change.assumeIsolated().whenComplete { [self] result in
            isChanging = false
            if case .failure(let error) = result {
                return log.error("the shared ports cannot be changed", metadata: ["error": "\(error)"])
            }
            isWithdrawn = isWanted
            log.notice(
                isWanted
                    ? "the cell has no leader or the member is revoked, so it leaves the shared ports to the others"
                    : "accepting on the shared ports again"
            )
        }
    }

    /// After a failure, the request can be repeated.
    func set(_ drain: Bool, completion: @escaping (Result<Void, any Error>) -> Void) {
        guard !isChanging, !servers.isEmpty else {
            return completion(
                .failure(AdminRefusal("the listeners are being changed; repeat the command", status: 503))
            )
        }
        isChanging = true
        let change: EventLoopFuture<Void> = shard.makeFutureWithTask { [servers, marker] in
            if drain { try DurableFile.write("", to: marker) }
            for server in servers { try await server.setAccepting(!drain) }
            guard !drain, FileManager.default.fileExists(atPath: marker) else { return }
            try FileManager.default.removeItem(atPath: marker)
            try DurableFile.syncDirectory(of: marker)
        }
        change.assumeIsolated().whenComplete { [self] result in
            isChanging = false
            isWithdrawn = false
            isSet = FileManager.default.fileExists(atPath: marker)
            completion(result.mapError { AdminRefusal("the drain cannot be changed: \($0)", status: 500) })
        }
    }
}
