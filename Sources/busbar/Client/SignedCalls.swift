import ClientCredentials
import EventModel
import NodeSettings
import SansIO

/// Calls operations of a JSON service on a node's API listener, signed with an access key. Each call has a connection of its own.
struct SignedCalls {
    struct Failure: Error, CustomStringConvertible {
        let description: String
        /// Whether the tail or bus that the call names does not exist.
        var isMissing = false
        /// Whether the node lacks the operation, or the caller may not use it.
        var isUnavailable: Bool = false
    }

    private let settings: AWSSettings
    private let targetPrefix: String
    private let credentials: RenewingCredentials
    private var signer: ClientSigner
    /// How long a call may take, beside the time that it waits for events.
    private static let timeout = Duration.seconds(30)

    init(_ settings: AWSSettings, service: String = "events", targetPrefix: String = "AWSEvents") {
        self.targetPrefix = targetPrefix
        self.settings = settings
        credentials = RenewingCredentials(settings)
        signer = ClientSigner(region: settings.region, service: service)
    }

    /// Calls an operation, and waits for its answer.
    mutating func call(_ operation: String, _ input: JSONObject) throws -> JSONObject {
        let body = JSONValue.object(input).bytes
        guard var request = HTTPClientRequest(method: "POST", url: "\(settings.endpoint)/", body: body) else {
            throw Failure(description: AWSSettings.wrongEndpoint)
        }
        request.headers = [
            HTTPField("content-type", "application/x-amz-json-1.1"),
            HTTPField("x-amz-target", "\(targetPrefix).\(operation)"),
        ]
        credentials.renewIfDue()
        signer.sign(&request, with: try credentials.current.get(), at: .system)
        let response: HTTPResponse
        do {
            response = try SecureRequest.send(request, authority: settings.authority, timeout: Self.timeout)
        } catch {
            throw Failure(description: "\(settings.endpoint): \(error)")
        }
        let object = (try? JSONValue(parsing: response.body))?.object
        if response.status == 200, let object { return object }
        let strange = "it responds with status \(response.status); is it the API listener of a node?"
        let text = object?["message"]?.string ?? object?["Message"]?.string ?? strange
        let type = object?["__type"]?.string ?? ""
        throw Failure(
            description: "\(settings.endpoint): \(text)",
            isMissing: type.contains("ResourceNotFound"),
            isUnavailable: type.contains("UnknownOperation") || type.contains("AccessDenied")
        )
    }

    /// All pages of `ListTargetHealth`: the targets of the caller's account that are not fine.
    mutating func unwellTargets() throws -> [JSONObject] {
        var targets: [JSONObject] = []
        var input: JSONObject = [:]
        repeat {
            let page: JSONObject = try call("ListTargetHealth", input)
            targets += (page["targets"]?.array ?? []).compactMap(\.object)
            input["after"] = page["cursor"]
        } while input["after"] != nil
        return targets
    }
}
