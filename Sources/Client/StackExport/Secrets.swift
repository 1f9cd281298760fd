import EventModel
import SansIO

/// Finds the secrets that no schema marks. Emulators return what AWS hides, and users put tokens into plain settings.
///
/// Names and values can only suggest a secret, so each HTTP parameter that stays in the template is remarked.
struct Secrets {
    /// Stands for a secret until it becomes a parameter. The checks of a plan see it, so it has no control character.
    static let marker: JSONValue = "\u{E000}secret"

    /// Parts of the names of HTTP parameters, in lower case and without punctuation.
    private static let tellingParts: [Substring] =
        "auth bearer cookie cred hmac jwt key login pass private pswd pwd secret session signature token"
        .split(separator: " ")
    /// Too short to count within another word.
    private static let tellingWords: [Substring] = "code otp pat pin psk pw sas sid sig tok".split(separator: " ")
    private static let harmless: [Substring] =
        "accept acceptlanguage cachecontrol contenttype granttype useragent".split(separator: " ")
    /// Whoever knows such a URL may call it.
    private static let secretURLs: [String] = [
        "hooks.slack.com/", "hooks.zapier.com/", "discord.com/api/webhooks/", "discordapp.com/api/webhooks/",
        "webhook.office.com/", "api.telegram.org/bot",
    ]
    private static let shortestToken: Int = 16

    let address: ResourceAddress
    let remarks: RemarkList

    func removed(from properties: JSONObject) -> JSONObject {
        guard [.connection, .destination, .pipe, .rule, .schedule, .subscriber].contains(address.kind) else {
            return properties
        }
        return JSONObject(properties.members.map { .init(key: $0.key, value: removed(from: $0.value, under: $0.key)) })
    }

    private func removed(from value: JSONValue, under key: String) -> JSONValue {
        let hasParameters: Bool = ["BodyParameters", "HeaderParameters", "QueryStringParameters"].contains(key)
        switch value {
        case .object where ["EventPattern", "InputPathsMap", "Tags"].contains(key):
            return value
        case .object(var map) where hasParameters:
            for (index, member) in map.members.enumerated() {
                let text: String = member.value.string ?? ""
                // A path selects its value in each event.
                if !text.hasBytePrefix("$."), isSecret(member.key, text) { map.members[index].value = Self.marker }
            }
            return .object(map)
        case .object(let object):
            return .object(removed(from: object))
        case .array(let elements):
            return .array(elements.map { hasParameters ? parameter(ofConnection: $0) : removed(from: $0, under: key) })
        case .string(let url) where key == "InvocationEndpoint":
            let path: [Substring] = Array(url.prefix { $0 != "?" }.split(separator: "/").dropFirst(2))
            return path.contains { Self.hasToken(String($0)) } || isSecret(url: url) ? Self.marker : value
        // The id in its path is usually that of a tenant.
        case .string(let url) where key == "AuthorizationEndpoint":
            return isSecret(url: url) ? Self.marker : value
        case .string(let segment) where key == "PathParameterValues":
            return !segment.hasBytePrefix("$.") && Self.hasToken(segment) ? Self.marker : value
        // A parameter would hide the whole input, and the ARNs in it.
        case .string(let input) where key == "Input" || key == "InputTemplate":
            if Self.suggestsSecret(input, input) || Self.secretURLs.contains(where: input.lowercased().containsBytes) {
                let reason: String = "It may have a secret, and is in the file. Check it before you share the file."
                remarks.add(.attention, "\(key) of the \(address.title)", reason)
            }
            return value
        default:
            return value
        }
    }

    private func parameter(ofConnection given: JSONValue) -> JSONValue {
        let key: String = given.field("Key")
        let isHidden: Bool = given.object?["IsValueSecret"] != false || isSecret(key, given.field("Value"))
        let value: JSONValue = isHidden ? Self.marker : .string(given.field("Value"))
        return .object(["Key": .string(key), "Value": value, "IsValueSecret": .bool(isHidden)])
    }

    private func isSecret(_ name: String, _ value: String) -> Bool {
        guard !Self.harmless.contains(name.lowercased().filter(\.isLetter)[...]) else { return false }
        if Self.suggestsSecret(name, value) { return true }
        let reason: String = "Its value is not marked secret, and is in the file. Check it before you share the file."
        remarks.add(.attention, "HTTP parameter \(name) of the \(address.title)", reason)
        return false
    }

    private func isSecret(url: String) -> Bool {
        if url.split(separator: "/").dropFirst().first?.contains("@") == true { return true }
        let query: [[String]] = url.drop { $0 != "?" }.dropFirst().split(separator: "&").map {
            String($0).parts(between: "=")
        }
        return Self.secretURLs.contains(where: url.lowercased().containsBytes)
            || query.contains { Self.suggestsSecret($0[0], $0.joined(separator: " ")) }
            || query.contains { isSecret($0[0], $0.dropFirst().joined()) }
    }

    private static func suggestsSecret(_ name: String, _ value: String) -> Bool {
        let lowered: String = name.lowercased()
        let letters: String = lowered.filter(\.isLetter)
        return tellingParts.contains { letters.containsBytes(of: String($0)) }
            || lowered.split { !$0.isLetter }.contains(where: tellingWords.contains)
            || ["basic ", "bearer ", "token "].contains(where: value.lowercased().hasBytePrefix) || hasToken(value)
    }

    /// Whether it has a long run of letters and digits, or a UUID, as generated secrets do.
    private static func hasToken(_ text: String) -> Bool {
        let runs: [Substring] = text.split { !$0.isLetter && !$0.isNumber }
        let identifiers: [Substring] = text.split { !$0.isHexDigit && $0 != "-" }
        return runs.contains { $0.count >= shortestToken && $0.contains(where: \.isNumber) }
            || identifiers.contains { $0.count >= 32 }
    }
}
