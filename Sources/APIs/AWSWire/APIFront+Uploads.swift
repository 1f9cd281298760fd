import Accounting
import EventModel
import SansIO
import SigV4

/// The fields of a request that consists mostly of one file.
final class UploadInput: Sendable {
    /// The limit for everything but the file. Smaller requests take the ordinary way.
    static let ordinaryBytes: Int = 256 << 10
    private static let maximumValues: Int = 4_096

    let fields: Result<JSONObject, AWSError>

    init(_ body: [UInt8]) { fields = Self.parse(body) }

    private static func parse(_ body: [UInt8]) -> Result<JSONObject, AWSError> {
        let tooLarge = AWSError(.requestTooLarge, "Apart from ZipFile, the request is too large.")
        do throws(JSONError) {
            guard try hasFewValues(body) else { return .failure(tooLarge) }
            guard let object = try JSONValue(parsing: body, maximumDepth: 32).object else {
                throw JSONError(.unexpectedCharacter, at: 0)
            }
            let rest = JSONValue.object(removing("ZipFile", from: object))
            return rest.bytes.count <= ordinaryBytes ? .success(object) : .failure(tooLarge)
        } catch {
            return .failure(AWSError(.serialization, "The request body is not a JSON object: \(error)."))
        }
    }

    /// The tree of a body with many values would take gigabytes.
    private static func hasFewValues(_ body: [UInt8]) throws(JSONError) -> Bool {
        var reader = JSONReader(body)
        for _ in 0..<maximumValues where try reader.next().kind == .end { return true }
        return false
    }

    /// Removes the file from the top level and from `Code`.
    private static func removing(_ field: String, from object: JSONObject) -> JSONObject {
        var object = object
        if object[field]?.string != nil { object[field] = nil }
        if let code = object["Code"]?.object { object["Code"] = .object(removing(field, from: code)) }
        return object
    }
}

extension CustomRoute {
    /// Hashes and parses large uploads of code on another thread. They then run like any other call.
    package static func codeUploads(side: any SidePort, digest: any SigV4Digest & Sendable) -> CustomRoute {
        CustomRoute { request in
            request.body.count > UploadInput.ordinaryBytes && request.isCodeUpload
        } handle: { front, request, reply, requestID in
            front.prepare(upload: request, reply, requestID, side, digest)
        } refusal: { error, requestID in
            WireProtocol.restResponse(error, hasType: true, requestID: requestID)
        }
    }
}

extension APIFront {
    fileprivate func prepare(
        upload request: HTTPRequest,
        _ reply: any HTTPReply,
        _ requestID: String,
        _ side: any SidePort,
        _ digest: any SigV4Digest & Sendable
    ) {
        let parsed = SigV4Request.parse(request)
        let signed = try? parsed.get()
        let route = services.route(request, target: request.header("x-amz-target"), signingName: signed?.service)
        let exchange: Exchange = Exchange(request: request, reply: reply, requestID: requestID, route: route)
        // An unknown key is refused without the hash.
        guard let signed, let service = route.service, let account = key(of: signed)?.caller.account else {
            return verify(upload: exchange, parsed, side)
        }
        let isTaken: Bool = bodyTurns.run(
            for: .claimed(account),
            reply,
            work: { end in side.run({ signed.hashed(with: digest) }, then: end) },
            then: { [self] (hashed: SignedRequest) in verify(upload: exchange, .success(hashed), side) }
        )
        if !isTaken { refuse(exchange, operation: "", AWSError(service.model.throttling, BodyTurns.excessText)) }
    }

    /// Parses an upload only if its signature is valid and the quotas of its account admit the call.
    private func verify(upload exchange: Exchange, _ parsed: Result<SignedRequest, SigV4Failure>, _ side: any SidePort)
    {
        do throws(AWSError) {
            if let refusal = exchange.route.refusal { throw refusal }
            let (service, caller, region) = try authenticate(parsed, exchange.route)
            // Other protocols ignore the path, and would parse the whole body on the shard.
            guard case .restJSON = exchange.route.wire, case .success(let signed) = parsed else {
                throw AWSError(.requestTooLarge, "Only the code of functions can be uploaded to this path.")
            }
            let usage: AccountUsage = try admit(exchange, service, by: caller)
            let body: [UInt8] = exchange.request.body
            let isTaken: Bool = bodyTurns.run(
                for: .proven(usage.account),
                exchange.reply,
                onCancel: usage.endCall,
                work: { (end: @escaping (UploadInput) -> Void) in
                    usage.work.charge(body.count)
                    side.run({ UploadInput(body) }, then: end)
                },
                then: { [self] (input: UploadInput) in
                    exchange.request.preparation = PreparedCall(signed, parsed: input)
                    begin(exchange, service, by: caller, region: region, usage)
                }
            )
            guard !isTaken else { return }
            usage.endCall()
            throw AWSError(service.model.throttling, BodyTurns.excessText)
        } catch {
            refuse(exchange, operation: "", error)
        }
    }
}

extension SignedRequest {
    fileprivate func hashed(with digest: some SigV4Digest) -> SignedRequest {
        var signed = self
        signed.precompute(digest: digest)
        return signed
    }
}

extension HTTPRequest {
    /// This request with the hash of its body, however large that is. It may run on any thread.
    package func hashed(with digest: some SigV4Digest) -> HTTPRequest {
        var request = self
        request.preparation = try? PreparedCall(SigV4Request.parse(self).get().hashed(with: digest))
        return request
    }
}
