import NIOCore
import NIOPosix
import SansIO
import Synchronization
import TLS
import Transport

/// As ``SecureRequest``, but it keeps its connections. Several threads may use it at once.
package final class BlockingClient: Sendable {
    private let loop: any EventLoop = MultiThreadedEventLoopGroup.singleton.next()
    private let client: NIOLoopBoundBox<HTTPSClient>
    private let isClosed: Atomic<Bool> = Atomic(false)

    package init(tls: TLSContext, settings: HTTPSClientSettings) {
        let client = HTTPSClient(eventLoop: loop, tls: tls, settings: settings, seed: .random(in: 0...UInt64.max))
        self.client = .makeBoxSendingValue(client, eventLoop: loop)
    }

    deinit { close() }

    /// Waits for the whole response, whatever its status. Must not be called on an event loop.
    ///
    /// - Throws: ``HTTPClientFailure``.
    package func send(_ request: HTTPClientRequest, timeout: Duration) throws -> HTTPResponse {
        let response = loop.makePromise(of: HTTPResponse.self)
        loop.execute { [client] in
            let limit = client.value.settings.maximumResponseBytes
            client.value.send(request, timeout: timeout, maximumResponseBytes: limit) { result in
                response.completeWith(result.mapError { $0 as any Error })
            }
        }
        return try response.futureResult.wait()
    }

    /// Fails the requests in flight and all later ones.
    package func close() {
        guard !isClosed.exchange(true, ordering: .relaxed) else { return }
        loop.execute { [client] in
            client.value.close(within: .zero).whenComplete { _ in withExtendedLifetime(client) {} }
        }
    }
}
