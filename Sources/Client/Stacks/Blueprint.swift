import EventModel
import SansIO
import StackResources
import StackTemplates
import TemplateTree

/// A resource of the template that is deployed.
struct Declared {
    let source: TemplateResource
    let type: any ResourceType
    /// Without the skipped ones.
    let properties: TemplateNode
    /// Such as `Targets.0.DeadLetterConfig`.
    let skippedPaths: [String]

    var logicalID: String { source.logicalID }

    var policy: Entry.Policy {
        switch source.deletionPolicy {
        case .delete: .delete
        case .retain: .retain
        case .retainExceptOnCreate: .retainExceptOnCreate
        }
    }

    func error(_ message: String) -> TemplateError { TemplateError(line: source.line, "\(logicalID): \(message)") }
}

/// The properties that a resource is to have, as far as they are known.
struct Wanted {
    /// Checked and prepared.
    let value: StackValue
    /// The properties that are wholly known, with their secrets.
    private(set) var known: JSONObject = [:]
    /// The same for the record.
    private(set) var settings: Settings = Settings()
    private(set) var unknown: [String] = []

    init(_ value: StackValue, vault: SecretVault) {
        self.value = value
        for member in value.members ?? [] {
            guard let json = member.value.json else {
                unknown.append(member.key)
                continue
            }
            known.members.append(JSONObject.Member(key: member.key, value: json))
            let redacted: JSONValue = vault.redact(member.value, at: member.key, into: &settings.secrets)
            settings.properties.members.append(JSONObject.Member(key: member.key, value: redacted))
        }
    }

    /// The properties that differ, or may.
    func changes(from former: Settings) -> [String] {
        settings.changes(from: former).filter { !unknown.contains($0) } + unknown
    }
}

/// Turns the resources and outputs of a template into values, for the plan and again for the deployment.
struct Blueprint {
    /// Stands for an export that an earlier stack of the same command has yet to make. It survives being split like an ARN.
    static let foreseenExport: String = ["||", "/", ":"].reduce(foreseenMarker) {
        Array(repeating: $0, count: $1 == "||" ? 2 : 7).joined(separator: $1)
    }
    private static let foreseenMarker: String = "\u{1}"

    let template: BoundTemplate
    let names: StackNames
    let tags: [StackTag]
    let vault: SecretVault
    let hasForeseenExports: Bool
    /// Without those that refer to a skipped resource.
    var outputs: [TemplateOutput] = []

    /// `entry` decides the generated name. Unsupported properties are left out.
    func wanted(_ resource: Declared, as entry: Entry, given values: KnownValues, at site: ResourceSite)
        throws(TemplateErrors) -> Wanted
    {
        let findings: ResourceSchema.Findings = try findings(of: resource, given: values)
        let schema: ResourceSchema = resource.type.schema
        var errors: [TemplateError] = findings.errors
        var value: StackValue = findings.properties
        errors += value.secrecyErrors(in: Placement(schema).properties.filter { $0 != schema.naming?.property })
        if let naming = schema.naming, value[naming.property] == nil,
            let name = resource.type.generatedName(
                stack: names.stack,
                logicalID: entry.origin,
                suffix: names.suffix(of: entry),
                properties: value
            )
        {
            value = value.setting(naming.property, to: StackValue(.string(name), line: value.line))
        }
        if errors.isEmpty {
            do throws(TemplateErrors) {
                value = try resource.type.prepare(value, at: site)
            } catch {
                errors = error.errors
            }
        }
        try TemplateErrors.throwIfAny(errors.map { attributed($0, to: resource) })
        return Wanted(value, vault: vault)
    }

    func findings(of resource: Declared, given values: KnownValues) throws(TemplateErrors) -> ResourceSchema.Findings {
        let evaluated: StackValue
        do throws(TemplateError) {
            evaluated = try evaluate(resource.properties, given: values)
        } catch {
            throw TemplateErrors([attributed(error, to: resource)])
        }
        let schema: ResourceSchema = resource.type.schema
        return schema.check(schema.adding(tags.map { Tag(key: $0.key, value: $0.value) }, to: evaluated))
    }

    /// A resource's pattern, if it is written as a mapping. The checked properties have one with a secret in one piece.
    func writtenPattern(of resource: Declared, given values: KnownValues) throws(TemplateErrors) -> StackValue? {
        guard let node = resource.properties["EventPattern"] else { return nil }
        do throws(TemplateError) {
            let value: StackValue = try evaluate(node, given: values)
            return value.members == nil ? nil : value
        } catch {
            throw TemplateErrors([attributed(error, to: resource)])
        }
    }

    func outputs(given values: KnownValues) throws(TemplateErrors) -> [StackOutput] {
        var results: [StackOutput] = []
        var errors: [TemplateError] = []
        for output in outputs {
            do throws(TemplateError) {
                let value: StackValue = try evaluate(output.value, given: values)
                precondition(!value.containsSecret, "a bound template has no secret output")
                results.append(
                    StackOutput(
                        name: output.name,
                        value: value.text ?? value.json?.text,
                        description: output.description,
                        exportName: output.exportName
                    )
                )
            } catch {
                errors.append(error)
            }
        }
        try TemplateErrors.throwIfAny(errors)
        return results
    }

    /// The references in a part of the template, after its conditions. Its mistakes are reported by the evaluation with values.
    func references(in node: TemplateNode) -> [ResourceReference] {
        var found: [ResourceReference] = []
        do throws(TemplateError) {
            _ = try template.evaluate(node) { (reference: ResourceReference) -> JSONValue? in
                found.append(reference)
                return nil
            }
        } catch {
            return found
        }
        return found
    }

    private func evaluate(_ node: TemplateNode, given values: KnownValues) throws(TemplateError) -> StackValue {
        let value: StackValue = try template.evaluate(node, resolving: values.resolve)
        return hasForeseenExports ? Self.withoutForeseen(value) : value
    }

    private func attributed(_ error: TemplateError, to resource: Declared) -> TemplateError {
        TemplateError(line: error.line ?? resource.source.line, "\(resource.logicalID): \(vault.scrub(error.message))")
    }

    private static func withoutForeseen(_ value: StackValue) -> StackValue {
        var result: StackValue = value
        switch value.content {
        case .scalar(let scalar):
            guard let text = scalar.string, text.utf8.contains(1) else { break }
            result.content = .unknown
            result.outline = value.isSecret ? nil : text.replacing(foreseenMarker, with: StackValue.gap)
        case .list(let elements):
            result.content = .list(elements.map(withoutForeseen))
        case .mapping(let members):
            result.content = .mapping(members.map { StackValue.Member(key: $0.key, value: withoutForeseen($0.value)) })
        case .unknown:
            result.outline = value.outline?.replacing(foreseenMarker, with: StackValue.gap)
        }
        return result
    }
}
