import EventModel
import SansIO

/// `AuthParameters` of a connection: what is secret in them, and how an update changes them (spec: control §4.8, §11.2).
enum ConnectionParameters {
    static let invocation = "InvocationHttpParameters"
    static let oauthHTTP = "OAuthHttpParameters"
    /// The lists of an `InvocationHttpParameters` or `OAuthHttpParameters`.
    static let lists = ["HeaderParameters", "QueryStringParameters", "BodyParameters"]

    /// The parameters as DescribeConnection shows them.
    static func shown(_ parameters: JSONObject) -> JSONObject {
        var result = JSONObject()
        for member in parameters.members {
            guard let block = member.value.object else { continue }
            switch member.key {
            case "BasicAuthParameters": result[member.key] = .object(picked(["Username"], of: block))
            case "ApiKeyAuthParameters": result[member.key] = .object(picked(["ApiKeyName"], of: block))
            case "OAuthParameters":
                var shown = picked(["AuthorizationEndpoint", "HttpMethod"], of: block)
                let client = block["ClientParameters"]?.object ?? JSONObject()
                shown["ClientParameters"] = .object(picked(["ClientID"], of: client))
                shown[oauthHTTP] = block[oauthHTTP]?.object.map { .object(withoutSecrets($0)) }
                result[member.key] = .object(shown)
            case invocation: result[member.key] = .object(withoutSecrets(block))
            default: break
            }
        }
        return result
    }

    private static func picked(_ names: [String], of block: JSONObject) -> JSONObject {
        JSONObject(block.members.filter { names.contains($0.key) })
    }

    private static func withoutSecrets(_ block: JSONObject) -> JSONObject {
        changingParameters(of: block) { parameter, _ in
            var parameter = parameter
            let isSecret = parameter["IsValueSecret"]?.bool ?? false
            if isSecret { parameter["Value"] = nil }
            parameter["IsValueSecret"] = .bool(isSecret)
            return parameter
        }
    }

    /// Changes each parameter; `change` also gets the name of its list.
    private static func changingParameters(
        of block: JSONObject,
        _ change: (JSONObject, String) -> JSONObject
    ) -> JSONObject {
        var block = block
        for list in lists {
            guard let parameters = block[list]?.array else { continue }
            block[list] = .array(parameters.compactMap(\.object).map { .object(change($0, list)) })
        }
        return block
    }

    /// The parameters after an update. What the update leaves out keeps its value, secrets included.
    static func updated(
        _ former: JSONObject,
        with changes: JSONObject,
        for authorization: Connection.Authorization
    ) -> JSONObject {
        var result = JSONObject()
        let name = authorization.block
        var block = former[name]?.object ?? JSONObject()
        for member in knownFields(of: changes[name]) {
            if member.key == "ClientParameters" {
                var client = block[member.key]?.object ?? JSONObject()
                for change in knownFields(of: member.value) { client[change.key] = change.value }
                block[member.key] = .object(client)
            } else if member.key == oauthHTTP {
                block[member.key] = .object(replaced(block[member.key]?.object, with: member.value.object))
            } else if member.key == "HttpMethod", let method = member.value.string {
                block[member.key] = .string(method.uppercased())
            } else {
                block[member.key] = member.value
            }
        }
        result[name] = .object(block)
        if let change = changes[invocation]?.object {
            result[invocation] = .object(replaced(former[invocation]?.object, with: change))
        } else {
            result[invocation] = former[invocation]
        }
        return result
    }

    /// The last occurrence of each field that an authorization uses. Others are neither validated nor shown, and each would cost
    /// a pass over the block.
    private static func knownFields(of block: JSONValue?) -> [JSONObject.Member] {
        var unseen: Set = [
            "Username", "Password", "ApiKeyName", "ApiKeyValue", "AuthorizationEndpoint", "HttpMethod",
            "ClientParameters", "ClientID", "ClientSecret", oauthHTTP,
        ]
        return (block?.object?.members ?? []).reversed().filter { unseen.remove($0.key) != nil }.reversed()
    }

    /// The new lists. A parameter without a value keeps the one that it had, and a secret value stays secret.
    private static func replaced(_ former: JSONObject?, with changes: JSONObject?) -> JSONObject {
        changingParameters(of: changes ?? JSONObject()) { parameter, list in
            guard parameter["Value"]?.string == nil, let key = parameter["Key"]?.string,
                let same = former?[list]?.array?.compactMap(\.object).last(where: { $0["Key"] == .string(key) })
            else { return parameter }
            var parameter = parameter
            parameter["Value"] = same["Value"]
            if same["IsValueSecret"]?.bool == true { parameter["IsValueSecret"] = .bool(true) }
            return parameter
        }
    }

    /// What the parameters still need; nil when they are complete.
    static func missing(in parameters: JSONObject, for authorization: Connection.Authorization) -> String? {
        let block = parameters[authorization.block]?.object
        let client = block?["ClientParameters"]?.object
        let needed: [(String, JSONValue?)] =
            switch authorization {
            case .basic: ["Username", "Password"].map { ($0, block?[$0]) }
            case .apiKey: ["ApiKeyName", "ApiKeyValue"].map { ($0, block?[$0]) }
            case .oauth:
                ["AuthorizationEndpoint", "HttpMethod"].map { ($0, block?[$0]) }
                    + ["ClientID", "ClientSecret"].map { ($0, client?[$0]) }
            }
        return needed.first { $0.1?.string == nil }.map { "\(authorization.block).\($0.0)" }
    }

    /// Why the header field of an API key cannot be sent; nil if it can.
    static func fault(in parameters: JSONObject, for authorization: Connection.Authorization) -> String? {
        guard authorization == .apiKey, let name = parameters[authorization.block]?.object?["ApiKeyName"]?.string else {
            return nil
        }
        return HTTPField.fault(asNameOfAPIKey: name)
    }
}
