import AccessPolicy
import Authorization
import HTTPTargets
import NIOCore
import NIOPosix
import NodeSettings
import SansIO
import Sessions
import TLS
import Transport

/// Fetches the documents of OpenID Connect issuers, and verifies their signatures with OpenSSL.
final class IssuerClient: WebIdentityPort {
    typealias Completion = (Result<HTTPResponse, HTTPClientFailure>) -> Void

    /// The clients of API destinations; nil if the node has no authorities.
    var clients: TargetClients?
    private let proxy: ProxySelector
    private let allowedNetworks: [AddressRange]
    private let authorities: String?
    private let shard: any EventLoop
    private let clock: any ClockPort
    private let eventLoop: any EventLoop

    private static let timeout: Duration = .seconds(5)
    private static let maximumBytes: Int = 256 << 10

    init(_ configuration: NodeConfiguration, shard: any EventLoop, clock: any ClockPort, on eventLoop: any EventLoop) {
        self.clock = clock
        proxy = configuration.proxy.forAccounts
        allowedNetworks = configuration.endpoints.allowedNetworks
        authorities = configuration.endpoints.authorities
        (self.shard, self.eventLoop) = (shard, eventLoop)
    }

    func fetch(
        _ request: HTTPClientRequest,
        settings: IssuerSettings?,
        permit: NetworkPermit?,
        completion: @escaping Completion
    ) {
        if let settings { return fetchConfigured(request, settings, completion) }
        guard let clients else {
            let failure = HTTPClientFailure(.handshake, "the node has no CAs to verify servers with")
            return shard.assumeIsolated().execute { completion(.failure(failure)) }
        }
        let client: any HTTPClientPort = permit.flatMap { clients.permitted?.client(under: $0) } ?? clients.guarded
        client.send(request, timeout: Self.timeout, maximumResponseBytes: Self.maximumBytes, completion: completion)
    }

    func readSecret(in file: String, completion: @escaping (Result<String, any Error>) -> Void) {
        NIOThreadPool.singleton.runIfActive(eventLoop: shard) { try SecretFile(file).secret }
            .assumeIsolated().whenComplete(completion)
    }

    func isSigned(_ token: WebToken, with key: WebKey) -> Bool {
        let verifier: VerificationKey? =
            switch key {
            case .rsa(let modulus, let exponent): VerificationKey(modulus: modulus, exponent: exponent)
            case .ellipticCurve(let name, let x, let y): VerificationKey(curve: name, x: x, y: y)
            }
        return verifier?.verifies(token.signature, of: token.signingInput, hashBits: token.algorithm.hashBits) ?? false
    }

    /// Reads the issuer's files for each request, beside the shard, because Kubernetes replaces them.
    private func fetchConfigured(
        _ request: HTTPClientRequest,
        _ issuer: IssuerSettings,
        _ completion: @escaping Completion
    ) {
        let file = issuer.authorities ?? authorities
        NIOThreadPool.singleton.runIfActive(eventLoop: shard) { () -> (TLSContext, HTTPClientRequest) in
            var request = request
            if let path = issuer.tokenFile {
                let token = try SecretFile(path).secret
                guard !token.isEmpty, token.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F }) else {
                    throw HTTPClientFailure(.handshake, "\(path) does not contain one token")
                }
                request.headers.append(HTTPField("authorization", "Bearer \(token)"))
            }
            return (try TLSContext(role: .client, configuration: .web(authorityFile: file)), request)
        }.assumeIsolated().whenComplete { [self] result in
            switch result {
            case .success(let (tls, request)): send(request, to: issuer, tls, completion)
            case .failure(let error):
                completion(.failure(HTTPClientFailure(.handshake, "authorities or tokenFile cannot be used: \(error)")))
            }
        }
    }

    private func send(
        _ request: HTTPClientRequest,
        to issuer: IssuerSettings,
        _ tls: TLSContext,
        _ completion: @escaping Completion
    ) {
        let guards = AddressGuard(allowed: allowedNetworks + issuer.allowedNetworks)
        var settings = HTTPSClientSettings()
        settings.isAllowed = { guards.allows($0) }
        settings.proxy = proxy
        let client = DetachedHTTPClient(
            shard: shard,
            clock: clock,
            on: eventLoop,
            tls: tls,
            settings: settings,
            seed: 0
        )
        _ = client.send(request, timeout: Self.timeout, maximumResponseBytes: Self.maximumBytes) { result in
            client.close(within: .zero).assumeIsolated().whenComplete { _ in completion(result) }
        }
    }
}
