import EventModel
import SansIO

/// The stored form, for work that outlives a restart. It has what policies see of the caller, and no credentials.
extension Initiator {
    package var json: JSONValue {
        var object: JSONObject = ["arn": .string(subject.name), "account": .string(subject.account.description)]
        switch subject {
        case .principal: object["kind"] = "principal"
        case .role(_, let name, _):
            object["kind"] = "role"
            object["session"] = .string(name)
        case .session(_, let session):
            object["kind"] = "session"
            object["session"] = .object(Self.encode(session))
        // These start no stored work. Without a kind, the record is unreadable.
        case .remote, .service: break
        }
        object["sourceArn"] = origin.sourceARN.map(JSONValue.string)
        if case .client(let connection) = origin {
            object["address"] = .string(connection.address)
            object["isSecure"] = .bool(connection.isSecure)
            object["userAgent"] = .string(connection.userAgent)
            object["referer"] = .string(connection.referer)
            object["region"] = .string(connection.region)
        }
        return .object(object)
    }

    package init?(json: JSONValue) {
        guard let object = json.object, let subject = Self.decodeSubject(object) else { return nil }
        if let source = object["sourceArn"]?.string {
            self.init(subject: subject, origin: .service(sourceARN: source, account: subject.account))
            return
        }
        let connection: RequestOrigin.Connection = RequestOrigin.Connection(
            address: object["address"]?.string ?? "",
            isSecure: object["isSecure"]?.bool ?? false,
            userAgent: object["userAgent"]?.string ?? "",
            referer: object["referer"]?.string ?? "",
            region: object["region"]?.string ?? ""
        )
        self.init(subject: subject, origin: .client(connection))
    }

    private static func decodeSubject(_ object: JSONObject) -> AccessRequest.Subject? {
        guard let arn = object["arn"]?.string, let kind = object["kind"]?.string,
            let number = object["account"]?.string, let account = AccountID(number)
        else { return nil }
        switch kind {
        case "principal": return .principal(arn: arn, account: account)
        case "role":
            guard let name = object["session"]?.string else { return nil }
            return .role(arn: arn, session: name, account: account)
        case "session":
            guard let session = decodeSession(object["session"]?.object ?? [:], of: account) else { return nil }
            return .session(role: arn, session)
        default: return nil
        }
    }

    private static func encode(_ session: RoleSession) -> JSONObject {
        var object: JSONObject = [
            "role": .string(session.roleARN), "roleId": .string(session.roleID), "name": .string(session.name),
            "issued": .integer(session.issuedAt.milliseconds), "policyArns": list(session.policyARNs),
        ]
        object["tags"] = .array(session.tags.map { list([$0.key, $0.value]) })
        object["context"] = .array(session.context.map { list([$0.key] + $0.values) })
        object["policy"] = session.policy.map(JSONValue.string)
        object["sourceIdentity"] = session.sourceIdentity.map(JSONValue.string)
        return object
    }

    private static func decodeSession(_ object: JSONObject, of account: AccountID) -> RoleSession? {
        guard let role = object["role"]?.string, let id = object["roleId"]?.string, let name = object["name"]?.string,
            let issued = object["issued"]?.integer, let policyARNs = object["policyArns"],
            let tags = object["tags"]?.array?.map(texts), tags.allSatisfy({ $0.count == 2 }),
            let context = object["context"]?.array?.map(texts), context.allSatisfy({ !$0.isEmpty })
        else { return nil }
        return RoleSession(
            roleARN: role,
            roleID: id,
            name: name,
            account: account,
            issuedAt: Timestamp(milliseconds: Int64(issued)),
            tags: tags.map { Tag(key: $0[0], value: $0[1]) },
            policy: object["policy"]?.string,
            policyARNs: texts(policyARNs),
            context: context.map { (key: $0[0], values: Array($0.dropFirst())) },
            sourceIdentity: object["sourceIdentity"]?.string
        )
    }

    private static func list(_ texts: [String]) -> JSONValue { .array(texts.map(JSONValue.string)) }

    private static func texts(_ list: JSONValue) -> [String] { (list.array ?? []).compactMap(\.string) }
}
