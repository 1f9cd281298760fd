import EventModel
import SansIO

/// What the cell of a resource asks the cell of a caller: do the caller's own policies allow this? (decision 76)
///
/// It has neither the policy nor the tags of the resource. The caller's cell adds who calls, and from where.
package struct CallerQuestion {
    package let action: String
    /// The resource as its cell describes it.
    package let resource: PolicyResource
    /// Whether the asking cell does not have the resource, so that the answer must include its policy.
    package let needsResourcePolicy: Bool
    /// See ``AccessRequest/needsAllow``.
    package var needsAllow: Bool
    private let keys: ConditionValues
    private let contextAliases: ConditionValues
    private let isForAnyEvent: Bool

    package init(_ request: AccessRequest, needsResourcePolicy: Bool = false) {
        action = request.action
        resource = PolicyResource(
            arn: request.resource,
            account: request.resourceAccount,
            region: request.region,
            aliases: request.resourceAliases,
            attributes: request.resourceKeys
        )
        self.needsResourcePolicy = needsResourcePolicy
        needsAllow = request.needsAllow
        keys = request.keys
        // The global ones are inherited tags, or follow from the caller.
        contextAliases = request.contextAliases.filter { !$0.key.hasBytePrefix("aws:") }
        isForAnyEvent = request.isForAnyEvent
    }

    /// Reads ``text``; nil if it is malformed.
    package init?(untrusted text: String) {
        guard let fields = JSONObject(untrusted: Array(text.utf8), maximumDepth: 4),
            let action = fields["action"]?.string, let arn = fields["resource"]?.string,
            let account = fields["account"]?.string.flatMap({ AccountID($0) })
        else { return nil }
        self.action = action
        resource = PolicyResource(
            arn: arn,
            account: account,
            region: fields["region"]?.string,
            aliases: Self.strings(fields["aliases"]),
            attributes: Self.values(fields["attributes"])
        )
        needsResourcePolicy = fields["needsResourcePolicy"]?.bool == true
        needsAllow = fields["needsAllow"]?.bool != false
        keys = Self.values(fields["keys"])
        contextAliases = Self.values(fields["contextAliases"])
        isForAnyEvent = fields["isForAnyEvent"]?.bool == true
    }

    /// The question as JSON. Equal questions have the same text, by which their answers are found.
    package var text: String {
        var fields: JSONObject = [
            "action": .string(action), "resource": .string(resource.arn),
            "account": .string(resource.account.description),
        ]
        fields["region"] = resource.region.map(JSONValue.string)
        if !resource.aliases.isEmpty { fields["aliases"] = .array(resource.aliases.map(JSONValue.string)) }
        fields["attributes"] = Self.json(resource.attributes)
        fields["keys"] = Self.json(keys)
        fields["contextAliases"] = Self.json(contextAliases)
        if needsResourcePolicy { fields["needsResourcePolicy"] = .bool(true) }
        if !needsAllow { fields["needsAllow"] = .bool(false) }
        if isForAnyEvent { fields["isForAnyEvent"] = .bool(true) }
        return JSONValue.object(fields).text
    }

    /// The request for the policies of the caller's cell, on the resource as that cell knows it.
    package func request(by subject: AccessRequest.Subject, on known: PolicyResource, origin: RequestOrigin)
        -> AccessRequest
    {
        var request: AccessRequest = AccessRequest(
            subject: subject,
            action: action,
            resource: known,
            origin: origin,
            keys: keys
        )
        request.contextAliases += contextAliases
        request.needsAllow = needsAllow
        request.isForAnyEvent = isForAnyEvent
        return request
    }

    /// The refusal if neither of the two cells has the policy of the resource.
    package func refusalForThirdCell(of caller: String) -> AccessVerdict {
        .denied(
            "User: \(caller) is not authorized to perform: \(action) on resource: \(resource.arn) because its policy "
                + "is unknown across cells: neither the cell of the caller nor the cell that runs the call hosts it"
        )
    }

    /// Each key is a list that begins with its name, because names can repeat.
    private static func json(_ values: ConditionValues) -> JSONValue? {
        values.isEmpty ? nil : .array(values.map { .array(([$0.key] + $0.values).map(JSONValue.string)) })
    }

    private static func values(_ json: JSONValue?) -> ConditionValues {
        (json?.array ?? []).map(strings).filter { !$0.isEmpty }.map { (key: $0[0], values: Array($0.dropFirst())) }
    }

    private static func strings(_ json: JSONValue?) -> [String] { json?.array?.compactMap(\.string) ?? [] }
}
