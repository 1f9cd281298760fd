import HTTPTargets
import NodeSettings
import SansIO
import SigV4

/// Signs requests to services with the credentials of an entry in the configuration.
final class RequestSigner: ServiceSigner {
    private struct Scope: Hashable {
        var service: String
        var region: String
    }

    private var credentials: NodeConfiguration.Service.Credentials
    /// Those before, with which a request may still be under way.
    private var former: NodeConfiguration.Service.Credentials?
    /// Where the credentials are renewed; nil if they stay until the next reload.
    let file: CredentialsFile?
    /// Each keeps the signing key of the day.
    private var signers: [Scope: SigV4Signer] = [:]

    init(_ credentials: NodeConfiguration.Service.Credentials) {
        self.credentials = credentials
        file = credentials.place.map { CredentialsFile($0, credentials) }
    }

    var hasKey: Bool { !(file?.credentials ?? credentials).id.isEmpty }
    var renewsKey: Bool { file != nil }

    var secrets: [String] {
        [credentials, former].compactMap { $0 }.flatMap { [$0.secret, $0.sessionToken].compactMap { $0 } }
    }

    func sign(_ request: inout HTTPClientRequest, service: String, region: String, at time: Timestamp) {
        if let latest = file?.credentials, latest != credentials {
            (former, credentials) = (credentials, latest)
            signers = [:]
        }
        let scope = Scope(service: service, region: region)
        var signer =
            signers[scope]
            ?? SigV4Signer(
                accessKeyID: credentials.id,
                secret: credentials.secret,
                sessionToken: credentials.sessionToken,
                region: region,
                service: service
            )
        var signed = HTTPRequest(
            method: request.method,
            target: request.target,
            headers: [HTTPField("host", request.authority)] + request.headers,
            body: request.body,
            connection: HTTPConnectionInfo(remoteAddress: "", isSecure: request.scheme == .https, majorVersion: 1)
        )
        signer.sign(&signed, at: time, digest: OpenSSLDigest())
        signers[scope] = signer
        // The client adds the host itself.
        request.headers = signed.headers.filter { $0.name != "host" }
    }
}

extension ServiceDirectory {
    /// The directory for the entries of the configuration.
    package init(_ entries: [NodeConfiguration.Service]) {
        self.init(
            entries.map { entry in
                ServiceEndpoint(
                    account: entry.account,
                    services: Set(entry.services),
                    regions: Set(entry.regions),
                    url: entry.endpoint,
                    users: Set(entry.usedBy),
                    signer: RequestSigner(entry.credentials)
                )
            }
        )
    }
}
