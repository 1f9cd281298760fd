import AWSWire
import Authorization
import EventModel
import SansIO
import Sessions

/// The validated fields of a request for a session (spec: sts §1).
struct SessionRequest {
    let roleARN: String
    let account: AccountID
    var claims: SessionClaims
    /// Whether the caller is itself a session of a role.
    var isChained: Bool = false
    private let externalID: String?

    static let defaultSeconds: Int = 3_600
    private static let maximumPolicyCharacters: Int = 2_048
    private static let name: TextPattern = pattern("[\\w+=,.@-]*", allowing: "_+=,.@-")
    private static let external: TextPattern = pattern("[\\w+=,.@:\\/-]*", allowing: "_+=,.@:/-")
    private static let unsupported: [String] = [
        "SerialNumber", "TokenCode", "ProvidedContexts", "ProviderId", "MinimumSessionTokenSize",
    ]

    private static let invalidValue: AWSErrorKind = AWSErrorKind("InvalidParameterValue")

    fileprivate static let tagging: TagDialect = {
        var dialect: TagDialect = TagDialect(
            tooMany: .invalid("A session can have at most \(TagList.maximumTags) tags.")
        )
        dialect.refusal = { [usual = dialect.refusal] fault in
            guard case .repeated = fault else { return usual(fault).map { .invalid($0.message) } }
            return AWSError(invalidValue, "Duplicate tag keys found. Tag keys are case insensitive.")
        }
        return dialect
    }()
    /// The condition keys of both operations that issue sessions.
    static let conditionKeys: [String] =
        TagList.conditionKeys + [
            "iam:ResourceTag/", "sts:RoleSessionName", "sts:SourceIdentity", "sts:TransitiveTagKeys",
        ]

    /// The fields that are not plain texts.
    static let shapes: [WireMember] =
        [WireMember("DurationSeconds", .literal), WireMember("TransitiveTagKeys", .list(.text, isFlattened: false))]
        + ["PolicyArns", "Tags", "ProvidedContexts"].map { WireMember($0, .list(.structure([]), isFlattened: false)) }

    init(_ input: JSONObject, assumedBy: String) throws(AWSError) {
        var checker = ConstraintChecker(input)
        roleARN = checker.string("RoleArn", required: true, length: 20...2_048) ?? ""
        var claims = SessionClaims(
            name: checker.string("RoleSessionName", required: true, length: 2...64, pattern: Self.name) ?? "",
            seconds: checker.integer("DurationSeconds", range: 900...43_200) ?? Self.defaultSeconds,
            assumedBy: assumedBy
        )
        checker.secret("ExternalId", length: 2...1_224, pattern: Self.external)
        externalID = input["ExternalId"]?.string
        claims.sourceIdentity = checker.string("SourceIdentity", length: 2...256, pattern: Self.name)
        // White space does not count, and would be sent with every request.
        claims.policy = checker.string("Policy", length: 1...16_384).map { (try? JSONValue(parsing: $0))?.text ?? $0 }
        let policies = checker.list("PolicyArns", length: 0...10) ?? []
        checker.objects(policies[...], of: "PolicyArns") {
            claims.policyARNs.append($0.string("arn", required: true, length: 20...2_048) ?? "")
        }
        claims.transitiveTagKeys = checker.strings("TransitiveTagKeys", length: 0...50, element: 1...128) ?? []
        let tags = Self.tagging.read(&checker)
        claims.tags = tags.tags
        do throws(AWSError) {
            try checker.finish()
        } catch {
            throw .invalid(error.message)
        }
        try tags.check()
        if let field = Self.unsupported.first(where: { input[$0] != nil }) {
            throw .invalid("Busbar does not support \(field).")
        }
        guard let arn = ARN(roleARN), arn.service == "iam", arn.region.isEmpty, arn.resource.hasPrefix("role/"),
            let account = AccountID(arn.account)
        else { throw .invalid("RoleArn must be the ARN of a role.") }
        (self.account, self.claims) = (account, claims)
        if let key = claims.transitiveTagKeys.first(where: { !hasTag($0) }) {
            throw AWSError(Self.invalidValue, "The transitive tag key \(key) must be among the tags of the request.")
        }
        guard (claims.policyARNs.joined() + (claims.policy ?? "")).unicodeScalars.count <= Self.maximumPolicyCharacters
        else {
            throw .tooLarge("The session policies exceed \(Self.maximumPolicyCharacters) characters together.")
        }
    }

    /// Adds the transitive tags and the source identity of the caller's session.
    mutating func inherit(from session: RoleSession) throws(AWSError) {
        let keys = Set(session.transitiveTagKeys.map { TextKey($0.lowercased()) })
        for tag in session.tags where keys.contains(TextKey(tag.key.lowercased())) {
            guard !hasTag(tag.key) else {
                throw AWSError(Self.invalidValue, "The tag \(tag.key) is inherited from the calling session.")
            }
            claims.tags.append(tag)
            claims.transitiveTagKeys.append(tag.key)
        }
        guard claims.tags.count <= TagList.maximumTags else {
            throw .invalid("A session can have at most \(TagList.maximumTags) tags, including inherited ones.")
        }
        guard let source = session.sourceIdentity else { return }
        guard claims.sourceIdentity ?? source == source else {
            throw .invalid("The source identity is already set for the calling session.")
        }
        claims.sourceIdentity = source
    }

    /// The actions that the request needs beside that of its operation.
    var furtherActions: [String] {
        (claims.tags.isEmpty ? [] : ["sts:TagSession"])
            + (claims.sourceIdentity == nil ? [] : ["sts:SetSourceIdentity"])
    }

    var context: ConditionValues {
        var keys: ConditionValues =
            [("sts:RoleSessionName", [claims.name])] + Self.tagging.list(of: claims.tags).conditions
        if let externalID { keys.append(("sts:ExternalId", [externalID])) }
        if let source = claims.sourceIdentity { keys.append(("sts:SourceIdentity", [source])) }
        if !claims.transitiveTagKeys.isEmpty { keys.append(("sts:TransitiveTagKeys", claims.transitiveTagKeys)) }
        return keys
    }

    /// The request as the fields of AssumeRole, with what it has inherited.
    var input: JSONObject {
        var input: JSONObject = [
            "RoleArn": .string(roleARN), "RoleSessionName": .string(claims.name),
            "DurationSeconds": .integer(claims.seconds), "Tags": claims.tags.fields,
            "PolicyArns": .array(claims.policyARNs.map { .object(["arn": .string($0)]) }),
            "TransitiveTagKeys": .array(claims.transitiveTagKeys.map(JSONValue.string)),
        ]
        input["ExternalId"] = externalID.map(JSONValue.string)
        input["SourceIdentity"] = claims.sourceIdentity.map(JSONValue.string)
        input["Policy"] = claims.policy.map(JSONValue.string)
        return input
    }

    private func hasTag(_ key: String) -> Bool {
        let wanted: TextKey = TextKey(key.lowercased())
        return claims.tags.contains { TextKey($0.key.lowercased()) == wanted }
    }

    private static func pattern(_ text: String, allowing others: String) -> TextPattern {
        TextPattern(text) { $0.utf8.allSatisfy { TextPattern.isAlphanumeric($0) || others.utf8.contains($0) } }
    }
}

extension [Tag] {
    /// The tags in the form of a request.
    var fields: JSONValue { SessionRequest.tagging.json(self) }
}
