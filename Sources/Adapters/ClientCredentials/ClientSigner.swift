import ClientSettings
import SansIO
import SigV4

/// Signs the requests of a command, with a key that may change between them.
package struct ClientSigner {
    private let region: String
    private let service: String
    /// Keeps the signing key of the day.
    private var latest: (key: ClientKey, signer: SigV4Signer)?

    package init(region: String, service: String) { (self.region, self.service) = (region, service) }

    package mutating func sign(_ request: inout HTTPClientRequest, with key: ClientKey, at time: Timestamp) {
        if latest?.key != key {
            let signer = SigV4Signer(
                accessKeyID: key.id,
                secret: key.secret,
                sessionToken: key.sessionToken,
                region: region,
                service: service
            )
            latest = (key, signer)
        }
        var signed = HTTPRequest(
            method: request.method,
            target: request.target,
            headers: [HTTPField("host", request.authority)] + request.headers,
            body: request.body,
            connection: HTTPConnectionInfo(remoteAddress: "", isSecure: false, majorVersion: 1)
        )
        latest?.signer.sign(&signed, at: time, digest: OpenSSLDigest())
        // The client adds the host itself.
        request.headers = signed.headers.filter { $0.name != "host" }
    }
}
