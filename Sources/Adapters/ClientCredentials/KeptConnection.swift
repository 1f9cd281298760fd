import SansIO
import Synchronization
import TLS
import Transport

/// Requests to one server, one after another, on a connection that the first one opens.
///
/// Only success keeps the connection. After anything else, the next request resolves the name again and may reach another node.
package final class KeptConnection: Sendable {
    private let authority: String?
    private let kept: Mutex<BlockingClient?> = Mutex(nil)

    /// `authority` is the PEM file of the authorities to trust; nil for the system's.
    package init(authority: String?) {
        self.authority = authority
    }

    /// Waits for the whole response, whatever its status. Must not be called on an event loop.
    ///
    /// - Throws: ``TLSError`` when the file is not usable, else ``HTTPClientFailure``.
    package func send(_ request: HTTPClientRequest, timeout: Duration) throws -> HTTPResponse {
        let former: BlockingClient? = kept.withLock { $0 }
        let client: BlockingClient = try former ?? makeClient(for: request)
        var next: BlockingClient? = nil
        defer { keep(next) }
        let response: HTTPResponse = try client.send(request, timeout: timeout)
        if response.status == 200 { next = client }
        return response
    }

    private func keep(_ client: BlockingClient?) { kept.withLock { $0 = client } }

    private func makeClient(for request: HTTPClientRequest) throws -> BlockingClient {
        let origin: String = "\(request.scheme.rawValue)://\(request.host)"
        var settings: HTTPSClientSettings = HTTPSClientSettings()
        settings.maximumResponseBytes = SecureRequest.maximumResponseBytes
        return BlockingClient(tls: try TLSContext.forClient(of: [origin], authority: authority), settings: settings)
    }
}
