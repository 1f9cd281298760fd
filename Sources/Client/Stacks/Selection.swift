import EventModel
import SansIO
import StackResources
import StackTemplates
import TemplateTree

/// The resources and outputs of a template that are deployed, and all that is wrong with them before any of them is read.
struct Selection {
    private(set) var resources: [Declared] = []
    private(set) var outputs: [TemplateOutput] = []
    /// The skipped resources that the stack has already. They stay as they are, and can be referred to.
    private(set) var kept: [Entry] = []
    private(set) var problems: [TemplateError] = []
    private(set) var notes: [String] = []
    /// The parameters that are not `NoEcho`, and yet give a secret such as a password.
    private(set) var secretParameters: Set<TextKey> = []
    private(set) var skips: Skips
    private var knownSecrets: Set<TextKey> = []
    private var unknownSecrets: Int = 0
    private let blueprint: Blueprint
    /// Why each resource that will not exist cannot be referred to.
    private var absent: [TextKey: String] = [:]
    private var schemas: [TextKey: ResourceSchema] = [:]

    /// How many digests a deployment needs at most.
    var secretCount: Int { knownSecrets.count + unknownSecrets }

    init(_ blueprint: Blueprint, skips words: [String], survey: Survey, secrets: [String]) {
        self.blueprint = blueprint
        skips = Skips(words)
        for feature in blueprint.template.unsupported {
            if skips.coversLine(feature.line) {
                notes.append("Skipped: \(feature)")
            } else {
                let hint: String = feature.line.map { " (--skip line:\($0))" } ?? ""
                problems.append(TemplateError(line: feature.line, feature.message + hint))
            }
        }
        for resource in blueprint.template.resources { select(resource, survey: survey) }
        resources = LiteralHolders.resolve(in: resources, of: blueprint, account: survey.inspector.site.account)
        for resource in resources {
            checkReferences(of: resource)
            checkProperties(of: resource, secrets: secrets)
        }
        for output in blueprint.template.outputs {
            let references: [ResourceReference] = blueprint.references(in: output.value)
            for reference in references { checkAttribute(reference) }
            if let lacking = references.first(where: { absent[TextKey($0.logicalID)] != nil }) {
                notes.append("The output \(output.name) is left out, because \(lacking.logicalID) is skipped.")
            } else {
                outputs.append(output)
            }
        }
    }

    private mutating func select(_ resource: TemplateResource, survey: Survey) {
        let id: String = resource.logicalID
        let type: (any ResourceType)? = ResourceTypes.named(resource.type)
        schemas[TextKey(id)] = type?.schema
        let copy: FunctionCopy? = FunctionCopy(in: resource)
        if skips.coversResource(id, type: resource.type) || copy?.isSkipped(by: &skips) == true {
            if let entry = survey.entries(of: id).first(where: { $0.role == .current }) {
                kept.append(entry)
                notes.append("\(id) is skipped. It stays in the stack as it is.")
            } else {
                absent[TextKey(id)] = "is skipped"
                notes.append("\(id) (\(resource.type)) is skipped.")
            }
        } else if let type {
            var properties: TemplateNode = copy?.pruned(by: &skips) ?? resource.properties
            let paths: [String] = skips.prune(&properties, of: id, type: resource.type)
            notes += paths.map { "\(id).\($0) is skipped." }
            resources.append(Declared(source: resource, type: type, properties: properties, skippedPaths: paths))
        } else {
            absent[TextKey(id)] = "is not supported"
            let advice: String = ResourceTypes.alternative(to: resource.type).map { ". Instead, \($0)" } ?? ""
            let message: String = "\(id): the type \(resource.type) is not supported\(advice) (--skip \(id))"
            problems.append(TemplateError(line: resource.line, message))
        }
    }

    private mutating func checkReferences(of resource: Declared) {
        guard !resource.source.dependencies.isEmpty else { return }
        let id: String = resource.logicalID
        for property in resource.properties.members ?? [] where property.key != FunctionCopy.property {
            let isDeployed: Bool = resource.type.schema[property.key]?.isSupported != false
            for reference in blueprint.references(in: property.value) where isDeployed {
                checkAttribute(reference)
                guard let reason = absent[TextKey(reference.logicalID)] else { continue }
                let hint: String = "--skip \(id), or --skip \(id).\(property.key) or a part of it"
                let message: String = "\(id) refers to \(reference.logicalID), which \(reason) (\(hint))"
                problems.append(TemplateError(line: reference.line, message))
            }
        }
    }

    private mutating func checkAttribute(_ reference: ResourceReference) {
        guard let attribute = reference.attribute, absent[TextKey(reference.logicalID)] == nil,
            let schema = schemas[TextKey(reference.logicalID)],
            !schema.attributes.contains(where: { TextKey($0) == TextKey(attribute) })
        else { return }
        let known: String = schema.attributes.isEmpty ? "none" : schema.attributes.joined(separator: ", ")
        let message: String = "\(reference.logicalID) has no attribute \(attribute). \(schema.type) has: \(known)"
        problems.append(TemplateError(line: reference.line, message))
    }

    private mutating func checkProperties(of resource: Declared, secrets: [String]) {
        let id: String = resource.logicalID
        let findings: ResourceSchema.Findings
        do throws(TemplateErrors) {
            findings = try blueprint.findings(of: resource, given: KnownValues())
        } catch {
            problems += error.errors
            return
        }
        for remark in findings.unsupported {
            if skips.coversProperty(remark.path, of: id, type: resource.source.type) {
                notes.append("\(id).\(remark.path) is skipped.")
            } else {
                let message: String = "\(id): \(remark.path) is not supported: \(remark.reason)"
                problems.append(TemplateError(line: remark.line, "\(message) (--skip \(id).\(remark.path))"))
            }
        }
        notes += findings.notes.map { "\(id).\($0.path) has no effect: \($0.reason)" }
        for property in findings.properties.members ?? [] where property.value.containsSecret {
            countSecrets(in: property.value)
            guard secretCount <= SecretVault.maximumSecrets, let node = resource.properties[property.key] else {
                continue
            }
            findSecretParameters(in: property.value, written: node.value.text, secrets: secrets)
        }
    }

    private mutating func countSecrets(in value: StackValue) {
        if !value.isSecret {
            for child in value.children { countSecrets(in: child) }
        } else if let text = value.json?.text {
            knownSecrets.insert(TextKey(text))
        } else {
            unknownSecrets += 1
        }
    }

    /// Looks at the values that are secret by their property, rather than by containing one of `secrets`.
    private mutating func findSecretParameters(in value: StackValue, written source: String, secrets: [String]) {
        for child in value.children where child.containsSecret {
            findSecretParameters(in: child, written: source, secrets: secrets)
        }
        guard value.isSecret else { return }
        let text: String? = value.text ?? value.json?.text
        guard !secrets.contains(where: { !$0.isEmpty && text?.contains($0) == true }) else { return }
        for parameter in blueprint.template.parameters {
            guard let given = parameter.text, !given.isEmpty, source.contains(parameter.name) else { continue }
            let isPart: Bool = text.map { $0.contains(given) || given.contains($0) } ?? true
            guard isPart || source.contains("Fn::Base64") else { continue }
            secretParameters.insert(TextKey(parameter.name))
            blueprint.vault.remember(given)
        }
    }
}
