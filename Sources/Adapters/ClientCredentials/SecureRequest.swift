import NIOCore
import NIOPosix
import SansIO
import TLS
import Transport

/// One request on a connection of its own, for callers that wait for the answer.
package enum SecureRequest {
    /// The largest answer that is accepted: a map of ten thousand routes has a few megabytes.
    static let maximumResponseBytes = 64 << 20

    /// Sends a request and waits for the whole answer. Must not be called on an event loop.
    ///
    /// - Parameters:
    ///   - request: the request.
    ///   - authority: PEM file of the authorities to trust; nil for the system's.
    ///   - certificate: the PEM files of a client certificate.
    ///   - proxy: chooses a proxy; nil for none.
    ///   - timeout: the limit for the whole exchange.
    /// - Returns: the answer, whatever its status.
    /// - Throws: ``TLSError`` when the file is not usable, else ``HTTPClientFailure``.
    package static func send(
        _ request: HTTPClientRequest,
        authority: String?,
        certificate: (chain: String, key: String)? = nil,
        proxy: ProxySelector? = nil,
        timeout: Duration
    ) throws -> HTTPResponse {
        let tls: TLSContext
        if let certificate {
            var configuration = TLSConfiguration.web(authorityFile: authority)
            configuration.certificateChainFile = certificate.chain
            configuration.privateKeyFile = certificate.key
            tls = try TLSContext(role: .client, configuration: configuration)
        } else {
            tls = try TLSContext.forClient(of: ["\(request.scheme.rawValue)://\(request.host)"], authority: authority)
        }
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let answer = loop.makePromise(of: HTTPResponse.self)
        loop.execute {
            var settings = HTTPSClientSettings()
            settings.proxy = proxy
            settings.maximumResponseBytes = maximumResponseBytes
            let client = HTTPSClient(eventLoop: loop, tls: tls, settings: settings, seed: 0)
            client.send(request, timeout: timeout, maximumResponseBytes: maximumResponseBytes) { result in
                client.close(within: .zero).assumeIsolated().whenComplete { _ in
                    answer.assumeIsolated().completeWith(result.mapError { $0 as any Error })
                }
            }
        }
        return try answer.futureResult.wait()
    }
}
