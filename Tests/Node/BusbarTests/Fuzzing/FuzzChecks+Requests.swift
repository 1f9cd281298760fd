import EventModel
import SansIO
import SigV4
import Webhooks

extension FuzzChecks {
    /// The input is a request. It is refused as it is, and accepted once it is signed, but not with another body.
    static func signedRequest(_ input: [UInt8]) throws {
        var request = request(input)
        try require(verdict(request) != .verified, "a request passes without the secret")
        guard request.target.utf8.first == UInt8(ascii: "/"), !request.target.contains("X-Amz-") else { return }
        // The signer requires proper names of its callers.
        request.headers.removeAll { $0.name != "x-test" }
        request.headers.append(HTTPField("host", "localhost"))
        var signer = SigV4Signer(accessKeyID: "AKID", secret: "s", sessionToken: nil, region: "r", service: "events")
        signer.sign(&request, at: now, digest: Digest())
        try require(verdict(request) == .verified, "a signed request is refused: \(verdict(request))")
        request.body.append(0)
        try require(verdict(request) != .verified, "a request passes with another body")
    }

    private static func verdict(_ request: HTTPRequest) -> SigV4Verdict {
        var cache = SigningKeyCache()
        let verdict: SigV4Verdict
        switch SigV4Request.parse(request) {
        case .failure(let failure): verdict = .refused(failure)
        case .success(let signed):
            verdict = SigV4Verifier().verify(
                signed,
                credential: SigV4Credential(secret: "s"),
                now: now,
                expectedService: "events",
                digest: Digest(),
                keyCache: &cache
            )
        }
        if case .refused(let failure) = verdict { _ = (failure.message(for: .json), failure.message(for: .query)) }
        return verdict
    }

    /// The input is a line with the kind and the settings of a source, and a request. It is refused without the secret, and its
    /// body cannot change the envelope of an event.
    static func webhook(_ input: [UInt8]) throws {
        let (line, rest) = splitLine(input)
        let name = line.prefix { $0 != UInt8(ascii: " ") }
        guard let kind = SourceDefinition.Kind(rawValue: text(name)),
            let settings = try? JSONValue(parsing: Array(line.dropFirst(name.count))).object,
            let definition = try? SourceDefinition(kind, name: "s", settings: settings)
        else { return }
        let request = request(rest)
        let secret = definition.secret(from: Array(1...32))
        let keys = [try definition.key(of: secret, digest: Digest())]
        let isAuthentic = (try? definition.verify(request, keys: keys, now: now, digest: Digest())) != nil
        try require(!isAuthentic, "a request passes without the secret")
        guard let path = SourcePath(request.target) else { return }
        for event in (try? definition.events(of: request, at: path)) ?? [] {
            try require(definition.sources.contains(event.source), "the source \(event.source) is not allowed")
            let envelope = EventEnvelope(
                id: event.id ?? "id",
                detailType: event.detailType,
                source: event.source,
                account: path.account,
                time: event.time ?? now,
                // A node takes the region of the stored source, not the text of the path.
                region: event.region ?? "us-east-1",
                resources: event.resources
            )
            guard let bytes = try? envelope.bytes(detail: event.detail, after: []) else { continue }
            let members = try JSONValue(parsing: bytes).object?.members ?? []
            let sources = members.filter { $0.key == "source" }.map(\.value)
            try require(members.count == 9 && sources == [.string(event.source)], "a wrong envelope: \(text(bytes))")
        }
    }
}
