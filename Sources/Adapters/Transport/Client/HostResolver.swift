import NIOCore
import NIOPosix
import Synchronization

/// Resolves a host name for one attempt to connect, with ``HostLookups``.
///
/// NIO's own resolver has one thread for each event loop, on which a name whose servers do not answer would hold up all others.
final class HostResolver: Resolver, Sendable {
    /// Why a name has no address.
    struct Failure: Error {
        /// Whether the name servers could not be asked, so that the name may still exist.
        let isTemporary: Bool
        let text: String
    }

    private let eventLoop: any EventLoop
    private let account: UInt64
    private let lookups: HostLookups
    /// What is being looked up.
    private let name = Mutex<LookupPlan.Name?>(nil)
    private let v4: EventLoopPromise<[SocketAddress]>
    private let v6: EventLoopPromise<[SocketAddress]>

    /// Creates a resolver for one use.
    ///
    /// - Parameters:
    ///   - eventLoop: the loop that connects.
    ///   - account: the account that chose the name; 0 for the node itself.
    ///   - lookups: looks names up.
    init(eventLoop: any EventLoop, account: UInt64 = 0, lookups: HostLookups = .shared) {
        self.eventLoop = eventLoop
        self.account = account
        self.lookups = lookups
        v4 = eventLoop.makePromise()
        v6 = eventLoop.makePromise()
    }

    /// The IPv4 addresses. The lookup for both kinds begins with ``initiateAAAAQuery(host:port:)``, which NIO calls first.
    func initiateAQuery(host: String, port: Int) -> EventLoopFuture<[SocketAddress]> { v4.futureResult }

    func initiateAAAAQuery(host: String, port: Int) -> EventLoopFuture<[SocketAddress]> {
        if let address = try? SocketAddress(ipAddress: host, port: port) {
            complete(.success([address]), port: port)
        } else {
            let name = LookupPlan.Name(account: account, host: host)
            self.name.withLock { $0 = name }
            lookups.find(name, for: self) { [self] in complete($0, port: port) }
        }
        return v6.futureResult
    }

    func cancelQueries() {
        if let name = name.withLock({ $0 }) { lookups.cancel(name, for: self) }
    }

    private func complete(_ result: Result<[SocketAddress], Failure>, port: Int) {
        let result = result.mapError { $0 as any Error }.map { addresses in
            addresses.map { address in
                var address = address
                address.port = port
                return address
            }
        }
        // Both in one turn, because NIO may forget the other promise after the first.
        eventLoop.execute { [self] in
            v6.completeWith(result.map { $0.filter { $0.protocol == .inet6 } })
            v4.completeWith(result.map { $0.filter { $0.protocol == .inet } })
        }
    }
}
