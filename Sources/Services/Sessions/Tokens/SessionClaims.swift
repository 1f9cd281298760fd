import Authorization
import EventModel
import SansIO

/// What a session token says. The token is the only record of a session.
package struct SessionClaims: Equatable {
    /// It also encodes the account.
    package var accessKeyID: String = ""
    package var roleID: String = ""
    package var issuedAt: Timestamp = .zero
    package var name: String
    package var seconds: Int
    /// The ARN of the caller, or that of an identity provider followed by the token's subject.
    package var assumedBy: String
    package var sourceIdentity: String?
    package var policy: String?
    package var policyARNs: [String] = []
    package var tags: [Tag] = []
    package var transitiveTagKeys: [String] = []
    /// The condition keys of a web identity. A key with several values is repeated.
    package var conditions: [Tag] = []

    /// The most bytes of the encoded claims, so that a token fits the 8 KB that proxies commonly allow for a header.
    package static let maximumBytes: Int = 6_000
    private static let version: UInt8 = 1

    package init(name: String, seconds: Int, assumedBy: String) {
        (self.name, self.seconds, self.assumedBy) = (name, seconds, assumedBy)
    }

    package var expiresAt: Timestamp { Timestamp(milliseconds: issuedAt.seconds &* 1_000) + .seconds(seconds) }

    /// The encoded claims. They are valid only up to ``maximumBytes``.
    var bytes: [UInt8] {
        var bytes = [Self.version]
        bytes.appendInteger(issuedAt.milliseconds)
        bytes.appendInteger(UInt16(clamping: seconds))
        let fields = [accessKeyID, roleID, name, assumedBy, sourceIdentity ?? "", policy ?? ""]
        for list in [fields, policyARNs, Self.texts(tags), transitiveTagKeys, Self.texts(conditions)] {
            bytes.appendInteger(UInt16(clamping: list.count))
            for text in list {
                bytes.appendInteger(UInt16(clamping: text.utf8.count))
                bytes += text.utf8
            }
        }
        return bytes
    }

    /// Decodes claims. Unknown fields are refused, because they might restrict the session.
    init?(decoding bytes: [UInt8]) {
        var reader = ByteReader(bytes)
        guard reader.byte() == Self.version, let time = reader.integer(Int64.self),
            let seconds = reader.integer(UInt16.self), let fields = Self.list(&reader), fields.count == 6,
            let arns = Self.list(&reader), let tags = Self.pairs(&reader), let keys = Self.list(&reader),
            let conditions = Self.pairs(&reader), reader.remaining == 0
        else { return nil }
        self.init(name: fields[2], seconds: Int(seconds), assumedBy: fields[3])
        (accessKeyID, roleID, issuedAt) = (fields[0], fields[1], Timestamp(milliseconds: time))
        sourceIdentity = fields[4].isEmpty ? nil : fields[4]
        policy = fields[5].isEmpty ? nil : fields[5]
        (policyARNs, self.tags, transitiveTagKeys, self.conditions) = (arns, tags, keys, conditions)
    }

    /// The session as policies see it.
    func session(ofRole arn: String, in account: AccountID) -> RoleSession {
        var context: ConditionValues = conditions.map { ($0.key, [$0.value]) }
        if let sourceIdentity { context.append(("aws:SourceIdentity", [sourceIdentity])) }
        return RoleSession(
            roleARN: arn,
            roleID: roleID,
            name: name,
            account: account,
            issuedAt: issuedAt,
            tags: tags,
            policy: policy,
            policyARNs: policyARNs,
            context: context,
            assumedBy: assumedBy,
            sourceIdentity: sourceIdentity,
            transitiveTagKeys: transitiveTagKeys
        )
    }

    private static func texts(_ pairs: [Tag]) -> [String] { pairs.flatMap { [$0.key, $0.value] } }

    private static func list(_ reader: inout ByteReader) -> [String]? {
        guard let count = reader.integer(UInt16.self) else { return nil }
        var texts: [String] = []
        for _ in 0..<count {
            guard let length = reader.integer(UInt16.self), let range = reader.range(Int(length)),
                let text = String(validating: reader.bytes[range], as: UTF8.self), !CombiningMarks.exceedLimit(in: text)
            else { return nil }
            texts.append(text)
        }
        return texts
    }

    private static func pairs(_ reader: inout ByteReader) -> [Tag]? {
        guard let texts = list(&reader), texts.count % 2 == 0 else { return nil }
        return stride(from: 0, to: texts.count, by: 2).map { Tag(key: texts[$0], value: texts[$0 + 1]) }
    }
}
