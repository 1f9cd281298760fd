import ClientCredentials
import EventModel
import InspectionAPI
import NodeSettings
import SansIO
import SourcesAPI

/// Calls operations of a JSON service on a node's API listener, signed with an access key.
struct SignedCalls {
    struct Failure: MultilineError, CustomStringConvertible {
        let description: String
        /// Whether the tail or bus that the call names does not exist.
        var isMissing = false
        /// Whether the node lacks the operation, or the caller may not use it.
        var isUnavailable: Bool = false
        var advice: [String] = []

        var lines: [String] { [description] + advice }
    }

    struct Service {
        static let events: Service = Service(name: "events", targetPrefix: "AWSEvents")
        /// Shows a tenant its own account.
        static let inspection: Service = Service(
            name: InspectionService.name,
            targetPrefix: InspectionService.targetPrefix
        )
        static let sources: Service = Service(name: SourceService.name, targetPrefix: SourceService.targetPrefix)

        let name: String
        let targetPrefix: String
    }

    private let settings: AWSSettings
    private var targetPrefix: String
    private let credentials: RenewingCredentials
    private var signer: ClientSigner
    private let connection: KeptConnection
    /// How long a call may take, beside the time that it waits for events.
    private static let timeout = Duration.seconds(30)

    var region: String { settings.region }

    init(_ settings: AWSSettings, _ service: Service) {
        targetPrefix = service.targetPrefix
        self.settings = settings
        credentials = RenewingCredentials(settings)
        connection = KeptConnection(authority: settings.authority)
        signer = ClientSigner(region: settings.region, service: service.name)
    }

    /// The calls of another service, with the same credentials.
    func calling(_ service: Service) -> SignedCalls {
        var other: SignedCalls = self
        other.targetPrefix = service.targetPrefix
        other.signer = ClientSigner(region: settings.region, service: service.name)
        return other
    }

    /// The account of the access key; nil if the node does not tell it.
    func account() -> String? {
        let body: [UInt8] = Array("Action=GetCallerIdentity&Version=2011-06-15".utf8)
        guard var request = HTTPClientRequest(method: "POST", url: "\(settings.endpoint)/", body: body) else {
            return nil
        }
        request.headers = [HTTPField("content-type", "application/x-www-form-urlencoded")]
        credentials.renewIfDue()
        var signer: ClientSigner = ClientSigner(region: settings.region, service: "sts")
        do {
            signer.sign(&request, with: try credentials.current.get(), at: .system)
            let response = try connection.send(request, timeout: .seconds(10))
            let text: String = String(decoding: response.body, as: UTF8.self)
            return text.firstMatch(of: #/<Account>([0-9]{12})</Account>/#).map { String($0.1) }
        } catch {
            return nil
        }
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
            response = try connection.send(request, timeout: Self.timeout)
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
    mutating func unwellTargets() throws -> [JSONObject] { try all("ListTargetHealth", "targets") }

    /// The ARNs of the rules on other accounts' classic buses that may use the caller's roles.
    mutating func boundRules() throws -> [String] {
        try all("ListRoleBindings", "bindings").compactMap { $0["rule"]?.string }
    }

    /// The items of all pages of an operation of the inspection API.
    mutating func all(_ operation: String, _ field: String, _ fields: JSONObject = [:]) throws -> [JSONObject] {
        var items: [JSONObject] = []
        var input: JSONObject = fields
        repeat {
            let page: JSONObject = try call(operation, input)
            items += (page[field]?.array ?? []).compactMap(\.object)
            input["after"] = page["cursor"]
        } while input["after"] != nil
        return items
    }
}
