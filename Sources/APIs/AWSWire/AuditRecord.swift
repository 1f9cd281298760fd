import Authorization
import EventModel
import SansIO

/// One call, or another change of the node, in CloudTrail's form.
public struct AuditRecord: Sendable {
    /// Who acts.
    public enum Actor: Sendable {
        /// A principal that has proven who it is. Calls of schedules have no access key.
        case principal(Caller, accessKeyID: String?)
        /// A principal that another cell has authenticated.
        case remote(Caller)
        /// The holder of a web identity token.
        case webIdentity(WebIdentityUser)
        /// Somebody who is not authenticated; the id is that of the access key that was named.
        case unknown(accessKeyID: String?)
        /// A caller of the admin API, or whoever can signal the process.
        case `operator`
    }

    /// What kind of call it is.
    public enum Category: String, Sendable {
        /// About what exists: buses, rules, queues, accounts.
        case management = "Management"
        /// About events and messages.
        case data = "Data"
    }

    /// Who acts.
    public var actor = Actor.operator
    /// The authenticated user of the admin API, if an operator acts.
    public var adminUser: String?
    /// When the call came.
    public var time: Timestamp
    /// The service, such as `events.amazonaws.com`.
    public var source: String
    /// The operation.
    public var name: String
    /// The region of the call; empty for the node itself.
    public var region = ""
    /// The client's address.
    public var address = ""
    /// The client's `User-Agent`.
    public var userAgent = ""
    /// The members of the request that may be shown; nil for none.
    public var parameters: JSONObject?
    /// The members of the answer that may be shown; nil for none.
    public var response: JSONObject?
    /// The error's code and text; nil for success.
    public var error: (code: String, message: String)?
    /// Further facts.
    public var additional: JSONObject?
    /// The id that the client got.
    public var requestID = ""
    /// The record's own id.
    public var id = ""
    /// Whether the operation changes nothing.
    public var isReadOnly = false
    /// What kind of call it is.
    public var category = Category.management
    /// The account that the record is for; nil for the node itself.
    public var recipient: AccountID?
    /// The account that owns the resource, if it is another one.
    public var owner: AccountID?

    /// Creates a record of a change by an operator.
    public init(time: Timestamp, source: String, name: String) {
        self.time = time
        self.source = source
        self.name = name
    }

    /// Whether CloudTrail has an event about it: for changes and attempts to change, not for what only reads or carries events.
    var hasEvent: Bool {
        switch actor {
        case .principal: break
        // The refused calls of strangers must not reach an account's bus.
        case .remote, .webIdentity: if error != nil { return false }
        case .unknown, .operator: return false
        }
        return category == .management && !isReadOnly && recipient != nil
    }

    /// The record as CloudTrail writes it.
    var json: JSONObject {
        // Each field that a client chooses has a room of its own.
        func cut(_ text: String) -> JSONValue {
            var room = AuditRoom(bytes: 4_096)
            return .string(room.cut(text))
        }
        var record: JSONObject = [
            "eventVersion": "1.09", "userIdentity": .object(identity),
            "eventTime": .string(CivilTime(time).iso8601), "eventSource": .string(source),
            "eventName": cut(name), "awsRegion": cut(region), "sourceIPAddress": .string(address),
            "userAgent": cut(userAgent),
        ]
        func add(_ key: String, _ value: JSONValue) { record.members.append(.init(key: key, value: value)) }
        if let error {
            add("errorCode", .string(error.code))
            add("errorMessage", cut(error.message))
        }
        add("requestParameters", parameters.map(JSONValue.object) ?? .null)
        add("responseElements", response.map(JSONValue.object) ?? .null)
        if let additional { add("additionalEventData", .object(additional)) }
        if !requestID.isEmpty { add("requestID", .string(requestID)) }
        add("eventID", .string(id))
        add("readOnly", .bool(isReadOnly))
        add("eventType", recipient == nil && source == Self.nodeSource ? "AwsServiceEvent" : "AwsApiCall")
        add("managementEvent", .bool(category == .management))
        if let recipient { add("recipientAccountId", .string(recipient.description)) }
        add("eventCategory", .string(category.rawValue))
        return record
    }

    /// The source of changes by operators.
    public static let nodeSource = "busbar"

    private static func sessionContext(of caller: Caller, role: String) -> JSONObject {
        var issuer: JSONObject = [
            "type": "Role", "arn": .string(role), "accountId": .string(caller.account.description),
            "userName": .string(role.split(separator: "/").last.map(String.init) ?? ""),
        ]
        guard case .session(_, let session) = caller.subject else { return ["sessionIssuer": .object(issuer)] }
        issuer["principalId"] = .string(session.roleID)
        let created = CivilTime(session.issuedAt).iso8601
        var context: JSONObject = [
            "sessionIssuer": .object(issuer), "assumedBy": .string(session.assumedBy),
            "attributes": .object(["creationDate": .string(created), "mfaAuthenticated": "false"]),
        ]
        context["sourceIdentity"] = session.sourceIdentity.map(JSONValue.string)
        return context
    }

    private var identity: JSONObject {
        switch actor {
        case .operator:
            var identity: JSONObject = ["type": "Operator"]
            identity["userName"] = adminUser.map(JSONValue.string)
            return identity
        case .unknown(let key):
            var identity: JSONObject = ["type": "Unknown"]
            identity["accessKeyId"] = key.map { .string(String($0.prefix(128))) }
            return identity
        case .remote(let caller):
            return [
                "type": "AWSAccount", "principalId": .string(caller.userID), "arn": .string(caller.arn),
                "accountId": .string(caller.account.description),
            ]
        case .webIdentity(let user):
            return [
                "type": "WebIdentityUser", "principalId": .string("\(user.provider):\(user.audience):\(user.subject)"),
                "userName": .string(user.subject), "identityProvider": .string(user.provider),
            ]
        case .principal(let caller, let key):
            var type = caller.arn.hasSuffix(":root") ? "Root" : "IAMUser"
            if caller.subject.roleSession != nil { type = "AssumedRole" }
            var identity: JSONObject = [
                "type": .string(type), "principalId": .string(caller.userID), "arn": .string(caller.arn),
                "accountId": .string(caller.account.description),
            ]
            identity["accessKeyId"] = key.map(JSONValue.string)
            if let role = caller.subject.roleSession?.role {
                identity["sessionContext"] = .object(Self.sessionContext(of: caller, role: role))
            } else if type == "IAMUser" {
                identity["userName"] = caller.arn.split(separator: "/").last.map { .string(String($0)) }
            }
            return identity
        }
    }
}
