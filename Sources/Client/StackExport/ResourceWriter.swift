import EventModel
import SansIO
import StackResources

/// Writes the declaration of one resource, and collects the parameters and conditions that it needs.
final class ResourceWriter {
    private static let noValue: JSONValue = .object(["Ref": "AWS::NoValue"])
    /// In these, the id of an account is just text.
    private static let labels: [String] = ["Description", "StatementId", "Tags", "Policies.PolicyName", "Targets.Id"]

    private let resource: FoundResource
    private let references: References
    private let remarks: RemarkList
    /// The queues to which rules send whole events.
    private let eventQueues: Set<TextKey>
    /// The parameters that the template has already.
    private let declared: [ExportParameter]
    private(set) var parameters: [ExportParameter] = []
    private(set) var needsBothConditions: Bool = false

    private var address: ResourceAddress { resource.address }
    private var site: ResourceSite { references.site }

    init(
        _ resource: FoundResource,
        references: References,
        remarks: RemarkList,
        eventQueues: Set<TextKey>,
        declared: [ExportParameter]
    ) {
        self.resource = resource
        self.references = references
        self.remarks = remarks
        self.eventQueues = eventQueues
        self.declared = declared
    }

    func declaration() -> JSONValue {
        let schema: ResourceSchema = address.kind.type.schema
        var fields: JSONObject = ["Type": .string(schema.type)]
        fields["Condition"] = condition().map(JSONValue.string)
        let policies: [String] = awaitedPolicies()
        if !policies.isEmpty { fields["DependsOn"] = .array(policies.map(JSONValue.string)) }
        let given: JSONValue = .object(resource.properties)
        var properties: JSONObject = value(given, as: .object(schema.properties), at: "", label: "").object ?? [:]
        holdBack(&properties)
        fields["Properties"] = .object(properties)
        return .object(fields)
    }

    /// Whatever would run in both accounts waits for a parameter.
    private func holdBack(_ properties: inout JSONObject) {
        let isScheduled: Bool = resource.properties["ScheduleExpression"] != nil
        if isScheduled, resource.properties["State"] != "DISABLED" {
            properties.replace("State", with: use(.schedules))
            let reason: String = "It starts disabled. Disable the original, then deploy with StateOfSchedules=ENABLED."
            remarks.add(.attention, address.title, reason)
        }
        if address.kind == .pipe, !hasOwnSource, resource.properties["DesiredState"] != "STOPPED" {
            properties.replace("DesiredState", with: use(.sharedPipes))
            let reason: String =
                "It shares its queue with the original, and starts stopped. Stop that, then deploy with StateOfSharedPipes=RUNNING."
            remarks.add(.attention, address.title, reason)
        }
    }

    private var source: String { resource.properties["Source"]?.string ?? "" }
    private var hasOwnSource: Bool { ResourceAddress(arn: source, at: site) != nil }

    /// The condition of a schedule or a pipe whose target is not exported.
    private func condition() -> String? {
        guard address.kind != .rule else { return nil }
        let conditions: [String] = resource.properties.texts(at: address.kind.targets).compactMap {
            condition(forTarget: $0, of: address.title)
        }
        needsBothConditions = conditions.first != conditions.last
        return needsBothConditions ? OutsideTarget.both : conditions.first
    }

    private func condition(forTarget arn: String, of subject: String) -> String? {
        guard let outside = OutsideTarget(arn: arn) else { return nil }
        use(outside.parameter)
        remarks.add(.leftOut, "\(subject): \(arn)", outside.reason)
        return outside.condition
    }

    /// The policies that let it deliver. They name it by its ARN, so that they can come first.
    private func awaitedPolicies() -> [String] {
        guard !address.kind.targets.isEmpty else { return [] }
        let site: ResourceSite = site
        let linked: [ResourceAddress] = resource.links.compactMap { ResourceAddress(arn: $0, at: site) }
        var policies: [ResourceAddress] = linked.filter { $0.kind == .queue }.map {
            ResourceAddress(.queuePolicy, $0.name)
        }
        if address.kind == .rule, linked.contains(where: { $0.kind == .logGroup }) {
            policies += references.places.keys.filter { $0.kind == .logPolicy }
        }
        return Set(policies).sorted().compactMap(references.logicalID)
    }

    /// `label` tells the value from others at its path, for the name of a parameter.
    private func value(_ given: JSONValue, as shape: PropertyShape, at path: String, label: String) -> JSONValue {
        if given == Secrets.marker { return secret(at: path, label: label) }
        switch (shape, given) {
        case (.document, .object):
            return writer(at: path, references.inPolicy).value(of: given)
        case (.pattern, .object):
            return writer(at: path, references.inPattern).value(of: given)
        case (.list(let element), .array(let elements)):
            return .array(elements.map { self.element($0, as: element, at: path) })
        case (.map(let element), .object(var map)):
            for index in map.members.indices {
                let member: JSONObject.Member = map.members[index]
                map.members[index].value = value(member.value, as: element, at: path, label: label + " " + member.key)
            }
            // A mapping with only this key would be a function.
            if map.members.map(\.key) == ["Ref"] { map["Unused"] = Self.noValue }
            return .object(map)
        case (.object(let rules), .object(let object)):
            var result: JSONObject = JSONObject()
            for rule in rules {
                guard let field = object[rule.name] else { continue }
                let inner: String = path.isEmpty ? rule.name : "\(path).\(rule.name)"
                result[rule.name] = value(field, as: rule.shape, at: inner, label: label)
            }
            return .object(result)
        case (_, .string(let text)):
            return (converted(text, at: path) ?? literal(text, at: path)).value
        default:
            return given
        }
    }

    private func element(_ given: JSONValue, as shape: PropertyShape, at path: String) -> JSONValue {
        let id: String = given.field("Id")
        let written: JSONValue = value(given, as: shape, at: path, label: id + given.field("Key"))
        guard path == "Targets",
            let condition = condition(forTarget: given.field("Arn"), of: "target \(id) of the \(address.title)")
        else { return written }
        return .object(["Fn::If": .array([.string(condition), written, Self.noValue])])
    }

    /// Nil for a text that names nothing.
    private func converted(_ text: String, at path: String) -> TemplateText? {
        if address.kind.links.contains(path) { return link(text) }
        switch path {
        case "EventBusName", "GroupName":
            return address.container.map(references.name)
        case "Queues":
            return references.url(of: ResourceAddress(.queue, address.name))
        case "TargetParameters.EventBridgeEventBusParameters.Resources":
            return references.generalized(text)
        case "SourceParameters.FilterCriteria.Filters.Pattern":
            guard hasOwnSource, let filter = JSONObject(untrusted: Array(text.utf8)) else { return nil }
            let hasEvents: Bool = eventQueues.contains(TextKey(source))
            return changed(filter, at: path) { [references] in references.inFilter($0, keys: $1, hasEvents: hasEvents) }
        case "Target.Input":
            return resource.universalInput.flatMap { changed($0, at: path, references.inRequest) }
        default:
            return nil
        }
    }

    private func link(_ arn: String) -> TemplateText? {
        guard let other = ResourceAddress(arn: arn, at: site), other.kind.hasRandomARN else {
            return references.generalized(arn)
        }
        if let reference = references.arn(of: other) { return reference }
        let parameter: ExportParameter = ExportParameter(
            name: "ArnOf\(other.logicalID)",
            description: "The ARN of the \(other.title) in the new account."
        )
        return TemplateText(.function(use(parameter)))
    }

    /// The JSON text of a document; nil if nothing in it changes, so that it keeps its spelling.
    private func changed(
        _ document: JSONObject,
        at path: String,
        _ convert: @escaping (String, [String]) -> TemplateText?
    ) -> TemplateText? {
        let text: TemplateText = writer(at: path, convert).text(of: .object(document))
        return text.literal == nil ? text : nil
    }

    private func writer(at path: String, _ convert: @escaping (String, [String]) -> TemplateText?) -> DocumentWriter {
        DocumentWriter { [self] (text: String, keys: [String]) -> TemplateText in
            let converted: TemplateText? = convert(text, keys)
            if converted == nil || converted?.literal != nil, references.testsPartOfSource(text, keys: keys) {
                let reason: String =
                    "It tests a part of an account's id or a region, and may decide otherwise in a new one."
                remarks.add(.attention, "\(path) of the \(address.title)", reason)
            }
            if keys.last?.lowercased() == "aws:userid", text.hasBytePrefix("AROA") || text.hasBytePrefix("AIDA") {
                let reason: String = "It tests the unique id of a role or a user, and a copy gets another id."
                remarks.add(.attention, "\(path) of the \(address.title)", reason)
            }
            return converted ?? literal(text, at: keys.last == "Sid" ? "StatementId" : path)
        }
    }

    private func literal(_ text: String, at path: String) -> TemplateText {
        let isLabel: Bool = Self.labels.contains(where: path.hasBytePrefix) || text == address.name
        if !isLabel, text.containsBytes(of: site.account) {
            let reason: String =
                "It still has the id of the source account, because only you know what that means there."
            remarks.add(.attention, "\(path) of the \(address.title)", reason)
        }
        return TemplateText(.literal(text))
    }

    private func secret(at path: String, label: String) -> JSONValue {
        let words: String = label.isEmpty ? String(path.split(separator: ".").last ?? "") : label
        let stem: String = "Secret\(address.stem)\(ResourceAddress.capitalized(words).prefix(100))"
        var name: String = stem
        var count: Int = 1
        while (declared + parameters).contains(where: { $0.name == name }) {
            count += 1
            name = "\(stem)\(count)"
        }
        let place: String = label.isEmpty ? path : "\(path) (\(label.drop { $0 == " " }.prefix(200)))"
        return use(ExportParameter(name: name, description: "\(place) of the \(address.title).", isSecret: true))
    }

    @discardableResult
    private func use(_ parameter: ExportParameter) -> JSONValue {
        if !(declared + parameters).contains(where: { $0.name == parameter.name }) { parameters.append(parameter) }
        return .object(["Ref": .string(parameter.name)])
    }
}
