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
                && !(request.prepared?.parsed is UploadInput)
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
        let verify = { [self] (parsed: Result<SignedRequest, SigV4Failure>) in
            do throws(AWSError) {
                if let refusal = route.refusal { throw refusal }
                _ = try authenticate(parsed, route)
                // Other protocols ignore the path, and would parse the whole body on the shard.
                guard case .restJSON = route.wire, let signed = try? parsed.get() else {
                    throw AWSError(.requestTooLarge, "Only the code of functions can be uploaded to this path.")
                }
                side.run({ UploadInput(request.body) }) { [self] input in
                    var request = request
                    request.preparation = PreparedCall(signed, parsed: input)
                    handle(request, reply)
                }
            } catch {
                refuse(
                    Exchange(request: request, reply: reply, requestID: requestID, route: route),
                    operation: "",
                    error
                )
            }
        }
        // An unknown key is refused without the hash.
        guard let signed, key(of: signed) != nil else { return verify(parsed) }
        side.run({ signed.hashed(with: digest) }) { verify(.success($0)) }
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
