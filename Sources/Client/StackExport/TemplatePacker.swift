import EventModel
import SansIO
import StackResources
import StackTemplates

/// One file of an export.
package struct ExportedTemplate: Sendable {
    package let text: String
    package let resourceCount: Int
    package let parameters: [ExportParameter]
}

/// Fills templates with resources in the order of their creation, and begins another where one would exceed a limit.
struct TemplatePacker {
    private struct Part {
        var addresses: [ResourceAddress] = []
        var resources: String = ""
        var parameters: [ExportParameter] = []
        var needsBothConditions: Bool = false
        var bytes: Int = 0
    }

    private static let maximumRemarkBytes: Int = StackTemplate.maximumBytes / 4

    private let references: References
    private let remarks: RemarkList
    private let limits: TemplateLimits
    private let eventQueues: Set<TextKey>
    private var parts: [Part] = [Part()]
    private var logicalIDs: Set<TextKey> = []

    init(_ arrangement: Arrangement, site: ResourceSite, limits: TemplateLimits, remarks: RemarkList) {
        references = References(site: site)
        self.remarks = remarks
        self.limits = limits
        let targets: [JSONValue] = arrangement.resources.flatMap { $0.properties.values(at: "Targets") }
        let untransformed: [JSONValue] = targets.filter { (target: JSONValue) -> Bool in
            ["Input", "InputPath", "InputTransformer"].allSatisfy { target.object?[$0] == nil }
        }
        eventQueues = Set(untransformed.map { TextKey($0.field("Arn")) })
        for resource in arrangement.resources { add(resource) }
    }

    /// The first one lists the remarks.
    var templates: [ExportedTemplate] {
        parts.indices.filter { !parts[$0].addresses.isEmpty }.map { (index: Int) -> ExportedTemplate in
            let part: Part = parts[index]
            return ExportedTemplate(
                text: header(of: index) + body(of: part),
                resourceCount: part.addresses.count,
                parameters: part.parameters
            )
        }
    }

    private mutating func add(_ resource: FoundResource) {
        var id: String = resource.address.logicalID
        while !logicalIDs.insert(TextKey(id)).inserted { id += "2" }
        if !append(resource, as: id) {
            parts.append(Part())
            references.template += 1
            let isWritten: Bool = append(resource, as: id)
            precondition(isWritten, "An empty template takes any resource.")
        }
        references.places[resource.address] = References.Place(
            logicalID: id,
            arn: resource.arn,
            template: references.template
        )
    }

    /// False if the last template is full.
    private mutating func append(_ resource: FoundResource, as id: String) -> Bool {
        let last: Int = parts.count - 1
        let writer: ResourceWriter = ResourceWriter(
            resource,
            references: references,
            remarks: remarks,
            eventQueues: eventQueues,
            declared: parts[last].parameters
        )
        let text: String = "\n" + YAMLWriter.text(of: [id: writer.declaration()], indent: 2)
        let bytes: Int = text.utf8.count + Self.text(of: writer.parameters).utf8.count
        let count: Int = parts[last].addresses.count
        // Those that may become outputs come first, so the template has no others yet.
        let fits: Bool =
            count < (resource.address.kind.hasRandomARN ? min(limits.outputs, limits.resources) : limits.resources)
            && parts[last].parameters.count + writer.parameters.count <= limits.parameters
            && parts[last].bytes + bytes <= limits.bytes
        guard fits || count == 0 else { return false }
        parts[last].addresses.append(resource.address)
        parts[last].resources += text
        parts[last].parameters += writer.parameters
        parts[last].bytes += bytes
        if writer.needsBothConditions { parts[last].needsBothConditions = true }
        return true
    }

    private func header(of index: Int) -> String {
        let site: ResourceSite = references.site
        var text: String = YAMLWriter.comment("Exported from the account \(site.account) in \(site.region).")
        if parts.count > 1 {
            text += YAMLWriter.comment("Part \(index + 1) of \(parts.count). Deploy them in order, each as a stack.")
        }
        for line in ExportRemark.lines(of: index == 0 ? remarks.sorted : []) {
            guard text.utf8.count < Self.maximumRemarkBytes else {
                text += YAMLWriter.comment("The list is too long for a template. The command has printed all of it.")
                break
            }
            text += YAMLWriter.comment(line)
        }
        return text
    }

    private func body(of part: Part) -> String {
        var text: String = "\n" + YAMLWriter.text(of: ["AWSTemplateFormatVersion": "2010-09-09"])
        if !part.parameters.isEmpty { text += "\nParameters:\n" + Self.text(of: part.parameters) }
        let conditions: JSONObject = Self.conditions(of: part)
        if !conditions.members.isEmpty { text += "\nConditions:\n" + YAMLWriter.text(of: conditions, indent: 2) }
        text += "\nResources:" + part.resources
        var outputs: JSONObject = JSONObject()
        for address in part.addresses where references.imported.contains(address) {
            guard let id = references.places[address]?.logicalID else { continue }
            let export: JSONObject = ["Name": .string(References.exportName(of: id))]
            outputs[id] = .object([
                "Value": .object(["Fn::GetAtt": .string(id + address.kind.arnSuffix)]), "Export": .object(export),
            ])
        }
        if !outputs.members.isEmpty { text += "\nOutputs:\n" + YAMLWriter.text(of: outputs, indent: 2) }
        return text
    }

    private static func text(of parameters: [ExportParameter]) -> String {
        parameters.map { YAMLWriter.text(of: [$0.name: $0.declaration], indent: 2) }.joined()
    }

    private static func conditions(of part: Part) -> JSONObject {
        var conditions: JSONObject = JSONObject()
        for outside in OutsideTarget.allCases
        where part.parameters.contains(where: { $0.name == outside.parameter.name }) {
            let choice: JSONValue = .object(["Ref": .string(outside.parameter.name)])
            conditions[outside.condition] = .object(["Fn::Equals": .array([choice, "keep"])])
        }
        if part.needsBothConditions {
            let both: [JSONValue] = OutsideTarget.allCases.map { .object(["Condition": .string($0.condition)]) }
            conditions[OutsideTarget.both] = .object(["Fn::And": .array(both)])
        }
        return conditions
    }
}
