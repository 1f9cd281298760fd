import EventModel
import SansIO
import TemplateTree

extension Evaluator {
    /// A string that is being put together.
    private struct Draft {
        var line: Int
        var text: String = ""
        var isKnown: Bool = true
        var isSecret: Bool = false
        /// Whether a dynamic reference has begun and not yet ended.
        var isInReference: Bool = false
        var name: String = ""
        var isNameKnown: Bool = true

        mutating func addGap() {
            text += StackValue.gap
            isKnown = false
        }
    }

    /// Joins the pieces of a string, with the values of its resources and dynamic references.
    mutating func settle(_ pieces: [TextPiece], line: Int) -> StackValue {
        if pieces.count == 1, case .mention(let index) = pieces[0] { return resolved(index, line: line) }
        var draft: Draft = Draft(line: line)
        var written: String = ""
        for piece in pieces {
            if case .written(let text) = piece {
                written += text
                continue
            }
            scan(written, into: &draft)
            written = ""
            if draft.isInReference { spell(piece, into: &draft) } else { append(piece, to: &draft) }
        }
        scan(written, into: &draft)
        if draft.isInReference {
            mistakes.add(line: line, "a dynamic reference begins with '{{resolve:' and does not end with '}}'")
            draft.addGap()
        }
        let content: StackValue.Content = draft.isKnown ? .scalar(.string(draft.text)) : .unknown
        var value: StackValue = StackValue(line: line, content, isSecret: draft.isSecret)
        if !draft.isKnown, !draft.isSecret, draft.text != StackValue.gap { value.outline = draft.text }
        return value
    }

    private mutating func resolved(_ index: Int, line: Int) -> StackValue {
        uses.mentions[index].isResolved = true
        guard !isExhausted, let json = resolve(uses.mentions[index].reference),
            pay(json.string?.utf8.count ?? json.bytes.count * Term.partCost, line: line)
        else { return StackValue(line: line, .unknown) }
        return StackValue(json, line: line)
    }

    private mutating func scan(_ text: String, into draft: inout Draft) {
        guard !text.isEmpty else { return }
        let bytes: [UInt8] = Array(text.utf8)
        var start: Int = 0
        while true {
            let mark: [UInt8] = draft.isInReference ? DynamicReference.closing : DynamicReference.opening
            let found: Int? = bytes.position(of: mark, from: start)
            let before: String = bytes.text(in: start..<(found ?? bytes.count))
            if draft.isInReference { draft.name += before } else { draft.text += before }
            guard let found else { return }
            if draft.isInReference { supply(into: &draft) }
            draft.isInReference.toggle()
            start = found + mark.count
        }
    }

    private mutating func append(_ piece: TextPiece, to draft: inout Draft) {
        switch piece {
        case .written(let text), .computed(let text):
            draft.text += text
        case .secret(let text, _):
            draft.text += text
            draft.isSecret = true
        case .unknown(let isSecret):
            draft.addGap()
            draft.isSecret = draft.isSecret || isSecret
        case .mention(let index):
            let value: StackValue = resolved(index, line: draft.line)
            if value.text == nil, value.content != .unknown {
                let name: String = Mistakes.quote(Self.spelling(of: uses.mentions[index].reference))
                mistakes.add(line: draft.line, "\(name) is not a string")
            }
            if let text = value.text { draft.text += text } else { draft.addGap() }
        }
    }

    /// Adds a piece to the name of a dynamic reference. A resource or a secret stands there as in `Fn::Sub`.
    private mutating func spell(_ piece: TextPiece, into draft: inout Draft) {
        switch piece {
        case .written(let text), .computed(let text):
            draft.name += text
        case .secret(_, let parameter?):
            draft.name += "${\(parameter)}"
        case .mention(let index):
            uses.mentions[index].namesDynamicReference = true
            let spelling: String = Self.spelling(of: uses.mentions[index].reference)
            if pay(spelling.utf8.count, line: draft.line) { draft.name += "${\(spelling)}" }
        case .secret, .unknown:
            draft.isNameKnown = false
            let isExplained: Bool = lacksParameters || !uses.missing.isEmpty || uses.unsupported != nil
            guard !isExplained, mistakes.isEmpty else { return }
            let message: String = "a dynamic reference can contain a resource or a secret only as a whole value"
            mistakes.add(line: draft.line, message)
        }
    }

    private mutating func supply(into draft: inout Draft) {
        let name: String = DynamicReference.canonical(draft.name)
        let isNameKnown: Bool = draft.isNameKnown
        draft.name = ""
        draft.isNameKnown = true
        draft.isSecret = draft.isSecret || DynamicReference.isSecret(name)
        if isNameKnown, !DynamicReference.isName(name) {
            let services: String = "secretsmanager, ssm or ssm-secure"
            mistakes.add(line: draft.line, "a dynamic reference needs the service \(services), and a name")
        } else if isNameKnown, let text = scope.supplied[TextKey(name)] {
            usedSupplies.insert(TextKey(name))
            if pay(text.utf8.count, line: draft.line) {
                draft.text += text
                return
            }
        } else if isNameKnown {
            uses.missing.append(name)
        }
        draft.addGap()
    }

    private static func spelling(of reference: ResourceReference) -> String {
        reference.attribute.map { "\(reference.logicalID).\($0)" } ?? reference.logicalID
    }
}
