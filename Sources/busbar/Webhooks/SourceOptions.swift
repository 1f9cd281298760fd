import ArgumentParser
import EventModel
import Foundation
import NodeSettings

extension ClientOptions {
    /// Calls an operation on sources or destinations.
    func call(_ operation: String, _ input: JSONObject) throws -> JSONObject {
        var calls: SignedCalls = try calls(.sources)
        guard let name = input["Name"]?.string, !operation.hasPrefix("Create") else {
            return try calls.call(operation, input)
        }
        let kinds: KeyValuePairs<String, ResourceSearch.Kind> = [
            "ApiDestination": .webhook, "Destination": .destination, "Connection": .connection,
        ]
        let kind: ResourceSearch.Kind = kinds.first { operation.contains($0.key) }?.value ?? .source
        return try tenant.naming(name, as: [kind], authority: ca) { try calls.call(operation, input) }
    }
}

struct SourceSecretOption: ParsableArguments {
    @Option(
        help: "A file with a secret that the sender has chosen, or - for standard input. By default one is generated."
    )
    var secretFile: String?

    func read() throws -> JSONValue? {
        guard let secretFile else { return nil }
        do {
            return .string(try SecretFile(secretFile).secret)
        } catch {
            throw ValidationError("--secret-file \(secretFile) cannot be read: \(error)")
        }
    }
}

/// The node validates these, and refuses those that the kind does not use.
struct SourceSettingOptions: ParsableArguments {
    @Option(help: "The field source of the events. For the kind aws, repeat it for each source to accept.")
    var source: [String] = []
    @Option(help: "A fixed detail type, or the fallback for --detail-type-from.")
    var detailType: String?
    @Option(help: "The header, or a field like $.type, with the detail type.")
    var detailTypeFrom: String?
    @Option(help: "hmac, bearer, basic: the header, or a field like $.id, by which repetitions are recognized.")
    var idFrom: String?
    @Option(
        help:
            "hmac: the header with the signature. bearer, s3, aws: a header with the secret, instead of a bearer token."
    )
    var header: String?
    @Option(
        help:
            "A header to copy into detail.busbar-headers, except for s3, aws and mqtt. Repeat it for several; an update replaces all."
    )
    var keepHeader: [String] = []
    @Option(help: "basic: the user name.")
    var user: String?
    @Option(help: "hmac: the hash function, sha1, sha256 (default) or sha512.")
    var algorithm: String?

    @Option(help: "hmac: what is signed, with {body}, {timestamp} and {id}. The default is {body}.")
    var signedText: String?
    @Option(help: "hmac: what precedes a signature, such as sha256=.")
    var signaturePrefix: String?
    @Option(help: "hmac: the encoding of a signature, hex (default) or base64.")
    var encoding: String?
    @Option(help: "hmac: the encoding of the secret, raw (default) or base64.")
    var secretEncoding: String?
    @Option(help: "hmac: the character between the entries of the signature's header.")
    var delimiter: String?
    @Option(help: "hmac: the header with the timestamp, in seconds since 1970.")
    var timestampHeader: String?
    @Option(help: "hmac: what precedes the timestamp in the signature's header, such as t=.")
    var timestampPrefix: String?
    @Option(help: "stripe, slack, standard, hmac: the greatest age of the timestamp. The default is 300.")
    var toleranceSeconds: Int?
    @Option(help: "mqtt: a topic filter, such as 'shop/+/freezer/#'. Repeat it for several; an update replaces all.")
    var topic: [String] = []
    @Option(help: "mqtt: the name of a queue for messages that cannot become events.")
    var deadLetterQueue: String?
    @Flag(help: "mqtt: remove NUL bytes from the end of JSON and text. --reset trim-nul turns it off.")
    var trimNul: Bool = false
    @Option(help: "mqtt: accept a broker that keeps the session at least this long. By default, any limit is reported.")
    var minimumSessionSeconds: Int?

    /// The API's name for an option: `IdFrom` for `id-from`.
    static func setting(of option: String) -> String {
        ["source": "Sources", "topic": "Topics", "keep-header": "KeepHeaders"][option]
            ?? option.split(separator: "-").map { "\($0.prefix(1).uppercased())\($0.dropFirst())" }.joined()
    }

    var object: JSONObject {
        let texts: KeyValuePairs<String, String?> = [
            "DetailType": detailType, "DetailTypeFrom": detailTypeFrom, "IdFrom": idFrom, "Header": header,
            "User": user, "Algorithm": algorithm,
            "SignedText": signedText, "SignaturePrefix": signaturePrefix, "Encoding": encoding,
            "SecretEncoding": secretEncoding, "Delimiter": delimiter, "TimestampHeader": timestampHeader,
            "TimestampPrefix": timestampPrefix, "DeadLetterQueue": deadLetterQueue,
        ]
        var object = JSONObject()
        if !source.isEmpty { object["Sources"] = .array(source.map(JSONValue.string)) }
        if !topic.isEmpty { object["Topics"] = .array(topic.map(JSONValue.string)) }
        if !keepHeader.isEmpty { object["KeepHeaders"] = .array(keepHeader.map(JSONValue.string)) }
        for (name, text) in texts { object[name] = text.map(JSONValue.string) }
        object["ToleranceSeconds"] = toleranceSeconds.map { .integer($0) }
        if trimNul { object["TrimNul"] = true }
        object["MinimumSessionSeconds"] = minimumSessionSeconds.map { .integer($0) }
        return object
    }
}
