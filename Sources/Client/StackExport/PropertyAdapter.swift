import EventModel
import SansIO
import StackResources
import StackTemplates
import TemplateTree

/// Reduces a resource to what Busbar can deploy, and remarks everything that it removes.
struct PropertyAdapter {
    private static let keyProperties: [String] = [
        "EncryptionConfiguration", "KmsKeyArn", "KmsKeyId", "KmsKeyIdentifier", "KmsMasterKeyId",
    ]

    let site: ResourceSite
    let request: ExportRequest
    let remarks: RemarkList

    /// Nil if the resource cannot move.
    func adapted(_ found: FoundResource) -> FoundResource? {
        // What a resource lacks is of no interest if it is left out.
        let details: PropertyAdapter = PropertyAdapter(site: site, request: request, remarks: RemarkList())
        var resource: FoundResource = found
        let reason: String? = obstacle(to: found) ?? details.adapt(&resource)
        if let reason {
            remarks.add(.leftOut, found.address.title, reason)
            return nil
        }
        remarks.add(contentsOf: details.remarks)
        return resource
    }

    private func obstacle(to resource: FoundResource) -> String? {
        let properties: JSONObject = resource.properties
        switch resource.address.kind {
        case .bus where properties["EventSourceName"] != nil:
            return "A partner's bus needs its event source, which the partner must create at the new place."
        case .rule where resource.address.parent.containsBytes(of: "/"):
            return "The rule is on a partner's bus."
        case .role where ["/aws-reserved/", "/aws-service-role/"].contains(where: properties.path.hasBytePrefix):
            return "AWS manages this role."
        case .role where properties.path.hasBytePrefix("/busbar-teams/"):
            return "The operator manages this role, with `busbar iam team`."
        case .schedule where hasEnded(properties):
            return "The schedule has ended."
        case .subscriber where properties[LiveResource.revokedField] == true:
            return "The owner of its bus has revoked it."
        case .pipe, .schedule, .subscriber:
            return properties.texts(at: resource.address.kind.targets).compactMap(obstacle(toTarget:)).first
        default:
            return nil
        }
    }

    private func obstacle(toTarget text: String) -> String? {
        guard let arn = ARN(text), arn.service == "events",
            !["api-destination/", "event-bus/"].contains(where: arn.resource.hasBytePrefix)
        else { return nil }
        if arn.retainedBusName != nil {
            return request.origin == .busbar ? nil : "Only the retained buses of Busbar are exported."
        }
        return "Templates have no targets of the kind \(arn.resource.prefix { $0 != "/" })."
    }

    /// Returns why Busbar would refuse the result.
    private func adapt(_ resource: inout FoundResource) -> String? {
        let kind: ResourceKind = resource.address.kind
        let title: String = resource.address.title
        var properties: JSONObject = resource.properties
        removeKeys(from: &properties, of: title)
        adaptTags(in: &properties, of: title)
        if kind == .rule { keepTargets(in: &properties, of: title, whole: false) }
        let rules: [PropertyRule] = kind.type.schema.properties
        properties = supported(.object(properties), as: .object(rules), at: "", of: title).object ?? [:]
        switch kind {
        case .rule: keepTargets(in: &properties, of: title, whole: true)
        case .schedule:
            adaptTimes(in: &properties, of: title)
            Self.chooseRawEvents(in: &properties)
        case .subscriber: removeStartingSequence(from: &properties, of: title)
        case .role: adaptPolicies(ofRole: &properties, title: title)
        case .managedPolicy: properties.members.removeAll { ["Groups", "Roles", "Users"].contains($0.key) }
        default: break
        }
        properties = Secrets(address: resource.address, remarks: remarks).removed(from: properties)
        resource.properties = kind.type.schema.withoutDefaults(properties)
        return refusal(of: resource.properties, as: kind)
    }

    private func removeStartingSequence(from properties: inout JSONObject, of title: String) {
        guard var point = properties["PointInTimeConfiguration"]?.object, point["StartingSequence"] != nil else {
            return
        }
        point["StartingSequence"] = nil
        point["PointType"] = "HORIZON"
        properties["PointInTimeConfiguration"] = .object(point)
        let reason: String = "A new bus has other sequence numbers, so the subscriber starts at the oldest event."
        remarks.add(.leftOut, "PointInTimeConfiguration.StartingSequence of the \(title)", reason)
    }

    private func refusal(of properties: JSONObject, as kind: ResourceKind) -> String? {
        let findings: ResourceSchema.Findings = kind.type.schema.check(StackValue(.object(properties)))
        var errors: [TemplateError] = findings.errors
        // A role's type would ask the source which of AWS's policies Busbar has.
        if errors.isEmpty, kind != .role {
            do throws(TemplateErrors) {
                _ = try kind.type.prepare(findings.properties, at: site)
            } catch {
                errors = error.errors
            }
        }
        return errors.first.map { Self.sentence(String($0.message.prefix { !$0.isNewline })) }
    }

    /// Without the fields that the schema refuses or lacks, and with lists and maps in a fixed order where theirs means nothing.
    private func supported(_ value: JSONValue, as shape: PropertyShape, at path: String, of title: String) -> JSONValue
    {
        switch (shape, value) {
        case (.list(let element), .array(let elements)):
            return .array(elements.map { supported($0, as: element, at: path, of: title) })
        case (.map, .object(let object)):
            for member in object.members where member.key.hasBytePrefix("Fn::") {
                remarks.add(
                    .leftOut,
                    "\(path).\(member.key) of the \(title)",
                    "A template takes this key for a function."
                )
            }
            let kept: [JSONObject.Member] = object.members.filter { !$0.key.hasBytePrefix("Fn::") }
            return .object(JSONObject(kept.sorted { TextKey($0.key) < TextKey($1.key) }))
        case (.object(let rules), .object(let object)):
            let prefix: String = path.isEmpty ? "" : "\(path)."
            for member in object.members where !rules.contains(where: { $0.name == member.key }) {
                remarks.add(.leftOut, "\(prefix)\(member.key) of the \(title)", "Busbar does not have this property.")
            }
            var result: JSONObject = JSONObject()
            for rule in rules {
                if case .secret = rule.shape {
                    result[rule.name] = Secrets.marker
                } else if case .unsupported(let reason) = rule.shape {
                    guard let field = object[rule.name], !field.isBlank, field != rule.defaultValue else { continue }
                    remarks.add(.leftOut, "\(prefix)\(rule.name) of the \(title)", Self.sentence(reason))
                } else if let field = object[rule.name] {
                    result[rule.name] = supported(field, as: rule.shape, at: prefix + rule.name, of: title)
                }
            }
            return .object(result)
        default:
            return value
        }
    }

    private func removeKeys(from properties: inout JSONObject, of title: String) {
        for name in Self.keyProperties where properties[name] != nil {
            let reason: String =
                "Keys stay in their account. The copy uses the node's own encryption until you give it one."
            remarks.add(.leftOut, "\(name) of the \(title)", reason)
            properties[name] = nil
            properties["SqsManagedSseEnabled"] = nil
        }
        properties["KmsDataKeyReusePeriodSeconds"] = nil
        if properties["SqsManagedSseEnabled"] == true { properties["SqsManagedSseEnabled"] = nil }
    }

    private func adaptTags(in properties: inout JSONObject, of title: String) {
        guard let given = properties["Tags"] else { return }
        let form: TagForm = given.object == nil ? .list : .map
        let all: [Tag] = form.tags(in: given).sorted { TextKey($0.key) < TextKey($1.key) }
        let own: [Tag] = all.filter { !$0.key.lowercased().hasBytePrefix("aws:") }
        if own.count < all.count { remarks.add(.leftOut, "tags that begin with aws:", "Only AWS can set them.") }
        // Busbar's own tags are settings, so they come first.
        let ranked: [Tag] =
            own.filter { $0.key.hasBytePrefix("busbar:") } + own.filter { !$0.key.hasBytePrefix("busbar:") }
        for tag in ranked.dropFirst(OwnerTag.maximumOtherTags) {
            remarks.add(.leftOut, "the tag \(tag.key) of the \(title)", "A stack needs one of the 50 tags itself.")
        }
        properties["Tags"] = own.isEmpty ? nil : form.json(Array(ranked.prefix(OwnerTag.maximumOtherTags)))
    }

    /// Removes the targets that Busbar would refuse: by their ARNs, or as a whole.
    private func keepTargets(in properties: inout JSONObject, of title: String, whole: Bool) {
        var kept: [JSONValue] = []
        for target in properties.values(at: "Targets").sorted(by: { TextKey($0.field("Id")) < TextKey($1.field("Id")) })
        {
            let arn: String = target.field("Arn")
            var bare: JSONObject = ["Id": .string(target.field("Id")), "Arn": .string(arn)]
            // The ARN of a FIFO queue is accepted only with a group.
            if arn.hasSuffix(".fifo") { bare["SqsParameters"] = target.object?["SqsParameters"] }
            let tried: JSONValue = whole ? target : .object(bare)
            let rule: JSONObject = ["ScheduleExpression": "rate(1 day)", "Targets": .array([tried])]
            if let reason = obstacle(toTarget: arn) ?? refusal(of: rule, as: .rule) {
                remarks.add(.leftOut, "target \(target.field("Id")) of the \(title): \(arn)", reason)
            } else {
                kept.append(target)
            }
        }
        properties.replace("Targets", with: kept.isEmpty ? nil : .array(kept))
    }

    private func adaptPolicies(ofRole properties: inout JSONObject, title: String) {
        func isLacking(_ text: String) -> Bool {
            guard var arn = ARN(text), arn.account == "aws" else { return false }
            arn.partition = "aws"
            return !request.managedPolicies.contains(TextKey(arn.description))
        }
        let attached: [String] = properties.texts(at: ["ManagedPolicyArns"]).sorted { TextKey($0) < TextKey($1) }
        for arn in attached where isLacking(arn) {
            remarks.add(.leftOut, "\(arn) of the \(title)", "Busbar does not have this policy of AWS.")
        }
        properties.replace("ManagedPolicyArns", with: .array(attached.filter { !isLacking($0) }.map(JSONValue.string)))
        let inline: [JSONValue] = properties.values(at: "Policies")
            .sorted { TextKey($0.field("PolicyName")) < TextKey($1.field("PolicyName")) }
        properties.replace("Policies", with: .array(inline))
        // Without its boundary, the role would have more rights.
        if let boundary = properties["PermissionsBoundary"]?.string, isLacking(boundary) {
            let reason: String = "Busbar does not have this boundary. Replace it in the template before you deploy."
            remarks.add(.attention, "\(boundary) of the \(title)", reason)
        }
    }

    private func hasEnded(_ schedule: JSONObject) -> Bool {
        if let end = schedule.time("EndDate"), schedule.singleTime == nil, end <= request.now { return true }
        // No zone is more than twelve hours behind UTC.
        let isUTC: Bool = schedule["ScheduleExpressionTimezone"] ?? "UTC" == "UTC"
        return schedule.singleTime.map { $0 + .seconds(isUTC ? 0 : 12 * 3_600) <= request.now } ?? false
    }

    /// A description omits empty blocks, but a schedule of a retained bus needs one of two.
    private static func chooseRawEvents(in schedule: inout JSONObject) {
        let raw: String = "EventBridgePutRawEventsParameters"
        guard var target = schedule["Target"]?.object, ARN(target["Arn"]?.string ?? "")?.retainedBusName != nil,
            target["EventBridgePutEventsV2Parameters"] == nil, target[raw] == nil
        else { return }
        target[raw] = .object([:])
        schedule.replace("Target", with: .object(target))
    }

    private func adaptTimes(in properties: inout JSONObject, of title: String) {
        if properties.singleTime != nil {
            remarks.add(
                .attention,
                title,
                "It runs once. If it has run by the time you enable schedules, remove it first."
            )
        }
        guard let start = properties.time("StartDate"), start <= request.now else { return }
        properties["StartDate"] = nil
        let reason: String = "A new schedule cannot start in the past. A rate counts from when it is enabled."
        remarks.add(.leftOut, "StartDate of the \(title)", reason)
    }

    private static func sentence(_ text: String) -> String {
        text.prefix(1).uppercased() + text.dropFirst() + (text.hasSuffix(".") ? "" : ".")
    }
}

extension JSONObject {
    fileprivate var path: String { self["Path"]?.string ?? "/" }

    /// The time of an `at` expression, as if its zone were UTC.
    fileprivate var singleTime: Timestamp? {
        guard let expression = self["ScheduleExpression"]?.string, expression.hasBytePrefix("at(") else { return nil }
        return Timestamp(rfc3339: String(expression.dropFirst(3).dropLast()) + "Z")
    }

    fileprivate func time(_ property: String) -> Timestamp? {
        self[property]?.string.flatMap { Timestamp(rfc3339: $0) }
    }
}
