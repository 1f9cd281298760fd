import EventModel
import SansIO

/// The service model's constraints on connections and API destinations (spec: control §3.2, §4.8).
package enum EndpointConstraints {
    package static let methods = ["HEAD", "POST", "PATCH", "DELETE", "PUT", "GET", "OPTIONS"]
    package static let authorizations = ["BASIC", "OAUTH_CLIENT_CREDENTIALS", "API_KEY"]

    /// Checks `AuthParameters`. A creation needs every member of a block, an update does not.
    package static func checkParameters(_ checker: inout ConstraintChecker, isCreation: Bool) {
        func text(_ checker: inout ConstraintChecker, _ names: [String]) {
            for name in names {
                checker.secret(name, required: isCreation, length: 1...512, pattern: .authorizationText)
            }
        }
        checker.object("BasicAuthParameters") { text(&$0, ["Username", "Password"]) }
        checker.object("ApiKeyAuthParameters") { text(&$0, ["ApiKeyName", "ApiKeyValue"]) }
        checker.object("OAuthParameters") { checker in
            if checker.object("ClientParameters", read: { text(&$0, ["ClientID", "ClientSecret"]) }) == nil {
                _ = checker.object("ClientParameters", required: isCreation)
            }
            _ = checker.string(
                "AuthorizationEndpoint",
                required: isCreation,
                length: 1...2_048,
                pattern: .httpsEndpoint
            )
            let methods = ["GET", "POST", "PUT"]
            let isKnown = checker.unchecked["HttpMethod"]?.string.map { methods.contains($0.uppercased()) } ?? false
            _ = checker.string("HttpMethod", required: isCreation, oneOf: isKnown ? nil : methods)
            checker.object("OAuthHttpParameters", read: checkHTTP)
        }
        checker.object("InvocationHttpParameters", read: checkHTTP)
    }

    private static func checkHTTP(_ checker: inout ConstraintChecker) {
        check("HeaderParameters", key: .headerName, value: .headerValue, &checker)
        check("QueryStringParameters", key: .queryText, value: .queryText, &checker)
        check("BodyParameters", key: nil, value: nil, &checker)
    }

    private static func check(
        _ name: String,
        key: TextPattern?,
        value: TextPattern?,
        _ checker: inout ConstraintChecker
    ) {
        guard let elements = checker.list(name, print: { _ in "..." }) else { return }
        if elements.count > 100 {
            checker.check(
                mapText: "...",
                at: checker.place(of: name),
                constraint: "Member must have length less than or equal to 100"
            )
        }
        checker.objects(elements[...], of: name) { checker in
            _ = checker.string("Key", length: key == nil ? nil : 0...512, pattern: key)
            checker.secret("Value", length: value == nil ? nil : 0...512, pattern: value)
            _ = checker.bool("IsValueSecret")
        }
    }

    /// Checks `HttpParameters` of a target.
    package static func checkTarget(_ checker: inout ConstraintChecker) {
        _ = checker.strings("PathParameterValues")
        for (name, pattern) in [("HeaderParameters", TextPattern.headerName), ("QueryStringParameters", .queryText)] {
            guard let map = checker.object(name) else { continue }
            let place = checker.place(of: name)
            for member in map.members {
                checker.check(member.key, at: place, length: 0...512, pattern: pattern)
                guard let value = member.value.string else { return checker.mistyped(name, "a map of strings") }
                // A value can be the path of a member of the event, in any script.
                checker.check(value, at: "\(place).\(member.key).member", length: 0...512, pattern: .queryText)
            }
        }
    }
}

extension TextPattern {
    /// User names, passwords, keys, client ids and secrets.
    fileprivate static let authorizationText = TextPattern(
        "^[ \\t]*[^\\x00-\\x1F:\\x7F]+([ \\t]+[^\\x00-\\x1F:\\x7F]+)*[ \\t]*$"
    ) { value in
        let isPlain = { (byte: UInt8) in byte >= 0x20 && byte != 0x7F && byte != UInt8(ascii: ":") }
        return value.utf8.contains(where: isPlain) && value.utf8.allSatisfy { isPlain($0) || $0 == 0x09 }
    }

    fileprivate static let headerName = TextPattern("^[!#$%&'*+-.^_`|~0-9a-zA-Z]+$") { value in
        // `+-.` is a range in the service's pattern, which contains the comma. HTTP allows none in a name.
        HTTPField.isName(value)
    }

    fileprivate static let headerValue = TextPattern("^[ \\t]*[\\x20-\\x7E]+([ \\t]+[\\x20-\\x7E]+)*[ \\t]*$") {
        value in
        value.utf8.contains { $0 >= 0x20 && $0 < 0x7F }
            && value.utf8.allSatisfy { ($0 >= 0x20 && $0 < 0x7F) || $0 == 9 }
    }

    fileprivate static let queryText = TextPattern("[^\\x00-\\x1F\\x7F]+") { value in
        value.utf8.allSatisfy { $0 >= 0x20 && $0 != 0x7F || $0 == 0x09 }
    }

    /// The URL of an endpoint. The pattern does not ask for a scheme.
    package static let httpsEndpoint = TextPattern(
        "^((%[0-9A-Fa-f]{2}|[-()_.!~*';/?:@\\x26=+$,A-Za-z0-9])+)([).!';/?:,])?$"
    ) { value in
        let text = Array(value.utf8)
        let isHexadecimal = { (index: Int) in index < text.count && Character(.init(text[index])).isHexDigit }
        return !text.isEmpty
            && text.indices.allSatisfy { index in
                text[index] == UInt8(ascii: "%")
                    ? isHexadecimal(index + 1) && isHexadecimal(index + 2)
                    : isNameByte(text[index]) || "()!~*';/?:@&=+$,".utf8.contains(text[index])
            }
    }
}
