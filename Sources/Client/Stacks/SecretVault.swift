import EventModel
import SansIO
import StackTemplates

/// Tells whether a secret has changed, without keeping it.
package protocol SecretDigester: AnyObject {
    /// It must be slow, such as scrypt: everybody who can read a stack's record gets the result and the salt.
    func digest(of secret: [UInt8], salt: [UInt8]) -> [UInt8]
}

/// The secrets that one command has seen. It keeps them out of records and messages.
final class SecretVault {
    static let mask: String = "****"
    /// Each takes a slow digest.
    static let maximumSecrets: Int = 1_000

    private let digester: any SecretDigester
    private let salt: [UInt8]
    private var digests: [TextKey: String] = [:]
    private var secrets: [TextKey: JSONValue] = [:]
    private var texts: Set<TextKey> = []

    init(digester: any SecretDigester, salt: String) {
        self.digester = digester
        self.salt = Array(salt.utf8)
    }

    func remember(_ text: String) {
        if !text.isEmpty { texts.insert(TextKey(text)) }
    }

    /// Services may quote a value in their errors.
    func scrub(_ message: String) -> String {
        let longestFirst: [TextKey] = texts.sorted().sorted { $0.text.utf8.count > $1.text.utf8.count }
        return longestFirst.reduce(message) { $0.replacing($1.text, with: Self.mask) }
    }

    /// Replaces the secrets by null, and adds their digests to `found`. What is unknown becomes null too.
    func redact(_ value: StackValue, at path: String, into found: inout JSONObject) -> JSONValue {
        if value.isSecret, let secret = value.json {
            found.members.append(JSONObject.Member(key: path, value: .string(digest(of: secret))))
            return .null
        }
        switch value.content {
        case .scalar(let scalar): return scalar
        case .unknown: return .null
        case .list(let elements):
            return .array(elements.enumerated().map { redact($1, at: "\(path)/\($0)", into: &found) })
        case .mapping(let members):
            let redacted: [JSONObject.Member] = members.map {
                JSONObject.Member(key: $0.key, value: redact($0.value, at: "\(path)/\($0.key)", into: &found))
            }
            return .object(JSONObject(redacted))
        }
    }

    /// The properties with those of their secrets that this command was given too.
    func reveal(_ settings: Settings) -> JSONObject {
        guard !settings.secrets.members.isEmpty else { return settings.properties }
        return reveal(settings.properties, at: "", digests: settings.secrets, marksUnknown: false)
    }

    /// The same, with a value that equals only itself for each remaining secret. Null would match any.
    func comparable(_ settings: Settings) -> JSONObject {
        reveal(settings.properties, at: "", digests: settings.secrets, marksUnknown: true)
    }

    /// The entry with such properties, which must not be recorded.
    func comparable(_ entry: Entry) -> Entry {
        var result: Entry = entry
        result.settled = entry.settled.map { Settings(properties: comparable($0)) }
        result.attempts = entry.attempts.map { Settings(properties: comparable($0)) }
        return result
    }

    func knows(digest: JSONValue) -> Bool { secrets[TextKey(digest.string ?? "")] != nil }

    private func reveal(_ object: JSONObject, at prefix: String, digests: JSONObject, marksUnknown: Bool)
        -> JSONObject
    {
        JSONObject(
            object.members.map {
                .init(
                    key: $0.key,
                    value: reveal($0.value, at: prefix + $0.key, digests: digests, marksUnknown: marksUnknown)
                )
            }
        )
    }

    private func reveal(_ value: JSONValue, at path: String, digests: JSONObject, marksUnknown: Bool) -> JSONValue {
        switch value {
        case .null:
            digests[path]?.string.map { secrets[TextKey($0)] ?? (marksUnknown ? .string("\u{2}" + $0) : .null) }
                ?? .null
        case .array(let elements):
            .array(
                elements.enumerated().map {
                    reveal($1, at: "\(path)/\($0)", digests: digests, marksUnknown: marksUnknown)
                }
            )
        case .object(let object): .object(reveal(object, at: path + "/", digests: digests, marksUnknown: marksUnknown))
        default: value
        }
    }

    private func digest(of secret: JSONValue) -> String {
        let key: TextKey = TextKey(secret.text)
        if let known = digests[key] { return known }
        let digest: String = Base64.encode(digester.digest(of: secret.bytes, salt: salt))
        digests[key] = digest
        secrets[TextKey(digest)] = secret
        remember(secret.string ?? secret.text)
        return digest
    }
}
