import SansIO
import StackResources
import StackTemplates
import TemplateTree

/// A template with the parameters of the user and of the record, and with the exports of the other stacks.
struct Binding {
    let template: BoundTemplate
    /// Nil unless they had to be listed.
    let others: [StoredStack]?
    let imported: [StackInputs.Value]
    let reused: [String]
    let secrets: [String]
    let isForeseen: Bool

    /// The dynamic references to which the user has given a value in vain, perhaps for a misspelling.
    var unused: [String] {
        let recorded: Set<TextKey> = Set(reused.map { TextKey($0) })
        return template.unusedParameters.filter { !recorded.contains(TextKey($0)) }
    }

    init(_ request: StackRequest, record: StackRecord, at site: ResourceSite) throws(StackError) {
        let former: [StackInputs.Value] = try Self.formerValues(for: request, in: record.parameters)
        let names: StackNames = StackNames(stack: request.name, token: record.token)
        var inputs: StackInputs = StackInputs(
            partition: site.partition,
            region: site.region,
            account: site.account,
            stackName: request.name,
            stackID: names.id(partition: site.partition, region: site.region, account: site.account),
            parameters: request.parameters + former,
            exports: []
        )
        let words: [String] = request.skips
        inputs.withoutSkipped = { (properties: TemplateNode, logicalID: String, type: String) -> TemplateNode in
            var skips: Skips = Skips(words)
            var kept: TemplateNode = properties
            if skips.coversResource(logicalID, type: type) { return TemplateNode(line: kept.line, .mapping([])) }
            _ = skips.prune(&kept, of: logicalID, type: type)
            return kept
        }
        var listed: [StoredStack]?
        let bound: BoundTemplate
        // Only a template that fails without exports needs the permission to list stacks.
        switch Self.bind(request.template, to: inputs) {
        case .success(let result):
            bound = result
        case .failure(let errors):
            let stacks: [StoredStack] = try Self.stacks(besides: request.name, after: errors, at: site)
            listed = stacks
            inputs.exports = ExportUse.available(in: stacks)
            for output in request.foreseenExports {
                guard let name = output.exportName else { continue }
                inputs.exports.removeAll { TextKey($0.name) == TextKey(name) }
                inputs.exports.append(StackInputs.Value(name: name, text: output.value ?? Blueprint.foreseenExport))
            }
            switch Self.bind(request.template, to: inputs) {
            case .success(let result): bound = result
            case .failure(let final): throw StackError.refusal(of: request.name, final.errors)
            }
        }
        let imports: Set<TextKey> = Set(bound.imports.map { TextKey($0) })
        let shown: Set<TextKey> = Set(bound.parameters.filter { $0.text != nil }.map { TextKey($0.name) })
        template = bound
        others = listed
        imported = inputs.exports.filter { imports.contains(TextKey($0.name)) }
        reused = former.map(\.name)
        secrets = inputs.parameters.filter { !shown.contains(TextKey($0.name)) }.map(\.text)
        isForeseen = request.foreseenExports.contains { imports.contains(TextKey($0.exportName ?? "")) }
    }

    private static func bind(_ template: StackTemplate, to inputs: StackInputs) -> Result<BoundTemplate, TemplateErrors>
    {
        do throws(TemplateErrors) {
            return .success(try template.bound(to: inputs))
        } catch {
            return .failure(error)
        }
    }

    private static func stacks(besides name: String, after errors: TemplateErrors, at site: ResourceSite)
        throws(StackError) -> [StoredStack]
    {
        do throws(StackError) {
            return try site.storedStacks().filter { TextKey($0.name) != TextKey(name) }
        } catch {
            throw StackError.refusal(of: name, errors.errors + [TemplateError(line: nil, error.message)])
        }
    }

    /// A secret that was given before must be given again: its default would silently replace it.
    private static func formerValues(for request: StackRequest, in recorded: [StackRecord.Parameter])
        throws(StackError) -> [StackInputs.Value]
    {
        let canonical: (String) -> TextKey = { TextKey($0.split(separator: ":").joined(separator: ":")) }
        let given: Set<TextKey> = Set(request.parameters.map { canonical($0.name) })
        let declared: Set<TextKey> = Set(request.template.parameters.map { TextKey($0.name) })
        var values: [StackInputs.Value] = []
        var secrets: [String] = []
        for parameter in recorded where !given.contains(canonical(parameter.name)) {
            let isDeclared: Bool = declared.contains(TextKey(parameter.name))
            // A name with a colon is that of a dynamic reference, which needs no declaration.
            guard isDeclared || parameter.name.contains(":") else { continue }
            if let text = parameter.text {
                values.append(StackInputs.Value(name: parameter.name, text: text))
            } else if isDeclared {
                secrets.append(parameter.name)
            }
        }
        guard secrets.isEmpty else {
            let list: String = secrets.joined(separator: ", ")
            let message: String = "The values of secrets are not recorded. Give these again with --parameter: \(list)"
            throw StackError.refusal(of: request.name, [TemplateError(line: nil, message)])
        }
        return values
    }
}

extension StackError {
    static func refusal(of name: String, _ problems: [TemplateError]) -> StackError {
        var seen: Set<TextKey> = []
        let distinct: [TemplateError] = problems.filter { seen.insert(TextKey($0.description)).inserted }
        return StackError(
            .refused,
            "The command on the stack \(name) is refused, and nothing has changed:",
            problems: distinct.sorted { ($0.line ?? 0) < ($1.line ?? 0) }
        )
    }
}
