import EventModel
import SansIO
import StackTemplates
import TemplateTree

/// What a command does with the exports of an account.
///
/// It is checked for the plan, and again once the record announces it. Of two commands that conflict, at least one sees the other.
struct ExportUse {
    private var claimed: [String] = []
    /// Those that are removed, or get another value.
    private var withdrawn: [String] = []
    private var imported: [StackInputs.Value] = []

    init(from former: [StackOutput], to outputs: [StackOutput], importing imported: [StackInputs.Value]) {
        self.imported = imported
        let before: [TextKey: StackOutput] = Self.byExport(former)
        let after: [TextKey: StackOutput] = Self.byExport(outputs)
        claimed = after.keys.sorted().filter { before[$0] == nil }.map(\.text)
        withdrawn = before.keys.sorted().filter { !(before[$0]?.value).hasSameTexts(as: after[$0]?.value) }.map(\.text)
    }

    var pendingExports: [String] { claimed + withdrawn }

    var imports: [String] { imported.map(\.name) }

    var isEmpty: Bool { claimed.isEmpty && withdrawn.isEmpty && imported.isEmpty }

    /// The exports of these stacks that can be imported now.
    static func available(in stacks: [StoredStack]) -> [StackInputs.Value] {
        stacks.flatMap(\.exports).compactMap { (export: JSONObject.Member) -> StackInputs.Value? in
            export.value.string.map { StackInputs.Value(name: export.key, text: $0) }
        }
    }

    func conflicts(with others: [StoredStack], outputs: [TemplateOutput] = []) -> [TemplateError] {
        let claims: Set<TextKey> = Set(claimed.map { TextKey($0) })
        let withdrawals: Set<TextKey> = Set(withdrawn.map { TextKey($0) })
        let line: (String) -> Int? = { name in outputs.first { $0.exportName.hasSameTexts(as: name) }?.line }
        var errors: [TemplateError] = []
        for stack in others {
            for name in stack.exports.map(\.key) where claims.contains(TextKey(name)) {
                errors.append(TemplateError(line: line(name), "The stack \(stack.name) exports \(name) already"))
            }
            for name in stack.imports where withdrawals.contains(TextKey(name)) {
                let message: String = "The export \(name) cannot change or go while the stack \(stack.name) imports it"
                errors.append(TemplateError(line: line(name), message))
            }
        }
        return errors
    }

    func staleImports(among others: [StoredStack]) -> [TemplateError] {
        var values: [TextKey: String] = [:]
        for export in Self.available(in: others) { values[TextKey(export.name)] = export.text }
        return imported.filter { !values[TextKey($0.name)].hasSameTexts(as: $0.text) }.map {
            TemplateError(line: nil, "The export \($0.name) has changed since the plan")
        }
    }

    private static func byExport(_ outputs: [StackOutput]) -> [TextKey: StackOutput] {
        var result: [TextKey: StackOutput] = [:]
        for output in outputs {
            if let name = output.exportName { result[TextKey(name)] = output }
        }
        return result
    }
}
